if(BALLAST_GRPC)
  ballast_library(server_main SOURCES server_main.cc DEPS common_metrics_exporter)
endif()

add_subdirectory(shardctl)
add_subdirectory(master)
add_subdirectory(chunkserver)
