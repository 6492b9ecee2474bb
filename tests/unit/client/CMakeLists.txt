# Tests of this folder: the client's logic over fakes of masters, chunk servers and controller.
ballast_test(client_test LABEL unit FAST_HEAP
  SOURCES access_keys_test.cc chunk_buffer_test.cc cluster_memory_test.cc error_contract_test.cc fake_chunks.cc fake_client.cc fake_cluster.cc fake_master.cc fake_master_writes.cc
          slow_servers_test.cc fake_shardctl_client.cc bundle_reader_test.cc compression_test.cc shardctl_source_test.cc
          gathering_master_api_test.cc member_status_test.cc metadata_client_test.cc metadata_moves_test.cc object_copier_test.cc object_reader_test.cc object_writer_test.cc
          request_identity_test.cc retry_policy_test.cc routing_cache_test.cc shard_arrival_test.cc shard_moves_test.cc
          read_ahead_test.cc record_cache_test.cc source_sink_test.cc health/space_wait_test.cc stripe_reader_test.cc stripe_writer_test.cc transfer_memory_test.cc uploads_test.cc
  DEPS catalog_logic test_support)

ballast_test(client_redundancy_test LABEL unit
  SOURCES health/key_findings_test.cc health/machines_test.cc health/redundancy_rules_test.cc health/server_lookup_test.cc
          health/may_stop_test.cc health/protection_promise_test.cc
  DEPS ballast_logic master_fleet test_support)

