# SPDX-License-Identifier: Apache-2.0
# Ballast: a distributed object store that keeps itself level.
# This file only sets the project up and adds the folders in layer order; targets live in them.
cmake_minimum_required(VERSION 3.25)
project(ballast VERSION 0.1.0 LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_C_STANDARD 11)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

option(BALLAST_GRPC "Build what needs gRPC: adapters, binaries, integration tests" ON)
option(BALLAST_FUZZ "Build the fuzz targets (clang)" OFF)
set(BALLAST_SANITIZE "" CACHE STRING "Value for -fsanitize=, or empty")
set(BALLAST_RAFT_ROOT ${CMAKE_SOURCE_DIR}/build/deps/raft CACHE PATH
    "Unpacked libraft-dev 0.22.1 (./dev setup puts it there)")

include(cmake/dependencies.cmake)
include(cmake/targets.cmake)
include(cmake/protobuf.cmake)
include(cmake/precompiled.cmake)
include(cmake/moved_headers.cmake)
enable_testing()

add_subdirectory(protos)
add_subdirectory(common)
add_subdirectory(services)
add_subdirectory(client)
add_subdirectory(services/backup)
add_subdirectory(gateway)
add_subdirectory(node)
if(BALLAST_GRPC)
  add_subdirectory(packaging)
endif()
add_subdirectory(tests)
add_subdirectory(bench)
ballast_precompile()
