# SPDX-License-Identifier: Apache-2.0
# A whole store in one process.

ballast_library(ballastd_logic
  SOURCES
    cluster/cluster_plan.cc cluster/group_plan.cc cluster/port_rotation.cc
    hold/hold_files.cc hold/holding_file_system.cc
    membership/cloned_files.cc membership/recovery_plan.cc
    minio/hosts.cc minio/variables.cc
    process/pending_mounts.cc process/restart.cc process/systemd.cc
  DEPS common_raft catalog_logic chunkserver_store common_mirror)
target_link_libraries(ballastd_logic PRIVATE ${SYSTEMD_LIBRARY})

if(BALLAST_GRPC)
  ballast_library(ballastd_store
    SOURCES
      options.cc store.cc store_lifetime.cc
      cluster/node_keeper.cc cluster/peer_monitor.cc
      disks/degraded_start.cc disks/disk_access.cc disks/disk_entries.cc disks/disk_keeper.cc
      disks/disk_keeper_add.cc disks/disk_probe.cc disks/disk_survey.cc
      hold/hold_keeper.cc
      membership/clone_check.cc membership/enrollment.cc membership/join.cc membership/recovery.cc
      metadata/backup_keeper.cc metadata/metadata_directories.cc metadata/metadata_meter.cc
      metadata/metadata_repair.cc
      minio/conversion.cc minio/machines.cc
      minio/preparation.cc minio/root_key.cc minio/settings.cc
      process/health_metrics.cc process/host_memory.cc process/watchdogs.cc
      start/earlier_state.cc start/greeting.cc start/key_wrapping.cc
      start/start_settings.cc start/start_wait.cc
    DEPS ballastd_logic chunkserver_server importer master_server shardctl_server)
  ballast_binary(ballastd SOURCES main.cc DEPS ballast_allocator ballastd_store grpc_lookups vector_gcm)
endif()
