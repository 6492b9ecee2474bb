# What a leader does, without gRPC.
ballast_library(master_leader
  SOURCES
    leader.cc member.cc migration_loop.cc proposer.cc shard_migration.cc
    erasure/adoption.cc erasure/bundle_former.cc erasure/bundle_loop.cc erasure/conversion_loop.cc
    erasure/stripe_scrub.cc
    history/expiry_loop.cc history/history_loop.cc history/space_reclaimer.cc
    objects/object_reads.cc
    objects/spare_drafts.cc objects/event_delivery.cc objects/write_placement.cc objects/write_replies.cc
    repair/copy_driver.cc repair/object_sweeps.cc
    repair/fsck.cc repair/heartbeat_handler.cc repair/maintenance_report.cc
    repair/rebalance_loop.cc repair/repair_loop.cc
  DEPS master_migrations common_env)
