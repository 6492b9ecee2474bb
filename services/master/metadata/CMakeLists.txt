# Pure: the replicated state of a master group and what commands do to it.
ballast_library(master_metadata
  SOURCES
    commands.cc group_image.cc master_machine.cc master_machine_database.cc requests.cc
    results.cc
    chunks/bundle_table.cc chunks/chunk_record.cc chunks/chunk_table.cc chunks/doomed_list.cc
    chunks/packed_map.cc chunks/stripe_table.cc
    database/auxiliary_table.cc database/database_salvage.cc database/object_database.cc
    database/stored_listing.cc
    events/event_calls.cc events/pending_keys.cc
    history/as_of_reads.cc history/deleted_entries.cc
    objects/draft_table.cc
    objects/object_record.cc objects/object_table.cc objects/rule_table.cc objects/version_commands.cc
    shard/image_records.cc shard/session_table.cc shard/shard.cc
    shard/shard_erasure.cc shard/shard_events.cc
    shard/shard_history.cc shard/shard_image.cc
    shard/shard_import.cc shard/shard_moves.cc shard/shard_pieces.cc shard/shard_rebase.cc
    shard/shard_reconcile.cc shard/shard_replication.cc shard/shard_versions.cc shard/shard_writes.cc
  DEPS master_event_queues common_types common_routing common_raft_interface ballast_protos)
