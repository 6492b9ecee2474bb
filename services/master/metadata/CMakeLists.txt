# Pure: the replicated state of a master group and what commands do to it.
ballast_library(master_metadata
  SOURCES
    chunk_table.cc
    commands.cc
    doomed_list.cc
    draft_table.cc
    heat.cc
    image_records.cc
    log_schema.cc
    machine_catalog.cc
    master_machine.cc
    master_machine_image.cc
    master_machine_reads.cc
    object_list.cc
    object_table.cc
    requests.cc
    results.cc
    session_table.cc
    shard.cc
    shard_image.cc
    shard_moves.cc
    shard_pieces.cc
    shard_rebase.cc
    shard_updates.cc
    shard_uploads.cc
    shard_writes.cc
  DEPS common_types common_routing common_raft_interface ballast_protos)
