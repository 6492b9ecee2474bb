# SPDX-License-Identifier: Apache-2.0
# MinIO's admin API.

# Its encrypted bodies. No gRPC.
ballast_library(minio_encrypted_body SOURCES encrypted_body.cc DEPS common_base ballast_argon2 OpenSSL::Crypto)

# Its archive of identities. No gRPC.
ballast_library(minio_iam_archive SOURCES archive_export.cc archive_import.cc archive_zip.cc json_fields.cc
  DEPS admin_ldap_entries admin_messages PkgConfig::ZIP)

# The names and the bearer token of its metrics. Pure.
ballast_library(minio_metrics SOURCES metrics_names.cc metrics_token.cc DEPS common_metrics minio_iam_archive s3_http s3_request_log)
target_compile_options(minio_metrics PRIVATE -O1)

if(BALLAST_GRPC)
  ballast_library(minio_admin_api
    SOURCES admin_api.cc exchange.cc kms.cc policies.cc remote_targets.cc routes.cc service_accounts.cc store.cc users.cc
            metrics_api.cc metrics_sources.cc usage.cc
            config.cc idp_config.cc ldap.cc refusals.cc streams.cc
    DEPS admin_service common_metrics_exporter minio_metrics minio_encrypted_body minio_iam_archive)
  target_compile_options(minio_admin_api PRIVATE -O1)  # not on the path of any object
endif()
target_compile_options(minio_iam_archive PRIVATE -O1)
