if(BALLAST_GRPC)
  ballast_test(event_delivery_test LABEL integration SOURCES broker_delivery_test.cc delivery_test.cc report_test.cc
    DEPS admin_logic s3 test_support)
endif()
