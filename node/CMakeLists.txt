# A whole store in one process.
ballast_library(node_plan SOURCES cluster_plan.cc group_plan.cc recovery_plan.cc seat_plan.cc
  DEPS client_group_count common_raft_interface common_types)
ballast_library(node_port_rotation SOURCES port_rotation.cc DEPS common_types)
ballast_library(node_clone SOURCES clone_plan.cc cloned_files.cc DEPS common_security node_plan)
ballast_library(node_restart SOURCES restart.cc)
ballast_library(node_systemd SOURCES systemd/journal.cc systemd/notify.cc systemd/pending_mounts.cc
  DEPS common_cli common_mirror)
ballast_library(node_minio_variables SOURCES minio_variables.cc DEPS common_cli)
ballast_library(node_minio_hosts SOURCES minio/hosts.cc DEPS common_disk_arguments)
ballast_library(node_hold
  SOURCES hold/capture.cc hold/change_record.cc hold/copied_store.cc hold/hold_files.cc hold/holding_file_system.cc
          hold/manifest.cc hold/rollback.cc
  DEPS chunkserver_store)

if(BALLAST_GRPC)
  ballast_library(node_hold_keeper SOURCES hold/hold_keeper.cc DEPS common_rpc node_hold)
  ballast_library(node_cluster SOURCES enrollment.cc group_driver.cc join.cc node_keeper.cc recovery.cc second_cluster.cc
    start_wait.cc supervisor.cc address_proof.cc clone_check.cc clone_logs.cc founding.cc
    DEPS chunkserver_server client common_cli common_mirror master_server node_clone node_plan node_systemd shardctl_server)
  ballast_library(node_store SOURCES backup_keeper.cc disk_access.cc disk_entries.cc disk_keeper.cc disk_keeper_add.cc
    disk_prefetch.cc disk_service.cc disk_survey.cc metadata_format.cc options.cc provisioning.cc start_settings.cc store.cc store_settling.cc
    disk_keeper_metadata.cc former_member.cc master_host.cc metadata_directories.cc metadata_repair.cc peer_monitor.cc
    blocked_calls.cc degraded_start.cc disk_probe.cc forced_restart.cc host_memory.cc start_watchdog.cc stop_watchdog.cc
    drain_service.cc key_wrapping.cc removal_record.cc store_stopping.cc
    health_metrics.cc minio/configuration.cc minio/defaults.cc node_metrics.cc return_watch.cc survivor_state.cc
    minio_activity.cc minio_conversion.cc minio_settings.cc minio_skipped.cc root_access.cc root_key.cc start_record.cc
    minio/file_service.cc minio/host_options.cc minio/machines.cc minio/remote_disks.cc minio/safety.cc minio/space.cc minio/verdicts.cc
    minio/check.cc minio/conversion_flags.cc minio/preparation.cc
    DEPS apply_provision node_minio_hosts disk_conversion node_minio_variables node_port_rotation s3_openid_settings
         backup_core chunkserver_server client common_disk_arguments common_mirror gateway_rpc master_server node_cluster node_restart s3_console s3_endpoint_flags shardctl_server
         node_hold_keeper common_metrics_exporter)
  ballast_binary(ballastd SOURCES main.cc greeting.cc DEPS node_store grpc_lookups ballast_allocator)
endif()
