# Tests of this folder.
ballast_test(master_metadata_test LABEL unit
  SOURCES
    metadata/frozen_test.cc metadata/growth_test.cc metadata/heat_test.cc metadata/machine_test.cc
    metadata/model_test.cc metadata/object_list_test.cc metadata/objects_test.cc metadata/replay_test.cc
    metadata/replication_test.cc metadata/session_table_test.cc metadata/shard_moves_test.cc
    metadata/stripe_table_test.cc metadata/tables_test.cc metadata/uploads_test.cc
    metadata/writes_test.cc
  DEPS master_metadata test_support)
ballast_test(master_fleet_test LABEL unit
  SOURCES fleet/hostile_reports_test.cc fleet/placement_test.cc
  ALONE fleet/fleet_test.cc fleet/liveness_test.cc fleet/replica_map_test.cc
  DEPS master_fleet test_support)
# Both ends of a conversation: what a chunk server reports and what a leader makes of it.
ballast_test(list_sync_test LABEL unit
  SOURCES fleet/list_sync_test.cc
  DEPS master_fleet chunkserver_core test_support)
ballast_test(master_maintenance_test LABEL unit FAST_HEAP
  SOURCES
    maintenance/balance_goal_test.cc maintenance/utilisation_test.cc
    maintenance/copy_lanes_test.cc maintenance/copy_scheduler_random_test.cc
    maintenance/loss_breaker_test.cc maintenance/move_chooser_test.cc
    maintenance/rebalance_episode_test.cc maintenance/shard_cursor_test.cc
  ALONE maintenance/command_ledger_test.cc maintenance/copy_scheduler_test.cc maintenance/planners_test.cc
        maintenance/repair_planner_test.cc maintenance/repair_queue_test.cc
        maintenance/trim_planner_test.cc
  DEPS master_maintenance test_support)
ballast_test(master_redundancy_test LABEL unit
  SOURCES redundancy/copy_census_test.cc redundancy/default_replicas_test.cc redundancy/shard_sender_test.cc
    redundancy/removal_check_test.cc redundancy/shard_receiver_test.cc redundancy/space_reclaimer_test.cc
    redundancy/reader_threads_test.cc
  DEPS common_raft_backup common_store_rocks master_leader test_support)
ballast_test(master_stripes_test LABEL unit
  SOURCES
    fleet/protection_policy_test.cc fleet/stripe_placement_test.cc leader/stripe_rebalance_test.cc
    maintenance/conversion_test.cc maintenance/stripe_search_test.cc maintenance/fragment_repair_test.cc metadata/stripes_test.cc
    leader/chunk_locations_test.cc leader/fsck_test.cc leader/stripe_maintenance_test.cc redundancy/stripe_census_test.cc
    redundancy/bundle_health_test.cc
  DEPS master_leader test_support)
ballast_test(master_copysets_test LABEL unit FAST_HEAP
  SOURCES leader/bundle_loop_test.cc leader/copyset_leader_test.cc maintenance/bundle_planning_test.cc
    maintenance/copysets_test.cc
  DEPS master_leader test_support)
ballast_test(master_leader_test LABEL unit FAST_HEAP
  SOURCES
    leader/batch_call_test.cc leader/copy_driver_test.cc leader/expiry_loop_test.cc
    leader/frozen_shard_test.cc leader/healing_liveness_test.cc leader/healing_races_test.cc
    leader/healing_rules_test.cc leader/healing_test.cc leader/leader_test.cc
    leader/failing_chunks_test.cc leader/lost_servers_test.cc leader/machines_test.cc
    leader/proposer_test.cc leader/registry_file_test.cc
    leader/relayed_heartbeat_test.cc leader/write_safety_test.cc
  DEPS master_leader test_support)
ballast_test(master_updates_test LABEL unit SOURCES metadata/shard_updates_test.cc metadata/spares_test.cc
    leader/parity_adoption_test.cc metadata/shard_bundles_test.cc
  ALONE leader/old_spares_test.cc
  DEPS master_leader test_support)
ballast_test(master_database_test LABEL unit TIMEOUT 600
  SOURCES database/crash_test.cc database/cut_test.cc database/equivalence_test.cc database/salvage_test.cc
  DEPS master_metadata common_store_rocks common_raft_driver raft_shim_for_tests test_support)
