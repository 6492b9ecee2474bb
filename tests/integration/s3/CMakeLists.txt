# A whole store in the test's process; see store_harness.h.
ballast_library(store_harness SOURCES actor.cc store_harness.cc DEPS ballastd_store GTest::gmock)
target_compile_options(store_harness PRIVATE -O0)
add_subdirectory(handlers)
add_subdirectory(documents)
add_subdirectory(same_answers)

ballast_test(s3_rules_test LABEL integration TIMEOUT 1200
  ALONE
    bucket_creation_test.cc
    bucket_pages_test.cc
    bucket_settings_test.cc
    copy_records_test.cc
    failing_items_test.cc
    interrupted_transfer_test.cc
    limited_rights_test.cc
    object_attributes_test.cc
    rate_limits_test.cc
    removed_users_test.cc
    plaintext_scan_test.cc
    setting_plan_test.cc
    setting_table_test.cc
    store_harness_test.cc
    system_records_test.cc
    unsafe_copies_test.cc
  DEPS importer store_harness test_support)
# A process of its own, because the finding OVERLOADED is the whole process's.
ballast_test(s3_admission_test LABEL integration SOURCES admission_test.cc DEPS store_harness)
# A process of its own, because it counts what the process allocates.
ballast_test(s3_request_memory_test LABEL integration SOURCES request_memory_test.cc DEPS store_harness)
ballast_test(s3_kept_ids_test LABEL integration SOURCES kept_ids_test.cc DEPS store_harness)
ballast_test(s3_write_fence_test LABEL integration SOURCES write_fence_test.cc DEPS store_harness)
ballast_test(s3_put_syncs_test LABEL integration SOURCES put_syncs_test.cc DEPS store_harness)
ballast_test(s3_record_listings_test LABEL integration SOURCES record_listings_test.cc DEPS store_harness)
