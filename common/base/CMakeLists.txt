ballast_library(common_base
  SOURCES check.cc byte_units.cc crc32.cc crc32c.cc log.cc printable.cc reed_solomon.cc uuid.cc
  DEPS absl::status absl::statusor absl::strings absl::str_format absl::time absl::synchronization
       absl::flat_hash_map absl::btree absl::any_invocable absl::cleanup absl::inlined_vector)
target_link_libraries(common_base PRIVATE PkgConfig::ISAL spdlog::spdlog)
