# Feature levels and directory formats, across the layers that enforce them.
ballast_test(upgrade_test LABEL unit
  SOURCES gated_commands_test.cc log_level_test.cc member_format_test.cc stored_layout_test.cc upgrade_text_test.cc
  DEPS ballast_logic common_raft_driver common_raft_folder master_leader raft_shim_for_tests shardctl_core test_support)
