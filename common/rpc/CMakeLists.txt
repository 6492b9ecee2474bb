# Pure: when and where a failed call is tried again.
ballast_library(common_retry
  SOURCES
    retry_policy.cc
    peers/controller_route.cc peers/patience.cc
  DEPS common_types)

if(BALLAST_GRPC)
  ballast_library(common_rpc
    SOURCES
      channel_pool.cc grpc_process.cc status_bridge.cc unary_call.cc
      bulk/buffer_pool.cc bulk/bulk_channel.cc bulk/bulk_dialer.cc bulk/bulk_frame.cc bulk/bulk_listener.cc
      bulk/raw_block_codec.cc
      peers/address_lookups.cc peers/dialing.cc peers/health_check.cc peers/peer_watch.cc peers/shardctl_client.cc
      peers/shardctl_watcher.cc
      server/direct_call.cc server/grpc_server.cc server/own_address.cc server/port_listener.cc
      trust/call_gate.cc trust/process_security.cc trust/rpc_roles.cc trust/trust_agent.cc
    DEPS common_env common_retry common_security common_types ballast_grpc gRPC::grpc++)
  target_link_libraries(common_rpc PRIVATE gRPC::grpc gRPC::grpc++_reflection)
  target_compile_definitions(common_rpc PRIVATE BALLAST_GRPC_MINOR=${gRPC_VERSION_MINOR}
    BALLAST_VERSION="${PROJECT_VERSION}")
  if(gRPC_VERSION_MINOR GREATER_EQUAL 65)
    target_link_libraries(common_rpc PRIVATE absl::log_globals absl::log_internal_globals absl::log_sink_registry)
  endif()

  # Replaces getaddrinfo and gRPC's CPU count, so it is for the servers' programs, and not for a library that others link.
  add_library(grpc_lookups OBJECT)
  ballast_sources(grpc_lookups SOURCES grpc_cpus.cc peers/grpc_lookups.cc)
  target_link_libraries(grpc_lookups PUBLIC ballast_flags common_rpc ${CMAKE_DL_LIBS})
endif()
