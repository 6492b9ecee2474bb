# What a leader does, without gRPC.
ballast_library(master_leader
  SOURCES
    batch_call.cc
    census_queue.cc
    change_feed.cc
    command_sender.cc
    conversion_loop.cc
    policy_tracker.cc
    stripe_adoption.cc
    stripe_info.cc
    stripe_scrub.cc
    copy_driver.cc
    deep_check.cc
    default_replicas_loop.cc
    expiry_loop.cc
    explanations.cc
    chunk_owners.cc
    fsck.cc
    heartbeat_handler.cc
    history_loop.cc
    leader.cc
    maintenance_report.cc
    member.cc
    move_call.cc
    object_reads.cc
    proposer.cc
    rebalance_loop.cc
    registry_file.cc
    repair_loop.cc
    replica_check.cc
    shard_receiver.cc
    shard_sender.cc
    shorten_grace.cc
    space_reclaimer.cc
    write_replies.cc
  ALONE propose_all.cc
  DEPS master_maintenance common_env)
