# Fuzz targets: bytes from outside that must never do harm. corpus/TARGET has the seeds and what
# fuzzing found.

# ballast_fuzz(NAME DEPS ...): NAME_fuzz.cc. The preset `fuzz` (clang) makes a program that searches,
# the others one that replays the corpus.
function(ballast_fuzz name)
  cmake_parse_arguments(arg "" "" "DEPS" ${ARGN})
  if(BALLAST_FUZZ)
    ballast_binary(${name}_fuzz SOURCES ${name}_fuzz.cc DEPS ${arg_DEPS})
    target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
  elseif("unit" IN_LIST BALLAST_RINGS)
    ballast_binary(${name}_corpus_test SOURCES ${name}_fuzz.cc replay_corpus.cc DEPS ${arg_DEPS})
    set_target_properties(${name}_corpus_test PROPERTIES
      RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
    ballast_add_test(${name}_corpus_test LABEL unit
      COMMAND $<TARGET_FILE:${name}_corpus_test> ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  endif()
endfunction()

ballast_fuzz(admin_json DEPS admin_logic)    # admin_json_fuzz.cc
ballast_fuzz(bundle_trailer DEPS common_types)  # bundle_trailer_fuzz.cc
ballast_fuzz(compressed_chunk DEPS common_types)  # compressed_chunk_fuzz.cc
ballast_fuzz(gateway_input DEPS gateway_logic)  # gateway_input_fuzz.cc
ballast_fuzz(master_image DEPS master_metadata)  # master_image_fuzz.cc
ballast_fuzz(minio_content DEPS importer_logic)    # minio_content_fuzz.cc
ballast_fuzz(minio_config DEPS catalog_logic)  # minio_config_fuzz.cc
ballast_fuzz(minio_disk DEPS importer_logic)       # minio_disk_fuzz.cc
ballast_fuzz(s3_policy DEPS catalog_logic)          # s3_policy_fuzz.cc
ballast_fuzz(s3_request DEPS s3_logic)           # s3_request_fuzz.cc
ballast_fuzz(s3_xml DEPS catalog_logic)          # s3_xml_fuzz.cc
if(BALLAST_GRPC)
  ballast_fuzz(bulk_request DEPS chunkserver_server test_support)  # bulk_request_fuzz.cc
endif()
