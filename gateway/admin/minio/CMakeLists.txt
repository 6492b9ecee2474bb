# SPDX-License-Identifier: Apache-2.0
# MinIO's admin API.

# Its encrypted bodies. No gRPC.
ballast_library(minio_encrypted_body SOURCES encrypted_body.cc DEPS common_base ballast_argon2 OpenSSL::Crypto)

# Its archive of identities. No gRPC.
ballast_library(minio_iam_archive SOURCES archive_export.cc archive_import.cc archive_zip.cc json_fields.cc
  DEPS admin_messages PkgConfig::ZIP)
