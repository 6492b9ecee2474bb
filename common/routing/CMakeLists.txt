ballast_library(common_routing
  SOURCES
    hash_ring.cc replica_digest.cc shard_router.cc
  DEPS common_types)
target_link_libraries(common_routing PRIVATE PkgConfig::XXHASH)
