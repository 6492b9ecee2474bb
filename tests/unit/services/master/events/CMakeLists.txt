ballast_test(event_queue_test LABEL unit SOURCES change_feed_test.cc queue_test.cc stored_events_test.cc
  DEPS master_leader master_metadata test_support)
