# SPDX-License-Identifier: Apache-2.0
add_subdirectory(ballast)
add_subdirectory(backup)
add_subdirectory(import)
add_subdirectory(apply)
add_subdirectory(keys)
