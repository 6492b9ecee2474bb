# SPDX-License-Identifier: Apache-2.0
# Tests of MinIO's admin API.
ballast_test(minio_admin_test LABEL unit SOURCES encrypted_body_test.cc iam_archive_test.cc
  DEPS admin_logic)
ballast_test(minio_metrics_test LABEL unit SOURCES metrics_test.cc DEPS admin_logic)
