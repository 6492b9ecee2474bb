# Tests of this folder.
ballast_test(gateway_embedded_test LABEL integration
  SOURCES embedded_heartbeats_test.cc embedded_moves_test.cc embedded_values_test.cc
  DEPS gateway_backends test_support)
ballast_test(gateway_config_group_test LABEL integration
  SOURCES config_group_test.cc
  DEPS gateway_backends test_support)
ballast_test(gateway_remote_test LABEL integration
  SOURCES heartbeat_relay_test.cc remote_test.cc
  DEPS gateway_backends chunkserver_server test_support)
ballast_test(gateway_chunk_adopter_test LABEL integration
  SOURCES chunk_adopter_test.cc
  DEPS gateway_backends test_support)
