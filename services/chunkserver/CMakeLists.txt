# Libraries and binary of chunkserver.
ballast_library(chunkserver_core
  SOURCES core/bandwidth_limiter.cc core/chunk_format.cc core/chunk_index.cc core/command_queue.cc
          core/disk_health.cc core/foreground_monitor.cc core/late_deletes.cc core/report_builder.cc
          core/compaction_plan.cc core/container_format.cc core/label_format.cc core/source_plan.cc
          core/index_format.cc core/seek_budget.cc core/yielding_rate.cc
  ALONE core/fence_table.cc core/scrub_schedule.cc
  DEPS common_types common_routing)

ballast_library(chunkserver_store
  SOURCES store/chunk_store.cc store/chunk_store_disk.cc store/chunk_verification.cc
          store/chunk_writer.cc store/damaged_list.cc store/folder_audit.cc store/recovery.cc
          store/sealed_text.cc store/server_identity.cc store/chunk_store_packed.cc
          store/chunk_store_reports.cc store/compaction.cc store/container_file.cc store/container_set.cc
          store/label_store.cc store/stall_monitor.cc store/change_markers.cc
          store/chunk_store_containers.cc store/container_append.cc store/stored_index.cc
          store/chunk_store_cache.cc store/chunk_store_deletes.cc store/file_commits.cc store/migrations.cc
  DEPS chunkserver_core common_env)

# The control loop over its seam to the masters, without gRPC.
ballast_library(chunkserver_control
  SOURCES control/bandwidth_gate.cc control/chunk_copier.cc control/command_runner.cc
          control/copy_task.cc control/disk_watch.cc control/gate_chain.cc control/group_session.cc
          control/compactor.cc control/heartbeater.cc control/scrubber.cc
          control/fragment_stream.cc control/neighbors.cc control/range_fetch.cc
          control/stripe_assembler.cc control/bundle_assembler.cc control/content_reader.cc
          control/copy_batcher.cc control/copy_order.cc
  ALONE control/traffic_control.cc
  DEPS chunkserver_store common_retry)

if(BALLAST_GRPC)
  ballast_library(chunkserver_service
    SOURCES chain_forwarder.cc chunk_data_service.cc data_context.cc local_service.cc read_stream.cc
            bulk_request.cc request_memory.cc small_chunks.cc store_directory.cc stripe_finder.cc write_stream.cc
            assembled_read.cc assembly_queue.cc
    DEPS chunkserver_control common_rpc)
  # Many chunk servers behind one endpoint, without heartbeats: for those who speak for them.
  ballast_library(chunkserver_hosting
    SOURCES control/grpc_chunk_sources.cc hosted_servers.cc
    DEPS chunkserver_service chunkserver_control)
  ballast_library(chunkserver_server
    SOURCES control/grpc_master_streams.cc disk_metrics.cc options.cc server.cc
    DEPS chunkserver_hosting common_cli common_metrics common_routing)
  ballast_binary(chunkserver SOURCES main.cc DEPS server_main grpc_lookups chunkserver_server)
endif()
