ballast_test(same_answers_test LABEL integration TIMEOUT 900
  SOURCES answers.cc events.cc random_documents.cc random_store.cc raw_records.cc same_answers_test.cc
          same_encryption_test.cc
  ALONE never_widens_test.cc revocations.cc
  DEPS importer store_harness test_support)
# The linker takes this program's copy of the JSON parser, which then reads the store's largest records too.
set_target_properties(same_answers_test PROPERTIES COMPILE_OPTIONS -O1)
