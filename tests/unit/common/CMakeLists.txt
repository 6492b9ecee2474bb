ballast_test(base_test LABEL unit
  SOURCES base/check_test.cc base/crc32c_test.cc base/ip_network_test.cc base/log_test.cc
          base/key_ranges_test.cc base/printable_test.cc base/rng_test.cc
          base/json_syntax_test.cc base/reed_solomon_test.cc base/vocabulary_test.cc
  DEPS common_base common_types)
ballast_test(types_test LABEL unit
  SOURCES types/error_test.cc types/ids_test.cc types/key_test.cc types/rpc_method_test.cc types/shard_config_test.cc
          types/compressed_chunk_test.cc types/erasure_profile_test.cc types/shard_set_test.cc
          routing/shard_router_test.cc
  DEPS common_types common_routing test_support)
ballast_test(env_test LABEL unit
  SOURCES env/device_id_test.cc env/disk_reserve_test.cc env/executor_test.cc env/file_system_contract_test.cc env/local_socket_test.cc env/posix_file_system_test.cc
          env/peer_user_test.cc env/semaphore_test.cc env/system_authorities_test.cc env/tcp_socket_test.cc
          env/memory_budget_test.cc env/usable_memory_test.cc
  DEPS common_env test_support)
ballast_test(tls_stream_test LABEL unit SOURCES security/tls_stream_test.cc DEPS common_security test_support vector_gcm)
ballast_test(periodic_job_test LABEL unit SOURCES env/periodic_job_test.cc DEPS common_env)
ballast_test(metrics_test LABEL unit SOURCES metrics/source_test.cc DEPS common_metrics)
ballast_test(cli_test LABEL unit SOURCES cli/command_line_test.cc cli/config_file_test.cc cli/descriptors_test.cc
  cli/inherited_state_test.cc DEPS common_cli standard_descriptors)
if(BALLAST_GRPC)
  ballast_test(rpc_test LABEL unit
    SOURCES rpc/direct_call_test.cc rpc/grpc_process_test.cc rpc/own_address_test.cc rpc/raw_block_codec_test.cc
            rpc/retry_policy_test.cc rpc/status_bridge_test.cc rpc/connection_table_test.cc rpc/peer_silence_test.cc
            rpc/channel_pool_test.cc rpc/address_lookups_test.cc
    DEPS common_rpc test_support)
  ballast_test(controller_discovery_test LABEL unit SOURCES rpc/controller_discovery_test.cc DEPS common_rpc)
  # A program of its own: it replaces the C library's clock.
  ballast_test(grpc_timers_test LABEL unit SOURCES rpc/grpc_timers_test.cc DEPS common_rpc)
  set_target_properties(grpc_timers_test PROPERTIES ENABLE_EXPORTS ON)
endif()
ballast_test(member_folder_test LABEL unit SOURCES raft/member_folder_test.cc
  DEPS common_raft_folder test_support)
add_subdirectory(raft)
add_subdirectory(mirror)
ballast_test(hash_ring_test LABEL unit
  SOURCES routing/hash_ring_test.cc routing/shared_ring_test.cc
  DEPS common_routing test_support)
if(NOT BALLAST_SANITIZE)
  # The ring under ThreadSanitizer: what threads share is compiled with it, Debian's libraries are not.
  # Not linked with common_routing, whose sources may be one object and would all be there twice.
  ballast_test(shared_ring_tsan_test LABEL unit PLAIN
    SOURCES routing/shared_ring_test.cc ${CMAKE_SOURCE_DIR}/common/routing/hash_ring.cc
            ${CMAKE_SOURCE_DIR}/common/routing/shard_router.cc
    DEPS common_types)
  target_link_libraries(shared_ring_tsan_test PRIVATE PkgConfig::XXHASH)
  target_compile_options(shared_ring_tsan_test PRIVATE -fsanitize=thread)
  target_link_options(shared_ring_tsan_test PRIVATE -fsanitize=thread)
endif()
ballast_test(replica_digest_test LABEL unit SOURCES routing/replica_digest_test.cc DEPS common_routing)
ballast_test(disk_arguments_test LABEL unit SOURCES cli/disk_arguments_test.cc DEPS common_cli)
ballast_test(store_test LABEL unit SOURCES store/ordered_store_test.cc DEPS common_store_rocks test_support)
