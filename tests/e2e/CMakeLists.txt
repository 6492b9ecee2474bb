# Tests on the real programs, in Python's standard library; cluster_case.py has what they share.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
function(ballast_e2e_test name)
  ballast_add_test(${name}_e2e LABEL integration
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endfunction()

ballast_e2e_test(address)
ballast_e2e_test(client)
ballast_e2e_test(client_away)
ballast_e2e_test(client_output)
ballast_e2e_test(disk)
ballast_e2e_test(deletes)
ballast_e2e_test(faults)
if(TARGET gateway)
  ballast_e2e_test(gateway)
  ballast_e2e_test(gateway_hostile)
endif()
ballast_e2e_test(full_metadata)
ballast_e2e_test(groups)
ballast_e2e_test(group_status)
ballast_e2e_test(healing)
ballast_e2e_test(linearizable)
ballast_e2e_test(node_example)
ballast_e2e_test(partition)
ballast_e2e_test(pool)
ballast_e2e_test(program)
ballast_e2e_test(python_example)
ballast_e2e_test(scrub)
ballast_e2e_test(servers)
ballast_e2e_test(shards)
ballast_e2e_test(smoke)
ballast_e2e_test(standalone)
ballast_e2e_test(tour)

# A slice of ./dev chaos: the schedule is always the same, its healing takes what it takes.
ballast_add_test(chaos_e2e LABEL integration TIMEOUT 600
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_SOURCE_DIR}/tests/chaos/chaos.py 0.4
  --seed 7 --clients 2 --gap 2 --leave-surplus)
ballast_add_test(chaos_ballastd_e2e LABEL integration
  COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/disks/store_chaos.py 0.4 --seed 7 --disks 2)
set_property(TEST chaos_ballastd_e2e APPEND PROPERTY ENVIRONMENT
  PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/cmake/dev)

# The example client in Python against servers of the test's own or a cluster, and docker-compose.yml
# without an engine: in the interpreter that Debian's packages are for.
foreach(name python_ring python_routing python_vectors compose_file compose_replicated s3 s3_clients uploads writes)
  ballast_add_test(${name}_e2e LABEL integration
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endforeach()

# docs/reference/configuration.md is what the programs say.
ballast_add_test(configuration_doc LABEL integration
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_SOURCE_DIR}/cmake/dev/configuration_docs.py --check
          ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${CMAKE_SOURCE_DIR}/docs/reference/configuration.md)

# SUBJECT/NAME_test.py registers itself as SUBJECT_NAME_e2e. It runs in Debian's interpreter, and can import from
# this directory and from cmake/dev.
file(GLOB subject_tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */*_test.py)
foreach(path IN LISTS subject_tests)
  string(REGEX REPLACE "(.*)/(.*)_test\\.py" "\\1_\\2_e2e" name ${path})
  ballast_add_test(${name} LABEL integration
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${path})
  set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT
    PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/cmake/dev)
endforeach()
