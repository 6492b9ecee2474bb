ballast_test(s3_documents_test LABEL integration
  SOURCES
    ../handlers/exact_client.cc ../handlers/handler_case.cc cors_test.cc document_case.cc
    expectations_test.cc forms_test.cc lifecycle_test.cc tags_test.cc xml_test.cc
  DEPS store_harness OpenSSL::Crypto pugixml::pugixml)
