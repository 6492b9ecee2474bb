ballast_test(minio_config_test LABEL unit SOURCES integration_rules_test.cc minio_config_test.cc DEPS catalog_logic)
ballast_test(s3_policy_test LABEL unit
  SOURCES evaluator_test.cc named_policy_test.cc policy_test.cc sessions_test.cc
          clients_test.cc work_budget_test.cc
  DEPS s3_logic catalog_logic)
ballast_test(s3_crypto_test LABEL unit SOURCES frames_test.cc key_ring_test.cc DEPS catalog_logic)
if(BALLAST_GRPC)
  ballast_test(s3_vault_test LABEL unit SOURCES vault_test.cc DEPS catalog)
endif()
