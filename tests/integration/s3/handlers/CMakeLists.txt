ballast_library(handler_case SOURCES exact_client.cc handler_case.cc DEPS store_harness OpenSSL::Crypto pugixml::pugixml)
target_compile_options(handler_case PRIVATE -O0)

ballast_test(s3_usage_test LABEL integration SOURCES usage_test.cc DEPS handler_case)

ballast_test(s3_handlers_test LABEL integration
  SOURCES
    checksums_test.cc effects_test.cc encryption_test.cc identities_test.cc sessions_test.cc
    copy_sources_test.cc kms_test.cc minio_requests_test.cc undo_test.cc versions_test.cc
    forks_test.cc undo_model_test.cc
    acls_test.cc checksum_rules_test.cc client_errors_test.cc parameters_test.cc responses_test.cc
  ALONE revocation_test.cc stale_saves_test.cc
  DEPS handler_case ZLIB::ZLIB)
