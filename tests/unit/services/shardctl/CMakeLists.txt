# Tests of this folder.
ballast_test(shardctl_core_test LABEL unit
  SOURCES core/assignment_test.cc core/config_machine_test.cc core/config_table_random_test.cc
          core/config_table_test.cc core/pool_table_test.cc core/protections_test.cc
  DEPS shardctl_core common_routing test_support)
ballast_test(shardctl_control_test LABEL unit
  SOURCES control/watch_calls_test.cc
  DEPS shardctl_control test_support)
