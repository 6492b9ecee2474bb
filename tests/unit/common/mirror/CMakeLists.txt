ballast_test(mirror_test LABEL unit SOURCES decisions_test.cc metadata_directories_test.cc mirror_test.cc
  start_proof_test.cc
  DEPS common_mirror raft_shim_for_tests test_support)
ballast_test(mirror_crash_test LABEL sim SOURCES crash_test.cc
  DEPS common_mirror raft_shim_for_tests test_support)
ballast_test(mirror_move_crash_test LABEL sim SOURCES move_crash_test.cc
  DEPS common_mirror raft_shim_for_tests test_support)
ballast_test(mirror_loss_test LABEL sim SOURCES loss_sim_test.cc stale_copy_test.cc
  DEPS common_mirror raft_shim_for_tests test_support)
