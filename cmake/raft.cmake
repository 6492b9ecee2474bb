# SPDX-License-Identifier: Apache-2.0
# The consensus core: cowsql C-Raft, at exactly this version. Defines `craft`, and for tests `craft_assert`, the
# same with its assertions. Other versions differ in memory ownership and in the defects that craft_shim.h lists,
# so an upgrade needs a review of the shim and a run of the simulations.
set(raft_version 0.22.1)
set(raft_sha256 7e45b6f24f3671c9bfd5b146814493f87cb2e560712bd469c1f5969a4b94291a)
set(raft_sha1 b0dbe987c4db8372cab97b3c424435789e72e28e)  # its name in Debian's permanent archive
set(raft_file raft_${raft_version}.orig.tar.gz)

include(${CMAKE_CURRENT_LIST_DIR}/source_archives.cmake)
set(BALLAST_RAFT_URLS "" CACHE STRING "Addresses of ${raft_file} to try instead of the usual ones")
option(BALLAST_SYSTEM_RAFT "Link the distribution's libraft if it has the right version" ON)

# The I/O-free part of the library, which is all that we call.
function(ballast_raft_library target source)
  set(files byte client configuration convert election entry err heap membership message progress raft random recv
      recv_append_entries recv_append_entries_result recv_install_snapshot recv_request_vote recv_request_vote_result
      recv_timeout_now replication restore state timeout tracing trail)
  list(TRANSFORM files REPLACE ".+" "${source}/src/\\0.c")
  add_library(${target} STATIC EXCLUDE_FROM_ALL ${files})
  set_target_properties(${target} PROPERTIES ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/raft)
  target_include_directories(${target} SYSTEM PUBLIC ${source}/include)
  target_compile_options(${target} PRIVATE -w -O2 ${ARGN})
endfunction()

if(BALLAST_SYSTEM_RAFT)
  pkg_check_modules(RAFT QUIET IMPORTED_TARGET GLOBAL raft=${raft_version})
endif()
if(TARGET PkgConfig::RAFT)
  add_library(craft ALIAS PkgConfig::RAFT)
  if(NOT BALLAST_TESTS)
    return()
  endif()
endif()

set(raft_urls ${BALLAST_RAFT_URLS})
if(NOT raft_urls)
  ballast_debian_urls(raft_urls r/raft/${raft_file} ${raft_sha1})
  list(APPEND raft_urls https://github.com/cowsql/raft/archive/refs/tags/v${raft_version}.tar.gz)
endif()
ballast_download(raft_problems ${BALLAST_DOWNLOADS}/${raft_file} ${raft_sha256} ${raft_urls})
if(raft_problems)
  string(CONCAT raft_problems "The source of C-Raft ${raft_version} is not available:${raft_problems}\n"
         "Save it as ${BALLAST_DOWNLOADS}/${raft_file}. Its SHA-256 is ${raft_sha256}.")
  if(NOT TARGET craft)
    message(FATAL_ERROR "${raft_problems}")
  endif()
  message(WARNING "${raft_problems} Until then, tests run without the library's assertions.")
  return()
endif()

set(raft_source ${CMAKE_BINARY_DIR}/raft/raft-${raft_version})
if(NOT EXISTS ${raft_source}/include/raft.h)
  file(ARCHIVE_EXTRACT INPUT ${BALLAST_DOWNLOADS}/${raft_file} DESTINATION ${CMAKE_BINARY_DIR}/raft)
endif()
set(enable_v0 no)
configure_file(${raft_source}/include/raft.h.in ${raft_source}/include/raft.h @ONLY)
ballast_raft_library(craft_assert ${raft_source} -UNDEBUG)
if(NOT TARGET craft)
  ballast_raft_library(craft ${raft_source} -DNDEBUG)
  install(FILES ${raft_source}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR}/licenses RENAME libraft COMPONENT runtime)
endif()
