# SPDX-License-Identifier: Apache-2.0
# Generates a forwarding header for each released include path that has moved.

set(moved_headers_list ${CMAKE_CURRENT_LIST_DIR}/moved_headers.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${moved_headers_list})
file(STRINGS ${moved_headers_list} moved_headers REGEX "^[a-z]")
foreach(line IN LISTS moved_headers)
  separate_arguments(paths UNIX_COMMAND ${line})
  list(POP_FRONT paths old_path)
  set(text "#pragma once\n")
  foreach(new_path IN LISTS paths)
    if(NOT EXISTS ${CMAKE_SOURCE_DIR}/${new_path})
      message(FATAL_ERROR "${moved_headers_list}: ${new_path} does not exist")
    endif()
    string(APPEND text "#include \"${new_path}\"\n")
  endforeach()
  file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/gen/${old_path} CONTENT "${text}")
endforeach()
target_include_directories(ballast_flags SYSTEM INTERFACE ${CMAKE_BINARY_DIR}/gen)
