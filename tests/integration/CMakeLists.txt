# Tests of this folder.
ballast_test(shardctl_service_test LABEL integration
  SOURCES shardctl/pool_service_test.cc shardctl/port_probe_test.cc shardctl/shardctl_service_test.cc
          shardctl/trust_poll_test.cc
  DEPS shardctl_server client test_support)
ballast_test(shardctl_server_test LABEL integration
  SOURCES shardctl/shardctl_server_test.cc
  DEPS shardctl_server test_support)
add_subdirectory(chunkserver)
add_subdirectory(gateway)
add_subdirectory(s3)
ballast_test(master_service_test LABEL integration
  SOURCES master/large_write_test.cc master/master_service_test.cc master/reserved_access_test.cc
    master/damaged_read_test.cc
  ALONE master/spare_drafts_test.cc
  DEPS master_server common_store_rocks test_support)
ballast_test(master_server_test LABEL integration
  SOURCES master/master_server_test.cc master/move_test.cc
  DEPS master_server shardctl_server test_support)
ballast_test(membership_test LABEL integration
  SOURCES raft/membership_test.cc
  DEPS master_server shardctl_server test_support)
ballast_test(grpc_raft_transport_test LABEL integration
  SOURCES raft/grpc_raft_transport_test.cc
  DEPS common_raft_grpc common_raft_driver raft_shim_for_tests test_support)
ballast_test(hostile_rpc_test LABEL integration
  SOURCES hostile_rpc_test.cc
  DEPS chunkserver_server master_server shardctl_server test_support)
ballast_test(rpc_security_test LABEL integration
  SOURCES rpc/process_security_test.cc rpc/role_matrix_test.cc
  DEPS common_rpc test_support)
