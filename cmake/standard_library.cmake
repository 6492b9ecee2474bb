# SPDX-License-Identifier: Apache-2.0
# The C++ library is that of GCC 16 or later, also with clang. Where it is not the distribution's, the programs take a
# copy with them, in lib/ballast beside their directory. The distribution's libraries then use that copy too.

include(CheckSourceCompiles)
check_source_compiles(CXX "#include <version>\nstatic_assert(_GLIBCXX_RELEASE >= 16);\nint main() {}" BALLAST_HAS_GCC_16)
if(NOT BALLAST_HAS_GCC_16)
  unset(BALLAST_HAS_GCC_16 CACHE)
  message(FATAL_ERROR "Ballast needs GCC 16 or later, or clang 22 with the C++ library of such a GCC. "
                      "'./dev build' finds or installs them.")
endif()

find_file(BALLAST_STANDARD_LIBRARY libstdc++.so.6 PATHS ${CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES}
          NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH REQUIRED)
file(REAL_PATH ${BALLAST_STANDARD_LIBRARY} library)
if(NOT library MATCHES "^(/usr)?/lib")
  set(copy ${CMAKE_BINARY_DIR}/lib/ballast/libstdc++.so.6)
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/lib/ballast)
  execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${copy}.new ${library} COMMAND_ERROR_IS_FATAL ANY)
  file(RPATH_REMOVE FILE ${copy}.new)  # it would lead outside the installation
  file(RENAME ${copy}.new ${copy})  # running programs keep the previous file
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${library})
  install(FILES ${copy} DESTINATION lib/ballast COMPONENT runtime)
  add_link_options("LINKER:-rpath,$ORIGIN/../lib/ballast")
endif()
