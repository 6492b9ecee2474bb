# `ballast backup` and `ballast restore`. A restore reads the stored formats of all three services.
ballast_library(backup_core
  SOURCES backup_file.cc converted_chunks.cc disk_survey.cc install.cc restore.cc verify.cc
  DEPS chunkserver_store common_raft_backup common_security master_leader master_metadata shardctl_core)

if(BALLAST_GRPC)
  ballast_library(backup_cli SOURCES added_disks.cc report_output.cc save.cc verbs.cc
    DEPS backup_core client client_cli common_disk_arguments common_mirror)
endif()
