# A whole store in one process.
ballast_library(standalone_arguments SOURCES disk_arguments.cc DEPS common_cli)

if(BALLAST_GRPC)
  ballast_binary(ballastd SOURCES disk_entries.cc main.cc options.cc provisioning.cc store.cc
    DEPS chunkserver_server client master_server s3_endpoint_flags shardctl_server standalone_arguments PkgConfig::JEMALLOC)
endif()
