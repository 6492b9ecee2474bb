ballast_library(common_types
  SOURCES
    command_schema.cc error.cc migrations.cc rpc_method.cc
    chunks/blocks.cc chunks/compressed_chunk.cc
    chunks/profile_choice.cc chunks/stripe.cc
    cluster/class_map.cc cluster/nodes.cc cluster/shard_config.cc
    objects/forks.cc objects/key.cc objects/replica_origin.cc
  DEPS common_base ballast_protos absl::status absl::statusor absl::cord)
target_link_libraries(common_types PRIVATE common_env PkgConfig::ZSTD)
