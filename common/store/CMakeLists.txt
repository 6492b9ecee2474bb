# The interface of an ordered store, and the files that it shares with the snapshots of a log.
ballast_library(common_store SOURCES table_directory.cc DEPS common_env)

ballast_library(common_store_rocks
  SOURCES
    empty_ranges.cc rocks_files.cc rocks_store.cc
  DEPS common_store PkgConfig::ROCKSDB PkgConfig::XXHASH)
