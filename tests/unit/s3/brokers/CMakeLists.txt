if(BALLAST_GRPC)
  ballast_test(brokers_test LABEL integration SOURCES amqp_session_test.cc settings_test.cc DEPS s3)
endif()
