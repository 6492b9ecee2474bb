ballast_library(common_cli
  SOURCES
    command_line.cc descriptors.cc disk_arguments.cc flag_set.cc
    stop_signal.cc text_file.cc verb.cc
  DEPS common_base)
target_compile_definitions(common_cli PRIVATE BALLAST_VERSION="${PROJECT_VERSION}")

add_library(standard_descriptors OBJECT standard_descriptors.cc)  # ballast_binary adds it
target_link_libraries(standard_descriptors PRIVATE ballast_flags absl::strings)
