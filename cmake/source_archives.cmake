# SPDX-License-Identifier: Apache-2.0
# Downloads of source archives with a known checksum.
include_guard()

set(BALLAST_DOWNLOADS ${CMAKE_BINARY_DIR}/downloads CACHE PATH
    "Where source archives are kept; put them there to build without a network")

# The machine's Debian mirror if it has one, and the archive from which Debian never deletes, where SHA1 names the file.
function(ballast_debian_urls out pool_path sha1)
  execute_process(COMMAND apt-get indextargets --no-release-info --format "$(REPO_URI)" "Component: main"
                  OUTPUT_VARIABLE mirrors ERROR_QUIET)
  string(REPLACE "\n" ";" urls "${mirrors}")
  list(FILTER urls INCLUDE REGEX "^https?:.*/debian/$")
  list(REMOVE_DUPLICATES urls)
  list(TRANSFORM urls APPEND pool/main/${pool_path})
  set(${out} ${urls} https://snapshot.debian.org/file/${sha1} PARENT_SCOPE)
endfunction()

# ballast_download(OUT ARCHIVE SHA256 URL...): sets OUT to what went wrong, or to nothing if ARCHIVE is there with the
# right checksum.
function(ballast_download out archive sha256)
  set(problems "")
  if(EXISTS ${archive})
    file(SHA256 ${archive} found)
    if(NOT found STREQUAL sha256)
      set(problems "\n  ${archive}: wrong checksum")
    endif()
    set(${out} "${problems}" PARENT_SCOPE)
    return()
  endif()
  string(RANDOM suffix)
  set(partial ${archive}.${suffix})
  foreach(url IN LISTS ARGN)
    file(DOWNLOAD ${url} ${partial} STATUS status INACTIVITY_TIMEOUT 30 TLS_VERIFY ON)
    list(POP_FRONT status code problem)
    if(code EQUAL 0)
      file(SHA256 ${partial} found)
      if(found STREQUAL sha256)
        file(RENAME ${partial} ${archive})
        set(${out} "" PARENT_SCOPE)
        return()
      endif()
      set(problem "wrong checksum")
    endif()
    file(REMOVE ${partial})
    string(APPEND problems "\n  ${url}: ${problem}")
  endforeach()
  set(${out} "${problems}" PARENT_SCOPE)
endfunction()
