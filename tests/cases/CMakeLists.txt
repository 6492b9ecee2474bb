# The documented message cases and our own, through the gateway as a program.
if(TARGET gateway)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  ballast_add_test(gateway_cases LABEL integration
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/check $<TARGET_FILE:gateway>)
endif()
