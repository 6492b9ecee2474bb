add_subdirectory(common)
add_subdirectory(shardctl)
add_subdirectory(master)
add_subdirectory(chunkserver)
add_subdirectory(backup)
add_subdirectory(client)
add_subdirectory(cluster)
add_subdirectory(support)
add_subdirectory(gateway)
add_subdirectory(upgrade)
add_subdirectory(versions)

# Under sanitizers, optimising these takes longer than all their tests do without it.
if(BALLAST_SANITIZE AND NOT BALLAST_FUZZ)
  foreach(library client_cli client_logic common_cli common_raft_driver gateway_backend_core gateway_front
                  gateway_json_core s3_documents s3_http)
    target_compile_options(${library} PRIVATE -O0)
  endforeach()
endif()
