# SPDX-License-Identifier: Apache-2.0
# What fills a store: imports, MinIO's disks, restores, backups and provisioning files.

ballast_library(importer_logic
  SOURCES
    apply/bucket_documents.cc apply/classes.cc apply/document.cc apply/export.cc apply/fields.cc apply/sections.cc
    backup/added_disks.cc backup/disk_survey.cc backup/install.cc backup/restore.cc backup/restore_keys.cc
    minio/difference_plan.cc minio/downtime.cc
    minio/disks/content.cc minio/disks/data_keys.cc minio/disks/deployment.cc
    minio/disks/disk_files.cc minio/disks/key_walker.cc minio/disks/stored_key.cc
    s3/hidden_patterns.cc s3/selection.cc s3/space_forecast.cc
  DEPS admin_logic ballast_highwayhash chunkserver_store common_mirror common_raft_backup master_leader shardctl_core
       nlohmann_json::nlohmann_json PkgConfig::ISAL PkgConfig::YAML)
target_compile_definitions(importer_logic PUBLIC MSGPACK_NO_BOOST)

if(BALLAST_GRPC)
  ballast_library(importer
    SOURCES
      apply/bucket_plan.cc apply/provision.cc
      minio/disk_config.cc minio/disk_conversion.cc minio/disk_import.cc minio/disk_space.cc minio/disk_store.cc
      minio/live_check.cc
      restore/bucket_walk.cc restore/job.cc
      s3/destination_space.cc s3/hidden_keys.cc s3/identity_import.cc s3/key_import.cc s3/store_import.cc
    DEPS importer_logic admin)
endif()
