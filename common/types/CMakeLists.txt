ballast_library(common_types
  SOURCES blocks.cc buckets.cc command_schema.cc compressed_chunk.cc error.cc shard_config.cc key.cc metadata_disks.cc rpc_method.cc server_place.cc
          bundle.cc decode_sets.cc erasure_profile.cc migrations.cc profile_choice.cc stripe.cc
  DEPS common_base ballast_protos absl::status absl::statusor absl::cord)
target_link_libraries(common_types PRIVATE common_env PkgConfig::ZSTD)
ballast_library(common_replica_origin SOURCES replica_origin.cc DEPS common_types)
