add_subdirectory(json)
add_subdirectory(s3)
add_subdirectory(transfer)
add_subdirectory(replication)
add_subdirectory(admin)
add_subdirectory(rpc)
add_subdirectory(console)

if(BALLAST_GRPC)
  ballast_binary(s3gateway SOURCES s3gateway/main.cc
    DEPS grpc_lookups gateway_rpc s3_console s3_endpoint_flags client common_metrics_exporter)
endif()
