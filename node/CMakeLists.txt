# A whole store in one process.
ballast_library(node_plan SOURCES cluster/cluster_plan.cc cluster/group_plan.cc membership/recovery_plan.cc cluster/seat_plan.cc
  DEPS client_group_count common_raft_interface common_types)
ballast_library(node_port_rotation SOURCES cluster/port_rotation.cc DEPS common_types)
ballast_library(node_clone SOURCES membership/clone_plan.cc membership/cloned_files.cc DEPS common_security node_plan)
ballast_library(node_restart SOURCES process/restart.cc)
ballast_library(node_systemd SOURCES systemd/journal.cc systemd/notify.cc systemd/pending_mounts.cc
  DEPS common_cli common_mirror)
ballast_library(node_minio_variables SOURCES minio/variables.cc DEPS common_cli)
ballast_library(node_minio_hosts SOURCES minio/hosts.cc DEPS common_disk_arguments)
ballast_library(node_hold
  SOURCES hold/capture.cc hold/change_record.cc hold/copied_store.cc hold/hardware_mark.cc hold/hold_files.cc hold/holding_file_system.cc
          hold/manifest.cc hold/rollback.cc
  DEPS chunkserver_store)

if(BALLAST_GRPC)
  ballast_library(node_hold_keeper SOURCES hold/hold_keeper.cc DEPS common_rpc node_hold)
  ballast_library(node_cluster SOURCES membership/enrollment.cc cluster/group_driver.cc membership/join.cc cluster/node_keeper.cc membership/recovery.cc membership/second_cluster.cc
    start/start_wait.cc cluster/supervisor.cc membership/address_proof.cc membership/clone_check.cc membership/clone_logs.cc membership/founding.cc
    DEPS chunkserver_server client common_cli common_mirror master_server node_clone node_plan node_systemd shardctl_server)
  ballast_library(node_store SOURCES metadata/backup_keeper.cc disks/disk_access.cc disks/disk_entries.cc disks/disk_keeper.cc disks/disk_keeper_add.cc
    disks/disk_prefetch.cc disks/disk_service.cc disks/disk_survey.cc metadata/metadata_format.cc options.cc start/provisioning.cc start/start_settings.cc store.cc store_reports.cc store_settling.cc
    disks/disk_keeper_metadata.cc membership/former_member.cc cluster/master_host.cc metadata/metadata_directories.cc metadata/metadata_repair.cc cluster/peer_monitor.cc
    disks/blocked_calls.cc disks/degraded_start.cc disks/disk_probe.cc process/forced_restart.cc process/host_memory.cc start/start_watchdog.cc process/stop_watchdog.cc
    cluster/drain_service.cc start/key_wrapping.cc start/master_key_file.cc disks/key_erasure.cc start/stored_security.cc disks/removal_record.cc store_stopping.cc
    process/health_metrics.cc minio/configuration.cc minio/defaults.cc process/node_metrics.cc disks/return_watch.cc disks/survivor_state.cc
    minio/activity.cc minio/conversion.cc minio/settings.cc minio/skipped.cc minio/root_access.cc minio/root_key.cc start/start_record.cc
    minio/file_service.cc minio/host_options.cc minio/machines.cc minio/remote_disks.cc minio/safety.cc minio/space.cc minio/verdicts.cc
    minio/check.cc minio/conversion_endpoint.cc minio/conversion_flags.cc minio/preparation.cc metadata/metadata_meter.cc start/migrations.cc start/old_copy.cc start/earlier_state.cc
    DEPS apply_provision node_minio_hosts disk_conversion node_minio_variables node_port_rotation s3_openid_settings
         backup_core chunkserver_server client common_disk_arguments common_mirror gateway_rpc master_server node_cluster node_restart s3_console s3_endpoint_flags shardctl_server
         node_hold_keeper common_metrics_exporter)
  ballast_binary(ballastd SOURCES main.cc start/greeting.cc DEPS node_store grpc_lookups ballast_allocator)
endif()
