# SPDX-License-Identifier: Apache-2.0
# For the presets with clang, before project(). By itself, clang finds only the C++ library of the distribution's GCC.
if(NOT DEFINED CACHE{CMAKE_CXX_FLAGS})
  execute_process(COMMAND bash -ec [[. scripts/lib.sh; gcc_directory "$1"]] bash "${CMAKE_SYSROOT}"
                  WORKING_DIRECTORY ${CMAKE_CURRENT_LIST_DIR}/.. OUTPUT_VARIABLE gcc_directory
                  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  set(CMAKE_CXX_FLAGS "--gcc-install-dir=${gcc_directory} $ENV{CXXFLAGS}" CACHE STRING "Flags of the C++ compiler")
endif()
