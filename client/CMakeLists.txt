# Client library and the ballast CLI.

# What the logic and the transports share.
ballast_library(client_upload SOURCES chunk/chunk_upload.cc DEPS common_types)

# The client over the seams MasterApi, ChunkTransport and ClusterSource: no gRPC.
ballast_library(client_logic
  SOURCES admin/access_keys.cc cancellation.cc object/chunk_buffer.cc object/chunk_pages.cc object/chunk_reader.cc chunk/chunk_transport.cc client.cc master/cluster_memory.cc
          object/draft_writer.cc object/draft_writer_jobs.cc object/draft_writer_stripes.cc
          object/chunk_reader_stripes.cc object/read_ahead.cc object/read_shape.cc object/stripe_writer.cc file_sink.cc master/gathering_master_api.cc
          admin/maintenance_client.cc admin/member_status.cc master/metadata_batch.cc master/metadata_client.cc master/metadata_moves.cc master/metadata_sessions.cc object/object_copier.cc object/object_lister.cc object/object_reader.cc object/object_source.cc object/object_writer.cc pool/pool_ring.cc
          admin/disk_states.cc admin/machine_losses.cc admin/machines.cc admin/redundancy.cc admin/redundancy_rules.cc object/replica_counts.cc object/space_wait.cc object/write_guard.cc
          master/request_identity.cc master/retry_loop.cc master/retry_policy.cc master/routing_cache.cc admin/shard_arrival.cc master/shardctl_source.cc sink.cc source.cc object/uploads.cc
          admin/capacity.cc admin/findings.cc admin/maintenance_findings.cc admin/metadata_findings.cc
          admin/node_findings.cc
          admin/protection.cc admin/savings.cc admin/users.cc object/versions.cc
  DEPS client_upload common_cli common_env common_retry common_routing common_security common_types)

# The command line: what its verbs do, print and take.
ballast_library(client_cli
  SOURCES cli/check_verbs.cc cli/cli_options.cc cli/cluster_verbs.cc cli/command.cc cli/folder_transfer.cc cli/group_text.cc
          cli/group_verbs.cc cli/json_output.cc cli/key_verbs.cc cli/object_verbs.cc cli/s3_names.cc
          cli/pool_verbs.cc cli/progress_bar.cc cli/protection_text.cc cli/protection_verb.cc
          cli/purge_all.cc cli/rebalance_verbs.cc cli/server_names.cc cli/server_verbs.cc
          cli/check_text.cc cli/server_lookup.cc cli/text_output.cc
          cli/upgrade_text.cc cli/version_list.cc
  DEPS client_logic common_cli)

if(BALLAST_GRPC)
  # Bytes of single chunks; the object layer stands on it.
  ballast_library(client_chunk_io
    SOURCES chunk/bulk_chunks.cc chunk/chunk_io.cc chunk/chunk_route.cc chunk/grpc_chunks.cc
            chunk/in_process_transport.cc chunk/lent_chunk.cc chunk/local_io.cc chunk/range_receiver.cc
            chunk/small_writes.cc chunk/transport_selector.cc
    DEPS client_upload common_rpc)

  # What callers link: the logic with its adapters.
  ballast_library(client
    SOURCES master/cluster_follower.cc connect.cc credentials.cc master/group_leader.cc master/grpc_master_api.cc admin/health_check.cc pool/pool_router.cc
    DEPS client_logic client_chunk_io common_rpc)

  ballast_library(client_admin
    SOURCES admin/disk_verbs.cc admin/member_verbs.cc admin/node_verbs.cc admin/secure.cc admin/security_verbs.cc
    DEPS client client_cli common_disk_arguments)

  ballast_binary(ballast SOURCES cli/commands.cc cli/main.cc DEPS backup_cli s3_admin s3_import s3_trace_verb client client_admin client_cli)
  # Scripts start it once for each object. The servers keep the shared libraries, and so the system's updates of them.
  if(BALLAST_HAS_LLD AND NOT BALLAST_SANITIZE)
    set_target_properties(ballast PROPERTIES CXX_LINKER_LAUNCHER ${CMAKE_SOURCE_DIR}/cmake/link_archives.sh)
  endif()
endif()
