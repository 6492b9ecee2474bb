# SPDX-License-Identifier: Apache-2.0
# The names of all releases (docs/internals/testing.md#released-names). The C++ check has no code to run.
get_property(libraries GLOBAL PROPERTY BALLAST_TARGETS)
add_library(released_names OBJECT released_names.cc)
foreach(library IN LISTS libraries)
  get_target_property(type ${library} TYPE)
  if(type STREQUAL "STATIC_LIBRARY")
    target_link_libraries(released_names PRIVATE ${library})
  endif()
endforeach()
target_compile_options(released_names PRIVATE -O0 -w)

ballast_add_test(released_names_test LABEL unit
  COMMAND ${BALLAST_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/released_names_test.py)
