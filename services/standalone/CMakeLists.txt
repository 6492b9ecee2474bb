# A whole store in one process.
ballast_library(standalone_arguments SOURCES disk_arguments.cc DEPS common_cli)

if(BALLAST_GRPC)
  ballast_binary(ballastd SOURCES disk_entries.cc disk_keeper.cc disk_survey.cc main.cc options.cc provisioning.cc store.cc
    DEPS chunkserver_server client common_mirror master_server s3_endpoint_flags shardctl_server standalone_arguments PkgConfig::JEMALLOC)
endif()
