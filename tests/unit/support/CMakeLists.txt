# The twins themselves are tested: every crash test and simulation stands on them.
ballast_test(support_test LABEL unit
  SOURCES local_log_test.cc mem_file_system_test.cc sim_scheduler_test.cc
  DEPS test_support)
ballast_test(linearizability_test LABEL unit
  SOURCES brute_force.cc history_file_test.cc linearizability_random_test.cc linearizability_test.cc
    record_history_test.cc
  DEPS linearizability)
