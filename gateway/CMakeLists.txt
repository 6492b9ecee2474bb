# SPDX-License-Identifier: Apache-2.0
# The JSON program.

ballast_library(gateway_logic
  SOURCES
    gateway.cc options.cc
    embedded/adopted_chunks.cc embedded/config_history.cc embedded/scratch_folder.cc
    protocol/dispatcher.cc protocol/json_scanner.cc protocol/json_value.cc protocol/message_reader.cc
    remote/cluster_views.cc
  ALONE
    protocol/request.cc protocol/standard_streams.cc
  DEPS common_cli common_env common_routing common_types absl::flat_hash_set absl::span)

if(BALLAST_GRPC)
  ballast_library(gateway_backends
    SOURCES
      embedded/chunk_adopter.cc embedded/command_runner.cc embedded/config_group.cc
      remote/client_backend.cc remote/heartbeat_relay.cc remote/remote_backend.cc
    ALONE
      embedded/embedded_backend.cc
    DEPS gateway_logic chunkserver_server client master_server shardctl_server)
  ballast_binary(gateway SOURCES main.cc DEPS common_metrics_exporter gateway_backends)
endif()
