# A whole store in one process.
if(BALLAST_GRPC)
  ballast_binary(ballastd SOURCES disk_entries.cc disk_keeper.cc disk_survey.cc main.cc options.cc provisioning.cc store.cc
    DEPS chunkserver_server client common_disk_arguments common_mirror master_server s3_endpoint_flags shardctl_server PkgConfig::JEMALLOC)
endif()
