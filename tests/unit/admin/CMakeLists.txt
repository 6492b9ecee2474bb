ballast_test(s3_console_test LABEL unit SOURCES console_test.cc DEPS admin_logic s3_logic)
if(BALLAST_GRPC)
  ballast_test(s3_console_pages_test LABEL integration SOURCES console_pages_test.cc DEPS admin)
endif()
ballast_test(admin_messages_test LABEL unit SOURCES message_json_test.cc space_report_test.cc removal_report_test.cc DEPS admin_logic)
if(BALLAST_GRPC)
  ballast_test(admin_status_test LABEL integration
    SOURCES bucket_status_test.cc ../client/fake_chunks.cc ../client/fake_client.cc ../client/fake_cluster.cc
            ../client/fake_master.cc ../client/fake_master_writes.cc replicator_test.cc
    DEPS admin test_support)
endif()
