# Pure: what is to be copied, moved, trimmed and deleted, decided from what the fleet reports.
ballast_library(master_maintenance
  SOURCES
    balance_goal.cc
    bundle_drain_queue.cc
    bundle_finder.cc
    bundle_grouping.cc
    bundle_pace.cc
    bundle_planner.cc
    chunk_strength.cc
    chunk_tally.cc
    command_ledger.cc
    conversion.cc
    conversion_planner.cc
    copy_census.cc
    copy_lanes.cc
    copy_loads.cc
    copy_scheduler.cc
    copy_task.cc
    copyset_planner.cc
    default_replicas_planner.cc
    evacuation.cc
    failing_chunks.cc
    garbage_planner.cc
    loss_breaker.cc
    move_chooser.cc
    rebalance_episode.cc
    reclaimable_space.cc
    removal_check.cc
    repair_planner.cc
    repair_queue.cc
    stray_bundles.cc
    stripe_search.cc
    trim_planner.cc
    utilisation.cc
  ALONE location_planner.cc
  DEPS master_fleet)
