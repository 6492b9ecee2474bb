# Pure: what chunk servers say of themselves and hold; who lives, who may get replicas.
ballast_library(master_fleet
  SOURCES
    copysets.cc fleet.cc liveness.cc placement.cc replica_map.cc
    write_safety.cc
  DEPS master_metadata common_routing common_env)
