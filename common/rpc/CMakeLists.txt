# Pure: when and where a failed call is tried again.
ballast_library(common_retry SOURCES controller_route.cc known_controllers.cc patience.cc peer_silence.cc
  retry_policy.cc
  DEPS common_types)

if(BALLAST_GRPC)
  ballast_library(common_rpc
    SOURCES buffer_pool.cc bulk_channel.cc channel_pool.cc direct_call.cc grpc_log.cc grpc_process.cc grpc_server.cc
            call_gate.cc connection_table.cc dialing.cc shared_channel.cc port_listener.cc process_security.cc rpc_roles.cc
            health_check.cc own_address.cc peer_watch.cc raw_block_codec.cc shardctl_client.cc shardctl_watcher.cc status_bridge.cc
            trust_agent.cc unary_call.cc address_lookups.cc bulk_dialer.cc bulk_frame.cc bulk_listener.cc slow_server.cc
    DEPS common_env common_retry common_security common_types ballast_grpc gRPC::grpc++)
  target_link_libraries(common_rpc PRIVATE gRPC::grpc gRPC::grpc++_reflection)
  target_compile_definitions(common_rpc PRIVATE BALLAST_GRPC_MINOR=${gRPC_VERSION_MINOR}
    BALLAST_VERSION="${PROJECT_VERSION}")
  if(gRPC_VERSION_MINOR GREATER_EQUAL 65)
    target_link_libraries(common_rpc PRIVATE absl::log_globals absl::log_internal_globals absl::log_sink_registry)
  endif()

  # Replaces getaddrinfo and gRPC's CPU count, so it is for the servers' programs, and not for a library that others link.
  add_library(grpc_lookups OBJECT)
  ballast_sources(grpc_lookups SOURCES grpc_cpus.cc grpc_lookups.cc)
  target_link_libraries(grpc_lookups PUBLIC ballast_flags common_rpc ${CMAKE_DL_LIBS})
endif()
