add_subdirectory(json)
add_subdirectory(s3)
