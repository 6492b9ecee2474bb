ballast_library(common_base
  SOURCES
    byte_units.cc check.cc crc.cc ip_network.cc json_syntax.cc log.cc printable.cc reed_solomon.cc uuid.cc
  DEPS absl::status absl::statusor absl::strings absl::str_format absl::time absl::synchronization
       absl::flat_hash_map absl::btree absl::any_invocable absl::cleanup absl::inlined_vector)
target_link_libraries(common_base PRIVATE nlohmann_json::nlohmann_json PkgConfig::ISAL PkgConfig::UUID spdlog::spdlog)

if(TARGET PkgConfig::JEMALLOC)
  include(CheckLibraryExists)
  check_library_exists(PkgConfig::JEMALLOC __aligned_alloc "" BALLAST_JEMALLOC_RENAMES_ALIGNED_ALLOC)  # conda-forge's does
  if(BALLAST_JEMALLOC_RENAMES_ALIGNED_ALLOC)
    add_library(aligned_alloc OBJECT aligned_alloc.c)
    target_sources(ballast_allocator INTERFACE $<TARGET_OBJECTS:aligned_alloc>)
  endif()
endif()
