# Libraries and binary of the gateway.

# --- JSON messages -------------------------------------------------------------------------------

# Bytes to requests, results to bytes: pure.
ballast_library(gateway_json_core
  SOURCES json/json_scanner.cc json/json_value.cc json/message_reader.cc json/request.cc
  ALONE json/reply.cc
  DEPS common_types absl::flat_hash_set absl::span)

# The gateway without its clusters: order, time, words.
ballast_library(gateway_front
  SOURCES backend_starter.cc gateway.cc json/bad_input_log.cc json/dispatcher.cc json/message_queue.cc
          json/standard_streams.cc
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

# --- HTTP as S3 clients speak it: no cluster, no gRPC ---------------------------------------------

ballast_library(s3_http
  SOURCES s3/http/authenticator.cc s3/http/aws_chunks.cc s3/http/body_reader.cc s3/http/checksum.cc
          s3/http/chunked_reader.cc s3/http/client_stream.cc s3/http/connection.cc
          s3/http/connection_table.cc s3/http/crc64.cc s3/http/digest.cc s3/http/form_upload.cc
          s3/http/message_body.cc s3/http/payload.cc s3/http/post_policy.cc s3/http/request_head.cc
          s3/http/response.cc s3/http/s3_error.cc s3/http/server.cc s3/http/signature_v2.cc
          s3/http/signature_v4.cc s3/http/target.cc s3/http/tls_context.cc s3/http/transport.cc
          s3/http/uri_coding.cc
  DEPS common_base common_env Boost::headers OpenSSL::SSL)

# The XML of S3, and the rules that are written in it: pure.
ballast_library(s3_documents SOURCES s3/cors.cc s3/lifecycle_rules.cc s3/xml.cc DEPS s3_http pugixml::pugixml)

if(BALLAST_GRPC)
  # The operations of S3 on a cluster.
  ballast_library(s3_endpoint
    SOURCES s3/bucket_calls.cc s3/buckets.cc s3/call.cc s3/endpoint.cc s3/errors.cc s3/lifecycle.cc s3/object_calls.cc
            s3/health.cc s3/object_facts.cc s3/rights.cc s3/streams.cc s3/upload_calls.cc
    DEPS s3_documents client)
  ballast_library(gateway_backends
    SOURCES embedded/chunk_adopter.cc embedded/embedded_backend.cc embedded/embedded_cluster.cc
            embedded/embedded_moves.cc embedded/group_controller.cc embedded/command_runner.cc
            remote/client_backend.cc remote/heartbeat_relay.cc remote/server_pool.cc
            remote/value_store.cc
    ALONE embedded/config_group.cc remote/remote_backend.cc
    DEPS gateway_backend_core gateway_scratch client chunkserver_hosting master_server
         shardctl_server)

  # What the programs with an S3 endpoint have in common.
  ballast_library(s3_endpoint_flags SOURCES s3/endpoint_flags.cc DEPS s3_endpoint common_cli)
  ballast_binary(s3gateway SOURCES s3/main.cc DEPS s3_endpoint_flags client)

  ballast_binary(gateway SOURCES main.cc DEPS gateway_front gateway_options gateway_backends)
endif()
