# Tests run on the consensus core with assertions where it could be built.
add_library(raft_shim_for_tests INTERFACE)
if(TARGET common_raft_shim_assert)
  target_link_libraries(raft_shim_for_tests INTERFACE common_raft_shim_assert)
else()
  target_link_libraries(raft_shim_for_tests INTERFACE common_raft_shim)
endif()

ballast_test(common_raft_shim_test LABEL unit
  SOURCES craft_shim_test.cc
  DEPS raft_shim_for_tests)

ballast_test(common_raft_test LABEL unit
  SOURCES growth_rule_test.cc raft_log_room_test.cc raft_log_test.cc raft_message_test.cc
          read_rounds_test.cc snapshot_store_test.cc voter_entry_test.cc write_reports_test.cc
          directory_succession_test.cc membership_test.cc suspect_log_test.cc
  ALONE wal_test.cc
  DEPS common_raft_driver raft_shim_for_tests test_support)

if(BALLAST_GRPC)
  ballast_test(member_growth_test LABEL unit SOURCES member_growth_test.cc
    DEPS common_raft_grpc raft_shim_for_tests test_support)
endif()
