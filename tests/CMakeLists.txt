add_subdirectory(support)
add_subdirectory(unit)
add_subdirectory(sim)
add_subdirectory(fuzz)
add_subdirectory(cases)
if(BALLAST_GRPC)
  add_subdirectory(integration)
  add_subdirectory(e2e)
endif()

if(NOT BALLAST_SANITIZE)
  add_subdirectory(lint)
  add_subdirectory(watchdog)
  ballast_add_test(tidy_test LABEL unit
    COMMAND ${BALLAST_PYTHON} ${CMAKE_SOURCE_DIR}/tests/tidy/tidy_test.py)
  ballast_add_test(admin_schema LABEL unit
    COMMAND ${BALLAST_PYTHON} ${CMAKE_SOURCE_DIR}/scripts/admin_schema.py --check)
endif()

# What tests/e2e/install/release/emulated_unit_test.py runs of a build for another architecture.
if(CMAKE_CROSSCOMPILING)
  get_property(emulated GLOBAL PROPERTY BALLAST_EMULATED_TESTS)
  add_custom_target(emulated_tests)
  add_dependencies(emulated_tests ${emulated})
  file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/emulated_tests.txt CONTENT "$<JOIN:${emulated},\n>\n")
endif()

add_subdirectory(schedule)  # last
