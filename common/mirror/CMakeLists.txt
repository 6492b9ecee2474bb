ballast_library(common_mirror
  SOURCES copy_replacement.cc mirror_copies.cc stale_start.cc
          copy_check.cc copy_repair.cc disk_set.cc lineage.cc metadata_directories.cc mirror.cc
          mirror_open.cc mirrored_file_system.cc placement.cc record.cc segment_merge.cc timed_file_system.cc
          tree_copy.cc verdict.cc
          host_record.cc mount_table.cc start_proof.cc
  DEPS common_raft_driver common_raft_folder)
