# SPDX-License-Identifier: Apache-2.0
# The gRPC services Admin and Objects.
if(BALLAST_GRPC)
  ballast_library(gateway_rpc
    SOURCES blocking_service.cc metadata_rules.cc object_call.cc object_changes.cc object_reads.cc object_service.cc services.cc
            graceful_stop.cc
    DEPS admin_service common_cli minio_admin_api replication)
endif()
