# SPDX-License-Identifier: Apache-2.0
# Runs at installation. Installs the C++ library's public headers, and those that they include.

# The paths of the headers are relative to `source` or `generated`.
function(ballast_install_headers source generated destination)
  file(GLOB wanted RELATIVE ${source} ${source}/client/public/*.h ${source}/client/pool/*.h)
  # The manual, its example or a comment in client/public names these.
  list(APPEND wanted client/client.h client/admin/redundancy.h client/master/metadata_client.h client/object/versions.h
    common/base/status_macros.h common/types/error.h common/types/metadata_checksum.h)
  set(installed "")
  while(wanted)
    list(POP_FRONT wanted header)
    list(APPEND installed ${header})
    set(path ${source}/${header})
    if(header MATCHES "\\.pb\\.h$")
      set(path ${generated}/${header})
    endif()
    cmake_path(GET header PARENT_PATH directory)
    file(INSTALL ${path} DESTINATION ${destination}/${directory})
    file(STRINGS ${path} includes REGEX "^#include \"")
    list(FILTER includes EXCLUDE REGEX "\"(absl|google|grpc|grpcpp)/")
    list(TRANSFORM includes REPLACE "^#include \"([^\"]+)\".*" "\\1")
    list(APPEND wanted ${includes})
    list(REMOVE_DUPLICATES wanted)
    list(REMOVE_ITEM wanted ${installed})
  endwhile()
  set(CMAKE_INSTALL_MANIFEST_FILES ${CMAKE_INSTALL_MANIFEST_FILES} PARENT_SCOPE)
endfunction()
