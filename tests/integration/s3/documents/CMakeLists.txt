ballast_test(s3_documents_test LABEL integration
  SOURCES cors_test.cc document_case.cc expectations_test.cc forms_test.cc lifecycle_test.cc tags_test.cc xml_test.cc
  DEPS handler_case)
