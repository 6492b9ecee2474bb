# SPDX-License-Identifier: Apache-2.0
# Tests of the reader of MinIO's disks.
ballast_test(minio_disks_test LABEL unit
  SOURCES content_test.cc files_test.cc live_test.cc quorum_test.cc reader_test.cc server_config_test.cc space_forecast_test.cc
  DEPS importer_logic)
