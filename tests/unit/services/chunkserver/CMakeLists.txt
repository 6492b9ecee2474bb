# Tests of this folder.
ballast_test(chunkserver_unit_test LABEL unit FAST_HEAP
  SOURCES control/chunk_copier_test.cc control/disk_watch_test.cc control/heartbeater_test.cc
          control/derivation_test.cc control/neighbors_test.cc control/range_fetch_test.cc
          control/delete_commands_test.cc control/rebuild_command_test.cc control/yielding_test.cc
          control/scrubber_test.cc control/traffic_control_test.cc core/bandwidth_limiter_test.cc
          core/disk_health_test.cc core/label_format_test.cc core/foreground_monitor_test.cc
          core/report_builder_test.cc core/scrub_schedule_test.cc core/source_plan_test.cc
          store/identity_on_full_disk_test.cc store/recovery_test.cc store/server_identity_test.cc
  ALONE control/bundle_test.cc control/copy_crash_test.cc core/chunk_format_test.cc core/command_queue_test.cc
        store/chunk_store_test.cc
  DEPS chunkserver_control test_support)
ballast_test(chunk_packing_test LABEL unit FAST_HEAP
  SOURCES core/chunk_index_test.cc core/container_format_test.cc store/compaction_test.cc store/delete_batch_test.cc
          store/file_commits_test.cc store/label_store_test.cc store/packed_store_test.cc store/stored_index_test.cc
          store/container_lanes_test.cc store/links_test.cc store/unread_writes_test.cc
  ALONE store/holes_test.cc
  DEPS chunkserver_control test_support)
