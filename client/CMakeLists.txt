# SPDX-License-Identifier: Apache-2.0
# The C++ client library. Its logic uses the interfaces MasterApi, ChunkTransport and ClusterSource.

ballast_library(client_logic
  SOURCES
    client.cc streams.cc
    admin/disk_states.cc admin/maintenance_client.cc admin/member_status.cc admin/redundancy.cc
    admin/server_names.cc
    backup/backup_file.cc backup/save.cc
    chunk/chunk_transport.cc
    health/capacity.cc health/classes.cc health/cluster_nodes.cc health/findings.cc health/machine_findings.cc
    health/may_stop.cc health/new_objects.cc health/protection.cc health/redundancy_rules.cc health/store_findings.cc
    master/gathering_master_api.cc master/metadata_batch.cc master/metadata_client.cc
    master/retry_loop.cc master/routing_cache.cc master/shardctl_source.cc
    object/chunk_buffer.cc object/chunk_pages.cc object/chunk_reader.cc object/chunk_reader_decoding.cc
    object/draft_writer.cc object/draft_writer_encoding.cc object/draft_writer_links.cc object/forks.cc
    object/object_lister.cc
    object/object_reader.cc object/object_writer.cc object/replica_counts.cc
    object/space_wait.cc object/transfer_memory.cc object/uploads.cc object/versions.cc object/write_guard.cc
  DEPS common_cli common_env common_retry common_routing common_security common_types)

if(BALLAST_GRPC)
  ballast_library(client
    SOURCES
      connect.cc credentials.cc
      admin/health_check.cc
      chunk/in_process_transport.cc chunk/local_io.cc
      chunk/network_transport.cc chunk/range_receiver.cc chunk/small_writes.cc chunk/transport_selector.cc
      health/stop_evidence.cc
      master/group_leader.cc master/grpc_master_api.cc
      pool/pool_router.cc
    DEPS client_logic common_rpc)
endif()
