ballast_test(chunkserver_data_test LABEL integration
  SOURCES data_service_test.cc local_service_test.cc packed_local_test.cc small_writes_test.cc
          stalled_streams_test.cc
  DEPS chunkserver_server client test_support)
ballast_test(chunkserver_server_test LABEL integration
  SOURCES grpc_master_streams_test.cc
  ALONE server_test.cc
  DEPS chunkserver_server shardctl_server client test_support)
ballast_test(chunkserver_hosted_test LABEL integration
  SOURCES hosted_servers_test.cc
  DEPS chunkserver_server client test_support)
ballast_test(chunkserver_copy_test LABEL integration
  SOURCES chunk_copy_test.cc
  DEPS chunkserver_server client test_support)
ballast_test(chunkserver_bulk_test LABEL integration
  SOURCES assembly_queue_test.cc bulk_transport_test.cc transfer_limits_test.cc
  DEPS chunkserver_server client test_support)
