# Tests on the real programs. SUBJECT/NAME_test.py registers itself as SUBJECT_NAME_e2e.
file(GLOB tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */*_test.py)
list(REMOVE_ITEM tests containers/compose_test.py)  # needs a container engine; a stage of ./dev test --full
foreach(path IN LISTS tests)
  string(REGEX REPLACE "_test\\.py$" _e2e name ${path})
  string(REPLACE / _ name ${name})
  ballast_add_test(${name} LABEL integration COMMAND ${BALLAST_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${path})
endforeach()

# A slice of ./dev chaos: the schedule is always the same, its healing takes what it takes.
ballast_add_test(chaos_e2e LABEL integration TIMEOUT 600
  COMMAND ${BALLAST_PYTHON} ${CMAKE_SOURCE_DIR}/tests/chaos/chaos.py 0.25
  --seed 7 --clients 2 --gap 2 --leave-surplus)
ballast_add_test(chaos_ballastd_e2e LABEL integration
  COMMAND ${BALLAST_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/disks/store_chaos.py 0.4 --seed 7 --disks 2 --pause 0.1)
ballast_add_test(chaos_claims_e2e LABEL integration TIMEOUT 900
  COMMAND ${BALLAST_PYTHON} ${CMAKE_SOURCE_DIR}/tests/chaos/claims.py --short --seed 7 --jobs 3)

ballast_add_test(console_browser_e2e LABEL integration TIMEOUT 1800
  COMMAND bash -ec "cd \"$0\" && . scripts/lib.sh && . scripts/console.sh && test_console" ${CMAKE_SOURCE_DIR})

# What the tests of this directory run.
add_custom_target(e2e_programs)
add_dependencies(e2e_programs installable check_history record_history)
if(NOT BALLAST_SANITIZE)
  add_dependencies(e2e_programs watchdog_sample)
endif()

ballast_add_test(released_names_e2e LABEL integration
  COMMAND ${BALLAST_PYTHON} ${CMAKE_SOURCE_DIR}/tests/interfaces/names_test.py)
