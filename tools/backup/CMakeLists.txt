# `ballast backup` and `ballast restore`. A restore reads the stored formats of all three services.
ballast_library(backup_core
  SOURCES added_disks.cc converted_chunks.cc disk_survey.cc install.cc merged_groups.cc restore.cc restore_host.cc restore_keys.cc
          restore_authority.cc store_directory.cc verify.cc
  DEPS client_backup chunkserver_store common_mirror common_raft_backup common_security master_leader master_metadata shardctl_core)

if(BALLAST_GRPC)
  ballast_library(backup_cli SOURCES report_output.cc verbs.cc
    DEPS backup_core client client_cli common_disk_arguments common_mirror vault_wrapping)
endif()
