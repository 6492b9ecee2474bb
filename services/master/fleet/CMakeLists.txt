# Pure: what chunk servers say of themselves and hold; who lives, who may get replicas.
ballast_library(master_fleet
  SOURCES
    bundle_placement.cc
    copyset_placement.cc
    copysets.cc
    fleet.cc
    liveness.cc
    placement.cc
    read_order.cc
    replica_map.cc
    replica_map_lists.cc
    server_directory.cc
    protection_policy.cc
    stripe_placement.cc
    write_safety.cc
  DEPS master_metadata common_routing common_env)
