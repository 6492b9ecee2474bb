# The C++ client library.

# What the logic and the transports share.
ballast_library(client_upload SOURCES chunk/chunk_upload.cc DEPS common_types)

# The stored forms of system records.
ballast_library(client_record_format
  SOURCES records/envelope.cc records/kinds.cc DEPS common_types ZLIB::ZLIB)

# The client over the seams MasterApi, ChunkTransport and ClusterSource: no gRPC.
ballast_library(client_logic
  SOURCES cancellation.cc object/chunk_buffer.cc object/chunk_pages.cc object/chunk_reader.cc chunk/chunk_transport.cc client.cc master/cluster_memory.cc
          object/draft_writer.cc object/draft_writer_jobs.cc object/draft_writer_placement.cc
          object/draft_writer_compression.cc object/draft_writer_stripes.cc object/chunk_reader_compression.cc
          object/chunk_reader_stripes.cc object/read_ahead.cc object/read_shape.cc object/stripe_writer.cc file_sink.cc master/gathering_master_api.cc
          admin/maintenance_client.cc admin/member_status.cc master/metadata_batch.cc master/metadata_client.cc master/metadata_moves.cc master/metadata_sessions.cc object/object_copier.cc object/object_lister.cc object/object_reader.cc object/object_source.cc object/object_writer.cc pool/pool_ring.cc
          admin/disk_states.cc admin/machine_losses.cc admin/machines.cc admin/redundancy.cc admin/redundancy_rules.cc object/replica_counts.cc object/space_wait.cc object/write_guard.cc
          master/request_identity.cc master/retry_loop.cc master/retry_policy.cc master/routing_cache.cc admin/shard_arrival.cc master/shardctl_source.cc sink.cc source.cc object/transfer_memory.cc object/uploads.cc
          admin/capacity.cc admin/findings.cc admin/maintenance_findings.cc admin/metadata_findings.cc
          admin/key_findings.cc admin/node_findings.cc
          admin/compression.cc
          admin/protection.cc admin/new_objects.cc admin/savings.cc admin/server_names.cc admin/status_words.cc object/versions.cc
          object/history.cc admin/store_findings.cc admin/survivor_findings.cc admin/may_stop.cc admin/readiness_gate.cc master/writer_scope.cc
  DEPS client_record_format client_upload common_cli common_env common_retry common_routing common_security common_types)

# How many groups of masters a cluster should have.
ballast_library(client_group_count SOURCES admin/group_count.cc DEPS common_types)

# Access keys, users, groups and named policies.
ballast_library(client_identities
  SOURCES admin/access_keys.cc admin/named_policies.cc admin/record_cache.cc admin/records.cc
          admin/removed_users.cc admin/sealing_keys.cc admin/user_groups.cc admin/users.cc admin/sealing_key_copies.cc
          records/migrations.cc records/reseal.cc records/storage.cc admin/session_epoch.cc admin/wrapped_nodes.cc admin/write_fence.cc
  DEPS client_logic)

# The backup file, and how a running cluster's metadata gets into one.
ballast_library(client_backup SOURCES backup/backup_file.cc backup/save.cc DEPS client_logic)

if(BALLAST_GRPC)
  # Bytes of single chunks; the object layer stands on it.
  ballast_library(client_chunk_io
    SOURCES chunk/bulk_chunks.cc chunk/chunk_io.cc chunk/chunk_route.cc chunk/grpc_chunks.cc
            chunk/in_process_transport.cc chunk/lent_chunk.cc chunk/local_io.cc chunk/range_receiver.cc
            chunk/connection_slots.cc chunk/network_transport.cc chunk/small_writes.cc chunk/transport_selector.cc
    DEPS client_upload common_rpc)

  # What callers link: the logic with its adapters.
  ballast_library(client
    SOURCES master/cluster_follower.cc connect.cc credentials.cc master/group_leader.cc master/grpc_master_api.cc admin/health_check.cc pool/pool_router.cc
            admin/stop_evidence.cc
    DEPS client_identities client_logic client_chunk_io common_rpc)
endif()
