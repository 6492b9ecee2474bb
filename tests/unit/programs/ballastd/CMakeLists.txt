ballast_test(cluster_test LABEL unit
  SOURCES certificates_test.cc cluster_plan_test.cc cluster_rules_test.cc
          port_rotation_test.cc master_groups_test.cc restart_test.cc rotation_rules_test.cc rotation_steps_test.cc wrong_clock_test.cc
          server_retirement_test.cc clone_test.cc systemd_test.cc
  DEPS common_security ballastd_logic raft_shim_for_tests shardctl_core test_support)
if(BALLAST_GRPC)
  ballast_test(start_wait_test LABEL integration SOURCES disk_survey_test.cc second_cluster_test.cc start_wait_test.cc
    DEPS ballastd_store test_support)
  ballast_test(minio_machines_test LABEL integration SOURCES minio_machines_test.cc DEPS ballastd_store)
endif()
ballast_test(key_files_test LABEL unit SOURCES key_files_test.cc security_directory_test.cc DEPS common_security test_support)
