# Pure: what is to be copied, moved, trimmed and deleted, decided from what the fleet reports.
ballast_library(master_maintenance
  SOURCES
    command_ledger.cc location_planner.cc reclaimable_space.cc shard_cursor.cc
    balance/copyset_planner.cc balance/evacuation.cc balance/rebalance_episode.cc
    balance/removal_check.cc
    erasure/bundle_planner.cc erasure/conversion.cc erasure/stripe_search.cc
    repair/copy_census.cc repair/copy_scheduler.cc repair/copy_task.cc
    repair/default_replicas_planner.cc repair/repair_planner.cc repair/repair_queue.cc
  DEPS master_fleet)
