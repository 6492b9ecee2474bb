# Shared by tests only: the simulated twins of the seams, and matchers.
ballast_library(test_support
  SOURCES hex_example.cc local_log.cc memory_store.cc set_machine.cc sim_scheduler.cc
  ALONE mem_file_system.cc
  DEPS common_env common_types common_raft_interface common_store GTest::gmock)

# Whether what clients saw is linearizable: for C++ tests as a library, for others as a program.
ballast_library(linearizability
  SOURCES
    linearizability/configurations.cc linearizability/generated_history.cc
    linearizability/history_file.cc linearizability/key_search.cc
    linearizability/linearizability.cc linearizability/operation.cc
    linearizability/record_steps.cc linearizability/register_steps.cc
  DEPS common_base)
if(BALLAST_GRPC OR NOT BALLAST_SANITIZE)
  ballast_binary(check_history
    SOURCES check_history.cc
    DEPS linearizability common_cli)
  set_target_properties(check_history PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  if(BALLAST_GRPC)
    ballast_binary(record_history
      SOURCES record_history.cc
      DEPS client common_cli)
    set_target_properties(record_history PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  endif()
endif()

if(BALLAST_SANITIZE AND BALLAST_GRPC)
  add_library(sanitizer_options OBJECT sanitizer_options.c)
  target_compile_definitions(sanitizer_options PRIVATE BALLAST_REPORTS="${CMAKE_BINARY_DIR}/reports")
  foreach(program ballast ballastd chunkserver gateway master s3gateway shardctl)
    target_link_libraries(${program} PRIVATE sanitizer_options)
  endforeach()
endif()
