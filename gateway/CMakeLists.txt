add_subdirectory(json)
add_subdirectory(s3)
add_subdirectory(admin)
add_subdirectory(rpc)
