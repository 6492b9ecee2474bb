# `ballast import`.

ballast_library(s3_import_logic SOURCES selection.cc DEPS s3_transfer_logic)

ballast_library(space_forecast SOURCES space_forecast.cc DEPS common_types)

ballast_library(live_plans SOURCES live/difference_plan.cc live/downtime.cc live/hidden_patterns.cc DEPS s3_transfer_logic)

# The reader of MinIO's disks.
ballast_library(minio_disks
  SOURCES minio/deployment.cc minio/directory.cc minio/identity_files.cc minio/key_removal.cc minio/key_walker.cc
          minio/disk_files.cc minio/packed.cc minio/quorum.cc minio/shards.cc minio/stored_key.cc minio/system_files.cc
          minio/server_config.cc minio/version_headers.cc minio/version_reader.cc minio/xl_meta.cc
          minio/byte_stream.cc minio/content.cc minio/dare.cc minio/data_keys.cc minio/s2.cc
  DEPS common_env common_security s3_documents s3_minio_config absl::inlined_vector ballast_highwayhash nlohmann_json::nlohmann_json PkgConfig::ISAL PkgConfig::XXHASH)
target_compile_definitions(minio_disks PUBLIC MSGPACK_NO_BOOST)

if(BALLAST_GRPC)
  # Copies from one store to another.
  ballast_library(s3_import_core
    SOURCES bucket_import.cc bucket_pass.cc key_import.cc
    DEPS s3_import_logic s3_transfer)
  # MinIO's disks as a source; identities and quotas.
  ballast_library(disk_conversion
    SOURCES disk_conversion.cc disk_config.cc disk_identities.cc disk_import.cc disk_store.cc disk_versions.cc identity_import.cc
            destination_space.cc disk_space.cc redundancy_check.cc removal_queue.cc master_key.cc minio_vault.cc skipped_data.cc store_import.cc stored_size.cc
            live/check.cc live/difference.cc live/headroom.cc live/hidden_keys.cc source_integrations.cc
    ALONE followed_identities.cc import_origin.cc
    DEPS live_plans admin_methods minio_disks minio_encrypted_body minio_iam_archive s3_import_core s3_local_store space_forecast vault_wrapping)
  ballast_library(s3_import
    ALONE import_verb.cc temporary_key.cc
    DEPS client_cli common_disk_arguments disk_conversion)
  # `ballast replicate restore`.
  ballast_library(copy_restore
    SOURCES restore/bucket_walk.cc restore/copy_source.cc restore/job.cc restore/key_steps.cc restore/key_writer.cc
            restore/new_store.cc restore/store_plan.cc
    DEPS replication)
  target_compile_options(copy_restore PRIVATE -O1)
endif()
