ballast_library(common_mirror
  SOURCES
    copy_check.cc disk_set.cc metadata_directories.cc mirror.cc mirror_open.cc mirrored_file_system.cc
    mount_table.cc record.cc start_proof.cc tree_copy.cc
  DEPS common_raft_driver common_raft_folder)
target_link_libraries(common_mirror PRIVATE PkgConfig::MOUNT)
