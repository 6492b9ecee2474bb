# SPDX-License-Identifier: Apache-2.0
add_subdirectory(ballast)
add_subdirectory(ballastd)
if(BALLAST_GRPC)
  ballast_binary(s3gateway SOURCES s3gateway/main.cc DEPS admin grpc_lookups vector_gcm)
endif()
