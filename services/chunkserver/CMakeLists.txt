# Libraries and binary of chunkserver.
ballast_library(chunkserver_core
  SOURCES
    core/bandwidth_limiter.cc core/chunk_index.cc core/command_queue.cc core/compaction_plan.cc
    core/container_format.cc core/disk_health.cc core/report_builder.cc core/source_plan.cc
  ALONE
    core/fence_table.cc core/scrub_schedule.cc
  DEPS common_types common_routing)

ballast_library(chunkserver_store
  SOURCES
    store/chunk_store.cc store/chunk_store_containers.cc store/chunk_store_disk.cc store/chunk_store_links.cc
    store/chunk_store_upkeep.cc store/chunk_verification.cc store/chunk_writer.cc store/compaction.cc store/container_file.cc
    store/container_set.cc store/label_store.cc store/migrations.cc store/recovery.cc
    store/server_identity.cc store/stall_monitor.cc store/stored_index.cc
  DEPS chunkserver_core common_env)

# The control loop over its seam to the masters, without gRPC.
ballast_library(chunkserver_control
  SOURCES
    control/command_runner.cc control/compactor.cc control/disk_watch.cc control/heartbeater.cc
    control/neighbors.cc control/scrubber.cc
    control/copies/chunk_copier.cc control/copies/content_reader.cc
    control/copies/stripe_assembler.cc
  ALONE
    control/copies/traffic_control.cc
  DEPS chunkserver_store common_retry)

if(BALLAST_GRPC)
  # Many chunk servers behind one endpoint, without heartbeats: for those who speak for them.
  ballast_library(chunkserver_server
    SOURCES
      hosted_servers.cc options.cc
      control/grpc_master_streams.cc
      control/copies/grpc_chunk_sources.cc
      rpc/bulk_request.cc rpc/chunk_data_service.cc rpc/data_context.cc rpc/local_service.cc
      rpc/read_stream.cc rpc/write_stream.cc
    ALONE
      server.cc
    DEPS chunkserver_control common_rpc common_cli common_metrics common_routing)
  ballast_binary(chunkserver SOURCES main.cc DEPS server_main grpc_lookups vector_gcm chunkserver_server)
endif()
