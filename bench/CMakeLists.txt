# Benchmarks; `./dev bench NAME` runs them with their references.
if(BALLAST_GRPC)
  set(BALLAST_UNITY_BENCHES ${BALLAST_UNITY})
  set(BALLAST_UNITY OFF)  # sources of different peers do not fit into one
  # The few messages of etcd that meta_bench speaks, to compare with it.
  set(etcd ${CMAKE_BINARY_DIR}/gen/bench/metadata/etcd.pb)
  add_custom_command(
    OUTPUT ${etcd}.cc ${etcd}.h
    COMMAND protobuf::protoc -I${CMAKE_SOURCE_DIR} --cpp_out=${CMAKE_BINARY_DIR}/gen
            ${CMAKE_CURRENT_SOURCE_DIR}/metadata/etcd.proto
    DEPENDS metadata/etcd.proto COMMENT "protoc etcd.proto" VERBATIM)
  add_library(etcd_messages STATIC EXCLUDE_FROM_ALL ${etcd}.cc ${etcd}.h)
  target_include_directories(etcd_messages SYSTEM PUBLIC ${CMAKE_BINARY_DIR}/gen)
  target_link_libraries(etcd_messages PUBLIC protobuf::libprotobuf)
  ballast_binary(meta_bench
    SOURCES metadata/meta_bench.cc metadata/steady_writer.cc metadata/store_ballast.cc
            metadata/store_etcd.cc
    DEPS common_cli common_rpc common_routing etcd_messages)
  ballast_binary(data_bench
    SOURCES chunks/data_bench.cc common/raw_reference.cc
    DEPS client common_cli)
  add_dependencies(data_bench chunkserver)
  ballast_binary(heartbeats_bench
    SOURCES cluster/heartbeats_bench.cc cluster/heartbeats_report.cc
    DEPS chunkserver_core common_cli common_rpc common_routing)
  ballast_binary(replica_memory_bench
    SOURCES cluster/replica_memory_bench.cc
    DEPS master_leader common_cli)
  ballast_binary(heal_bench
    SOURCES repair/heal_bench.cc common/raw_reference.cc
    DEPS client common_cli)
  ballast_binary(copysets_bench
    SOURCES repair/copysets_bench.cc
    DEPS master_maintenance common_cli)
  ballast_binary(plan_bench
    SOURCES repair/plan_bench.cc
    DEPS master_maintenance common_cli)
  # In its small form, so that it does not rot; what it prints is not judged.
  ballast_add_test(plan_bench_quick LABEL unit
    COMMAND $<TARGET_FILE:plan_bench> --quick)

  ballast_binary(read_cache_bench
    SOURCES chunks/read_cache_bench.cc
    DEPS client common_cli)
  ballast_binary(configurations_bench
    SOURCES cluster/configurations_bench.cc
    DEPS common_cli common_rpc)
  ballast_binary(shards_bench
    SOURCES metadata/shards_bench.cc
    DEPS client common_cli)
  ballast_binary(objects_bench
    SOURCES peers/objects_ballast.cc peers/objects_bench.cc peers/objects_moosefs.cc
    DEPS client common_cli ${CMAKE_DL_LIBS})
  # libmemcached is what ring_bench compares with, if it is there (./dev bench ring installs it).
  find_path(LIBMEMCACHED_INCLUDE libmemcached/memcached.h)
  find_library(LIBMEMCACHED_LIBRARY memcached)
  ballast_binary(ring_bench
    SOURCES ring/allocation_counter.cc ring/ketama_reference.cc ring/ring_bench.cc
            ring/ring_movement.cc
    DEPS common_cli common_routing)
  if(LIBMEMCACHED_INCLUDE AND LIBMEMCACHED_LIBRARY)
    target_compile_definitions(ring_bench PRIVATE BALLAST_LIBMEMCACHED)
    target_include_directories(ring_bench SYSTEM PRIVATE ${LIBMEMCACHED_INCLUDE})
    target_link_libraries(ring_bench PRIVATE ${LIBMEMCACHED_LIBRARY})
  endif()
  # Fails if a key moves between two servers that did not change or a look-up allocates; times are
  # not judged.
  ballast_add_test(ring_bench_quick LABEL unit
    COMMAND $<TARGET_FILE:ring_bench> --quick --keys 100000)
  ballast_binary(linearizability_bench
    SOURCES development/linearizability_bench.cc
    DEPS linearizability common_cli)
  ballast_binary(hard_disk_model
    SOURCES erasure/hard_disk_model.cc
    DEPS common_base)
  ballast_binary(reference_server
    SOURCES erasure/reference_server.cc
    DEPS s3_logic OpenSSL::SSL)
  # Built by `./dev bench` and, so that they do not rot, by `./dev test --full`; the two that are tests always.
  set(benches meta_bench data_bench heartbeats_bench replica_memory_bench heal_bench read_cache_bench copysets_bench
      configurations_bench linearizability_bench objects_bench shards_bench hard_disk_model reference_server)
  add_custom_target(benches DEPENDS ${benches})
  set_target_properties(${benches} PROPERTIES EXCLUDE_FROM_ALL ${BALLAST_UNITY_BENCHES})
endif()
