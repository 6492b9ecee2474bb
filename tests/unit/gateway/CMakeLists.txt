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
  SOURCES json/json_scanner_test.cc json/json_value_test.cc json/message_reader_test.cc
  DEPS gateway_logic test_support)
ballast_test(gateway_test LABEL unit
  SOURCES json/bad_input_log_test.cc json/conversation_test.cc json/dispatcher_test.cc
          options_test.cc
  ALONE gateway_test.cc json/message_queue_test.cc
  DEPS gateway_logic test_support)
if(BALLAST_GRPC)
  ballast_test(s3_endpoint_test LABEL unit SOURCES s3/object_facts_test.cc s3/operations_test.cc DEPS s3)
endif()
ballast_test(s3_policy_test LABEL unit
  SOURCES s3/evaluator_test.cc s3/named_policy_test.cc s3/policy_test.cc s3/sessions_test.cc
          s3/clients_test.cc s3/work_budget_test.cc
  DEPS s3_logic catalog_logic)
ballast_test(s3_metrics_test LABEL unit SOURCES s3/request_metrics_test.cc DEPS s3_logic)
ballast_test(s3_rate_limiter_test LABEL unit SOURCES s3/rate_limiter_test.cc DEPS s3_logic)
ballast_test(s3_console_test LABEL unit SOURCES s3/console_test.cc DEPS admin_logic s3_logic)
ballast_test(s3_crypto_test LABEL unit SOURCES s3/frames_test.cc s3/key_ring_test.cc DEPS catalog_logic)
if(BALLAST_GRPC)
  ballast_test(s3_vault_test LABEL unit SOURCES s3/vault_test.cc DEPS catalog)
endif()
ballast_test(s3_http_test LABEL unit
  SOURCES s3/authenticator_test.cc s3/checksum_test.cc s3/drain_test.cc s3/framing_test.cc s3/target_test.cc
  ALONE s3/form_upload_test.cc s3/payload_test.cc s3/server_test.cc s3/tls_test.cc
  DEPS s3_logic)
if(BALLAST_GRPC)
  ballast_test(s3_console_pages_test LABEL integration SOURCES s3/console_pages_test.cc DEPS admin)
endif()
ballast_test(s3_import_test LABEL unit
  SOURCES s3/import_documents_test.cc s3/import_plan_test.cc
  DEPS importer_logic)
ballast_test(s3_request_log_test LABEL unit
  SOURCES s3/request_lines_test.cc s3/request_log_test.cc
  DEPS s3_logic)
ballast_test(admin_messages_test LABEL unit SOURCES admin/message_json_test.cc admin/space_report_test.cc admin/removal_report_test.cc DEPS admin_logic)
if(BALLAST_GRPC)
  ballast_test(admin_status_test LABEL integration
    SOURCES admin/bucket_status_test.cc ../client/fake_chunks.cc ../client/fake_client.cc ../client/fake_cluster.cc
            ../client/fake_master.cc ../client/fake_master_writes.cc replicator_test.cc
    DEPS admin test_support)
endif()
ballast_test(s3_admission_core_test LABEL unit
  SOURCES s3/admission_lane_test.cc s3/admission_simulation_test.cc DEPS common_env s3_logic)
