ballast_test(event_queue_test LABEL unit SOURCES change_feed_test.cc queue_test.cc stored_events_test.cc
  DEPS master_leader master_metadata test_support)
ballast_test(minio_config_test LABEL unit SOURCES integration_rules_test.cc minio_config_test.cc DEPS catalog_logic)
if(BALLAST_GRPC)
  ballast_test(event_delivery_test LABEL integration SOURCES broker_delivery_test.cc delivery_test.cc report_test.cc
    DEPS admin_logic s3 test_support)
endif()
