ballast_test(backup_test LABEL unit
  SOURCES backup_file_test.cc restore_keys_test.cc restore_test.cc shard_rebase_test.cc state_export_test.cc
  DEPS importer_logic test_support)
