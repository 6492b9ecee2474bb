# SPDX-License-Identifier: Apache-2.0
# Builds `ballast_argon2`, `ballast_cjose`, `ballast_highwayhash` and `ballast_rabbitmq` from Debian's source archives,
# for conda-forge's toolchain, which has none of them.
include(${CMAKE_CURRENT_LIST_DIR}/source_archives.cmake)

ballast_archive_library(argon2 FILE argon2_0~20190702+dfsg.orig.tar.xz DIRECTORY phc-winner-argon2-20190702
  SHA1 69c41ff63d0ee00bc5acbd9b495376260c50d24f
  SHA256 815f1017b5b0033204778c2e32443257274bc5d9dd16d355c4f7db8189e23dcc
  SOURCES src/argon2.c src/blake2/blake2b.c src/core.c src/encoding.c src/ref.c src/thread.c)
target_include_directories(ballast_argon2 SYSTEM PUBLIC ${argon2_source}/include)
target_link_libraries(ballast_argon2 PUBLIC Threads::Threads)

pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET GLOBAL jansson)
# Without jwe.c: only signatures are verified.
ballast_archive_library(cjose FILE cjose_0.6.2.3.orig.tar.gz DIRECTORY cjose-0.6.2.3
  SHA1 0519b41ed388c94b1d926c53624e6ec62a98fcd2
  SHA256 604f9022e8c656a8cccf3872f22a1969859ecd4cd10b4f61d9979c174824958b
  SOURCES src/base64.c src/error.c src/header.c src/jwk.c src/jws.c src/util.c)
set(PACKAGE_VERSION 0.6.2.3)
configure_file(${cjose_source}/include/cjose/version.h.in ${cjose_source}/include/cjose/version.h @ONLY)
target_include_directories(ballast_cjose SYSTEM PUBLIC ${cjose_source}/include)
target_link_libraries(ballast_cjose PUBLIC OpenSSL::Crypto PkgConfig::JANSSON)

if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  set(variants highwayhash/hh_neon.cc)
else()
  set(variants highwayhash/hh_avx2.cc highwayhash/hh_sse41.cc)
endif()
ballast_archive_library(highwayhash FILE highwayhash_0~git20200803.9490b14.orig.tar.xz
  DIRECTORY highwayhash-0~git20200803.9490b14
  SHA1 ba2a6767955da3f3462840a667143a40e8066eca
  SHA256 00e76b3387fdb2941301fb1883b8f3d9f0f6cd74be2e3a3776f8dcfbb4564615
  SOURCES highwayhash/arch_specific.cc highwayhash/hh_portable.cc highwayhash/instruction_sets.cc ${variants})
set_source_files_properties(${highwayhash_source}/highwayhash/hh_avx2.cc PROPERTIES COMPILE_OPTIONS -mavx2)
set_source_files_properties(${highwayhash_source}/highwayhash/hh_sse41.cc PROPERTIES COMPILE_OPTIONS -msse4.1)
target_include_directories(ballast_highwayhash SYSTEM PUBLIC ${highwayhash_source})

set(parts api connection framing mem openssl openssl_bio socket table tcp_socket time url)
list(TRANSFORM parts REPLACE ".+" "librabbitmq/amqp_\\0.c")
ballast_archive_library(rabbitmq FILE librabbitmq_0.15.0.orig.tar.gz DIRECTORY rabbitmq-c-0.15.0
  SHA1 26a1d0f61fa1198cbfd22cb246e88f667bb8299e
  SHA256 7b652df52c0de4d19ca36c798ed81378cba7a03a0f0c5d498881ae2d79b241c2
  SOURCES ${parts})
include(GenerateExportHeader)
generate_export_header(ballast_rabbitmq BASE_NAME AMQP EXPORT_FILE_NAME ${rabbitmq_source}/include/rabbitmq-c/export.h)
target_compile_definitions(ballast_rabbitmq PRIVATE _GNU_SOURCE HAVE_POLL AMQ_PLATFORM="Linux")
target_include_directories(ballast_rabbitmq PRIVATE ${rabbitmq_source}/librabbitmq/unix)
target_include_directories(ballast_rabbitmq SYSTEM PUBLIC ${rabbitmq_source}/include)
target_link_libraries(ballast_rabbitmq PUBLIC OpenSSL::SSL Threads::Threads)
