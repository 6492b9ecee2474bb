# The documented message cases and our own, through the gateway as a program.
if(TARGET gateway)
  ballast_add_test(gateway_cases LABEL integration
    COMMAND ${BALLAST_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/check_patiently.py $<TARGET_FILE:gateway>)
endif()
