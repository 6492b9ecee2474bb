# SPDX-License-Identifier: Apache-2.0
# A project of its own that uses the installed client; see docs/start/install.md.
cmake_minimum_required(VERSION 4.4)
project(ballast_example LANGUAGES CXX)

find_package(Ballast 0.1 REQUIRED)
add_executable(round_trip main.cc)
target_link_libraries(round_trip PRIVATE Ballast::client)
