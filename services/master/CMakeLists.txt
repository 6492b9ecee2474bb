# Rooms of the master, lowest first, then its services and its program.
add_subdirectory(metadata)
add_subdirectory(fleet)
add_subdirectory(maintenance)
add_subdirectory(migrations)
add_subdirectory(leader)

if(BALLAST_GRPC)
  ballast_library(master_service
    SOURCES grpc_shard_peers.cc heartbeat_service.cc master_service.cc
            direct_calls.cc master_service_maintenance.cc master_service_uploads.cc master_service_writes.cc
            master_service_events.cc master_service_history.cc
            master_service_updates.cc master_service_versions.cc migration_service.cc reserved_access.cc
    DEPS master_leader common_rpc)
  ballast_library(master_server
    SOURCES group_publisher.cc leader_metrics.cc options.cc published_masters.cc server.cc
    DEPS master_service common_raft common_raft_backup_service common_raft_grpc common_routing common_cli
         common_metrics_log common_store_rocks)
  ballast_binary(master SOURCES main.cc DEPS server_main grpc_lookups master_server ballast_allocator)
endif()
