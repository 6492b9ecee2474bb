ballast_binary(watchdog_sample SOURCES sample_cases.cc DEPS GTest::gtest_main)
target_compile_options(watchdog_sample PRIVATE -O0)
set_target_properties(watchdog_sample PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
ballast_add_test(watchdog_test LABEL integration
  COMMAND ${BALLAST_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/watchdog_test.py)
