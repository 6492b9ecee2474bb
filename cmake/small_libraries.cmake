# SPDX-License-Identifier: Apache-2.0
# Defines `ballast_argon2`, `ballast_cjose` and `ballast_highwayhash`.
pkg_check_modules(ARGON2 REQUIRED IMPORTED_TARGET GLOBAL libargon2)
add_library(ballast_argon2 ALIAS PkgConfig::ARGON2)
pkg_check_modules(CJOSE REQUIRED IMPORTED_TARGET GLOBAL cjose)
add_library(ballast_cjose ALIAS PkgConfig::CJOSE)
find_library(HIGHWAYHASH_LIBRARY highwayhash REQUIRED)
add_library(ballast_highwayhash INTERFACE)
target_link_libraries(ballast_highwayhash INTERFACE ${HIGHWAYHASH_LIBRARY})
