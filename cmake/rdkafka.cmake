# SPDX-License-Identifier: Apache-2.0
# Defines `ballast_rdkafka`. Kafka 4 refuses the SCRAM login of librdkafka before 2.6.1, so in the place of such a version
# this builds that of Debian 13.
include(${CMAKE_CURRENT_LIST_DIR}/source_archives.cmake)

pkg_check_modules(RDKAFKA QUIET IMPORTED_TARGET GLOBAL rdkafka>=2.6.1)
if(TARGET PkgConfig::RDKAFKA)
  add_library(ballast_rdkafka ALIAS PkgConfig::RDKAFKA)
  return()
endif()

block()
  set(sources admin assignment assignor aux background broker buf cert cgrp conf coord error event feature fetcher header
      idempotence interceptor lz4 metadata metadata_cache mock mock_cgrp mock_handlers msg msgset_reader msgset_writer
      offset op partition pattern queue range_assignor request roundrobin_assignor sasl sasl_oauthbearer sasl_plain
      sasl_scram ssl sticky_assignor subscription telemetry telemetry_decode telemetry_encode timer topic transport
      txnmgr zstd)
  list(TRANSFORM sources PREPEND rdkafka_)
  list(APPEND sources cJSON crc32c nanopb/pb_common nanopb/pb_decode nanopb/pb_encode opentelemetry/common.pb
       opentelemetry/metrics.pb opentelemetry/resource.pb rdaddr rdavl rdbase64 rdbuf rdcrc32 rdfnv1a rdgz
       rdhdrhistogram rdkafka rdlist rdlog rdmap rdmurmur2 rdports rdrand rdregex rdstring rdunittest rdvarint snappy
       tinycthread tinycthread_extra)
  list(TRANSFORM sources REPLACE ".+" "src/\\0.c")
  ballast_archive_library(rdkafka FILE librdkafka_2.8.0.orig.tar.gz DIRECTORY librdkafka-2.8.0
    SHA1 0ea8541ba43caf932b4eb6d36f34f72e496fa2bf
    SHA256 5bd1c46f63265f31c6bfcedcde78703f77d28238eadf23821c2b43fc30be3e25
    SOURCES ${sources})
  foreach(feature HAVE_ATOMICS_32 HAVE_ATOMICS_64 HAVE_PTHREAD_SETNAME_GNU HAVE_RAND_R HAVE_REGEX HAVE_STRNDUP
          WITH_C11THREADS WITH_HDRHISTOGRAM WITH_LZ4_EXT WITH_SASL WITH_SASL_OAUTHBEARER WITH_SASL_SCRAM WITH_SSL
          WITH_ZLIB WITH_ZSTD)
    set(${feature} ON)
  endforeach()
  string(COMPARE EQUAL ${CMAKE_SYSTEM_PROCESSOR} x86_64 WITH_CRC32C_HW)
  configure_file(${rdkafka_source}/packaging/cmake/config.h.in ${rdkafka_source}/config.h)
  configure_file(${rdkafka_source}/src/rdkafka.h ${rdkafka_source}/include/librdkafka/rdkafka.h COPYONLY)
  pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET GLOBAL liblz4)
  set_target_properties(ballast_rdkafka PROPERTIES C_STANDARD 11 C_EXTENSIONS ON)
  target_compile_options(ballast_rdkafka PRIVATE -O1)
  target_include_directories(ballast_rdkafka PRIVATE ${rdkafka_source}/src)
  target_include_directories(ballast_rdkafka SYSTEM PUBLIC ${rdkafka_source}/include)
  target_link_libraries(ballast_rdkafka PUBLIC OpenSSL::SSL PkgConfig::LZ4 PkgConfig::XXHASH PkgConfig::ZSTD ZLIB::ZLIB m)
endblock()
