ballast_test(same_answers_test LABEL integration
  SOURCES answers.cc events.cc random_documents.cc random_store.cc raw_records.cc same_answers_test.cc
  DEPS store_harness)
