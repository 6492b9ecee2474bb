# The JSON program and its libraries.

# --- JSON messages -------------------------------------------------------------------------------

# Bytes to requests, results to bytes: pure.
ballast_library(gateway_json_core
  SOURCES protocol/json_scanner.cc protocol/json_value.cc protocol/message_reader.cc protocol/request.cc
  ALONE protocol/reply.cc
  DEPS common_types absl::flat_hash_set absl::span)

# The gateway without its clusters: order, time, words.
ballast_library(gateway_front
  SOURCES backend_starter.cc gateway.cc protocol/bad_input_log.cc protocol/dispatcher.cc protocol/message_queue.cc
          protocol/standard_streams.cc
  DEPS gateway_json_core common_env common_types)

ballast_library(gateway_options SOURCES options.cc DEPS common_cli common_types)

# --- the clusters behind cluster_backend.h -------------------------------------------------------

# What the backends remember and decide, pure.
ballast_library(gateway_backend_core
  SOURCES embedded/adopted_chunks.cc embedded/config_history.cc embedded/reported_usage.cc
          embedded/shard_owners.cc remote/cluster_views.cc remote/replica_lists.cc remote/server_id.cc
  DEPS common_types common_routing)

ballast_library(gateway_scratch
  SOURCES embedded/scratch_folder.cc embedded/unsynced_file_system.cc
  DEPS common_env common_types)

if(BALLAST_GRPC)
  ballast_library(gateway_backends
    SOURCES embedded/chunk_adopter.cc embedded/embedded_backend.cc embedded/embedded_cluster.cc
            embedded/embedded_moves.cc embedded/group_controller.cc embedded/command_runner.cc
            remote/client_backend.cc remote/heartbeat_relay.cc remote/server_pool.cc
            remote/value_store.cc
    ALONE embedded/config_group.cc remote/remote_backend.cc
    DEPS gateway_backend_core gateway_scratch client chunkserver_hosting master_server
         shardctl_server)

  ballast_binary(gateway SOURCES main.cc DEPS common_metrics_exporter gateway_front gateway_options gateway_backends)
endif()
