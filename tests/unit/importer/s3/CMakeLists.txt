ballast_test(s3_import_test LABEL unit
  SOURCES import_documents_test.cc import_plan_test.cc
  DEPS importer_logic)
