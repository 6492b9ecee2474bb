if(BALLAST_GRPC)
  ballast_test(s3_endpoint_test LABEL unit SOURCES object_facts_test.cc operations_test.cc DEPS s3)
endif()
ballast_test(s3_metrics_test LABEL unit SOURCES request_metrics_test.cc DEPS s3_logic)
ballast_test(s3_rate_limiter_test LABEL unit SOURCES rate_limiter_test.cc DEPS s3_logic)
ballast_test(s3_http_test LABEL unit
  SOURCES authenticator_test.cc checksum_test.cc drain_test.cc framing_test.cc target_test.cc
  ALONE form_upload_test.cc payload_test.cc server_test.cc tls_test.cc
  DEPS s3_logic)
ballast_test(s3_request_log_test LABEL unit
  SOURCES request_lines_test.cc request_log_test.cc
  DEPS s3_logic)
ballast_test(s3_admission_core_test LABEL unit
  SOURCES admission_lane_test.cc admission_simulation_test.cc DEPS common_env s3_logic)
