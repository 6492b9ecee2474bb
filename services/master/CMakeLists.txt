# Rooms of the master, lowest first, then its services and its program.
add_subdirectory(metadata)
add_subdirectory(fleet)
add_subdirectory(maintenance)
add_subdirectory(migrations)
add_subdirectory(leader)

if(BALLAST_GRPC)
  ballast_library(master_server
    SOURCES
      group_publisher.cc leader_metrics.cc server.cc
      rpc/peer_services.cc rpc/master_service.cc
      rpc/master_service_maintenance.cc rpc/master_service_versions.cc
      rpc/reserved_access.cc
    DEPS master_leader common_rpc common_raft common_raft_backup_service common_raft_grpc common_routing
         common_cli common_metrics_log common_store_rocks)
  ballast_binary(master SOURCES main.cc DEPS server_main grpc_lookups master_server ballast_allocator)
endif()
