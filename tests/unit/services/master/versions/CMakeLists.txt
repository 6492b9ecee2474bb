ballast_test(versions_test LABEL unit
  SOURCES history_test.cc listing_test.cc lock_test.cc pending_keys_test.cc rule_table_test.cc undo_test.cc
          clock_periods_test.cc write_fence_test.cc
  DEPS master_maintenance test_support)
if(BALLAST_GRPC)
  ballast_test(version_planners_test LABEL integration SOURCES expiry_clock_test.cc planners_test.cc undo_planners_test.cc
    view_name_test.cc DEPS s3)
endif()
