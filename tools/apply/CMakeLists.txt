# SPDX-License-Identifier: Apache-2.0
# Provisioning from a file.

# The file's format. No cluster and no gRPC.
ballast_library(apply_document
  SOURCES bucket_documents.cc bucket_entry.cc document.cc fields.cc integration_entries.cc yaml_tree.cc
  DEPS admin_messages common_cli s3_documents s3_event_rules PkgConfig::YAML)
target_compile_options(apply_document PRIVATE -O1)

if(BALLAST_GRPC)
  ballast_library(apply_provision SOURCES bucket_plan.cc integration_plan.cc local_buckets.cc provision.cc
    ALONE repeated_start.cc DEPS admin_methods apply_document)
  ballast_library(apply_cli SOURCES apply_verb.cc endpoint_buckets.cc DEPS apply_provision client_cli s3_import)
  foreach(library apply_provision apply_cli)
    target_compile_options(${library} PRIVATE -O1)
  endforeach()
endif()
