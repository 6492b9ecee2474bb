# Tests of this folder.
ballast_test(gateway_backend_core_test LABEL unit
  SOURCES embedded/adopted_chunks_test.cc embedded/config_history_test.cc
          remote/cluster_views_test.cc remote/replica_lists_test.cc
  ALONE embedded/reported_usage_test.cc embedded/shard_owners_test.cc
  DEPS gateway_logic test_support)
ballast_test(gateway_scratch_test LABEL unit
  SOURCES embedded/scratch_test.cc
  DEPS gateway_logic test_support)
ballast_test(gateway_json_test LABEL unit
  SOURCES protocol/json_scanner_test.cc protocol/json_value_test.cc protocol/message_reader_test.cc
  DEPS gateway_logic test_support)
ballast_test(gateway_test LABEL unit
  SOURCES protocol/bad_input_log_test.cc protocol/conversation_test.cc protocol/dispatcher_test.cc
          options_test.cc
  ALONE gateway_test.cc protocol/message_queue_test.cc
  DEPS gateway_logic test_support)
