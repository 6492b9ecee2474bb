# SPDX-License-Identifier: Apache-2.0
# Every external library, and why it is needed. scripts/packages/ names their packages for Debian and conda-forge.

find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)

find_package(absl REQUIRED)           # status, strings, time, containers, mutex
if(absl_VERSION VERSION_GREATER_EQUAL 20230125)
  # Where absl::string_view is a class of its own, as in Debian 13, argument-dependent lookup finds Abseil's
  # ComputeCrc32c beside ours. We never call that one, so it is declared under another name.
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/absl/crc/crc32c.h CONTENT
       "#define ComputeCrc32c UnusedComputeCrc32c\n#include_next <absl/crc/crc32c.h>\n#undef ComputeCrc32c\n")
endif()
find_package(Protobuf CONFIG QUIET)   # wire and durable messages; from version 22, only its own file knows what it needs
if(NOT Protobuf_FOUND)
  find_package(Protobuf MODULE REQUIRED)
endif()
find_package(spdlog REQUIRED)         # log lines (common/base/log.cc only)
find_package(Boost CONFIG REQUIRED)   # HTTP heads, sockets and byte order (s3 only), headers alone
find_package(nlohmann_json REQUIRED)  # JSON
find_package(pugixml REQUIRED)        # the documents of S3
find_package(OpenSSL REQUIRED)        # TLS, hashes and signatures there
find_package(ZLIB REQUIRED)           # large system records (catalog/records only)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)      # CRC32C and Reed-Solomon (common/base only)
pkg_check_modules(MOUNT REQUIRED IMPORTED_TARGET mount)       # mountinfo and fstab (common/mirror only)
pkg_check_modules(ROCKSDB REQUIRED IMPORTED_TARGET rocksdb)   # objects on disk (common/store only)
pkg_check_modules(UUID REQUIRED IMPORTED_TARGET uuid)         # ids of clusters and servers (common/base only)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)  # stable hashes (common/routing), checksums of S3
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)      # compressed chunks (common/types only)
pkg_check_modules(PROMETHEUS REQUIRED IMPORTED_TARGET prometheus-cpp-pull)  # metrics

find_package(msgpack-cxx CONFIG REQUIRED NAMES msgpack-cxx msgpack msgpackc-cxx)  # MinIO's xl.meta, headers alone
pkg_check_modules(ZIP REQUIRED IMPORTED_TARGET libzip)        # MinIO's archive of identities
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-cpp)     # provisioning files (importer/apply only)
find_library(SYSTEMD_LIBRARY libsystemd.so.0 REQUIRED)        # sd_notify; conda-forge has only this file

# scripts/toolchain.sh sets the variable for conda-forge.
option(BALLAST_BUILD_SMALL_LIBRARIES "Build Argon2, cjose, HighwayHash and rabbitmq-c" $ENV{BUILD_SMALL_LIBRARIES})
if(BALLAST_BUILD_SMALL_LIBRARIES)
  include(${CMAKE_CURRENT_LIST_DIR}/small_libraries.cmake)
else()
  pkg_check_modules(ARGON2 REQUIRED IMPORTED_TARGET GLOBAL libargon2)      # MinIO's admin messages
  pkg_check_modules(CJOSE REQUIRED IMPORTED_TARGET GLOBAL cjose)           # OpenID tokens
  pkg_check_modules(RABBITMQ REQUIRED IMPORTED_TARGET GLOBAL librabbitmq)  # AMQP
  find_library(HIGHWAYHASH_LIBRARY highwayhash REQUIRED)                   # MinIO's disks
  add_library(ballast_argon2 ALIAS PkgConfig::ARGON2)
  add_library(ballast_cjose ALIAS PkgConfig::CJOSE)
  add_library(ballast_rabbitmq ALIAS PkgConfig::RABBITMQ)
  add_library(ballast_highwayhash INTERFACE)
  target_link_libraries(ballast_highwayhash INTERFACE ${HIGHWAYHASH_LIBRARY})
endif()

# AES-GCM with VAES (common/security/vector_gcm.cc only). It exists only for x86-64, and conda-forge's OpenSSL is as fast.
# It is linked statically, so that both architectures have the same dependencies.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64" AND NOT BALLAST_BUILD_SMALL_LIBRARIES)
  find_library(IPSEC_MB_LIBRARY libIPSec_MB.a)
  find_file(IPSEC_MB_LICENSE share/doc/libipsec-mb-dev/copyright PATHS /usr)
  if(IPSEC_MB_LIBRARY AND IPSEC_MB_LICENSE)
    install(FILES ${IPSEC_MB_LICENSE} DESTINATION ${CMAKE_INSTALL_DOCDIR}/licenses RENAME intel-ipsec-mb COMPONENT runtime)
  endif()
endif()

# The allocator of master and ballastd. A master mixes many small allocations with some large ones, for which
# glibc's allocator is slow. AddressSanitizer brings its own.
add_library(ballast_allocator INTERFACE)
if(NOT BALLAST_SANITIZE)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  target_link_libraries(ballast_allocator INTERFACE PkgConfig::JEMALLOC)
endif()

if(BALLAST_GRPC)
  find_package(gRPC CONFIG REQUIRED)  # transport of every conversation
  pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)  # the HTTP client of `ballast import` and of webhooks
  pkg_check_modules(LDAP REQUIRED IMPORTED_TARGET ldap lber)   # directories (s3/integrations/ldap only)
  include(${CMAKE_CURRENT_LIST_DIR}/rdkafka.cmake)  # Kafka (s3/integrations/brokers only)
endif()

if(BALLAST_TESTS)
  find_package(GTest REQUIRED)
endif()

# For man pages and tests. The system's interpreter comes first, because it has the distribution's modules.
find_program(BALLAST_PYTHON python3 HINTS ${CMAKE_PREFIX_PATH} /usr PATH_SUFFIXES bin REQUIRED NO_CMAKE_FIND_ROOT_PATH)

include(${CMAKE_CURRENT_LIST_DIR}/raft.cmake)
