# Client library and the ballast CLI.

# The client over the seams MasterApi, ChunkTransport and ClusterSource: no gRPC.
ballast_library(client_logic
  SOURCES access_keys.cc cancellation.cc chunk_buffer.cc chunk_pages.cc chunk_reader.cc chunk_transport.cc client.cc cluster_memory.cc
          draft_writer.cc draft_writer_jobs.cc file_sink.cc gathering_master_api.cc
          maintenance_client.cc member_status.cc metadata_batch.cc metadata_client.cc metadata_moves.cc object_copier.cc object_lister.cc object_reader.cc object_source.cc object_writer.cc pool_ring.cc
          disk_states.cc machine_losses.cc machines.cc redundancy.cc redundancy_rules.cc replica_counts.cc space_wait.cc write_guard.cc
          request_identity.cc retry_loop.cc retry_policy.cc routing_cache.cc shard_arrival.cc shardctl_source.cc sink.cc source.cc uploads.cc
          users.cc versions.cc
  DEPS common_cli common_env common_retry common_routing common_security common_types)

# The command line: what its verbs do, print and take.
ballast_library(client_cli
  SOURCES cli/check_verbs.cc cli/cli_options.cc cli/cluster_verbs.cc cli/command.cc cli/folder_transfer.cc cli/group_text.cc
          cli/group_verbs.cc cli/json_output.cc cli/key_verbs.cc cli/object_verbs.cc
          cli/pool_verbs.cc cli/progress_bar.cc cli/purge_all.cc cli/rebalance_verbs.cc cli/server_names.cc cli/server_verbs.cc
          cli/server_lookup.cc cli/text_output.cc
          cli/upgrade_text.cc cli/version_list.cc
  DEPS client_logic common_cli)

if(BALLAST_GRPC)
  # Bytes of single chunks; the object layer stands on it.
  ballast_library(client_chunk_io
    SOURCES chunk/small_writes.cc local_io.cc range_receiver.cc
    ALONE chunk_io.cc
    DEPS common_rpc)

  # What callers link: the logic with its adapters.
  ballast_library(client
    SOURCES cluster_follower.cc connect.cc credentials.cc group_leader.cc grpc_master_api.cc health_check.cc pool_router.cc
    DEPS client_logic client_chunk_io common_rpc)

  ballast_library(client_admin
    SOURCES admin/member_verbs.cc admin/node_verbs.cc admin/secure.cc admin/security_verbs.cc
    DEPS client client_cli)

  ballast_binary(ballast SOURCES cli/commands.cc cli/main.cc DEPS backup_cli s3_admin s3_import client client_admin client_cli)
endif()
