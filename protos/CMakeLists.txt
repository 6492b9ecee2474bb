ballast_protos(MESSAGES ballast_protos SERVICES ballast_grpc
  FILES
    common.proto
    errors.proto
    protection.proto
    findings.proto
    pool_service.proto
    shardctl_service.proto
    cluster_service.proto
    membership_service.proto
    node_service.proto
    hold_service.proto
    drain_service.proto
    maintenance.proto
    master_status.proto
    uploads.proto
    events.proto
    versions.proto
    object_info.proto
    history.proto
    replication.proto
    master_service.proto
    chunkserver_control_service.proto
    chunkserver_data_service.proto
    internal/chunkserver_local.proto
    chunkserver_bulk.proto
    internal/migration_service.proto
    backup_service.proto
    internal/backup_log.proto
    gateway_service.proto
    internal/raft_service.proto
    internal/shardctl_log.proto
    internal/master_history_log.proto
    internal/master_parts_log.proto
    internal/master_records_log.proto
    internal/master_log.proto
    internal/minio_service.proto)

# The services of gateway/, which are served from their descriptors and need no stubs.
ballast_protos(MESSAGES gateway_protos
  FILES
    admin_options.proto
    admin_classes.proto
    admin_clock.proto
    admin_cluster.proto
    admin_config.proto
    admin_groups.proto
    admin_machines.proto
    admin_undo.proto
    admin_s3.proto
    admin_identities.proto
    admin_ldap.proto
    admin_integrations.proto
    admin_openid.proto
    admin_replication.proto
    admin_rotation.proto
    admin_space.proto
    admin_standby.proto
    admin_switch.proto
    admin_usage.proto
    admin_views.proto
    admin_service.proto
    object_service.proto
    internal/recovery_log.proto
    internal/usage_log.proto)
target_link_libraries(gateway_protos PUBLIC ballast_protos)
target_compile_options(gateway_protos PRIVATE -O1)
