# SPDX-License-Identifier: Apache-2.0
# .proto files become two libraries: messages (cheap to include, no gRPC) and service stubs.

# ballast_generated(TARGET STEMS...)
# With BALLAST_UNITY the generated sources of a target, protos/STEM.cc, are one for the compiler: most of what
# each costs are the library's headers. protoc gives two tables the same names in every file, so here each gets
# its own. Later versions of protoc have other such names, and their sources stay apart.
function(ballast_generated target)
  add_library(${target} STATIC)
  if(NOT BALLAST_UNITY OR Protobuf_VERSION VERSION_GREATER_EQUAL 3.22)
    set(files ${ARGN})
    list(TRANSFORM files PREPEND ${CMAKE_BINARY_DIR}/gen/protos/)
    list(TRANSFORM files APPEND .cc OUTPUT_VARIABLE sources)
    list(TRANSFORM files APPEND .h OUTPUT_VARIABLE headers)
    target_sources(${target} PRIVATE ${sources} ${headers})
    return()
  endif()
  set(headers "")
  set(sources "")
  foreach(stem IN LISTS ARGN)
    string(MAKE_C_IDENTIFIER ${stem} suffix)
    string(APPEND headers "#include \"protos/${stem}.h\"\n")
    string(APPEND sources "#define schemas schemas_${suffix}\n"
           "#define file_default_instances file_default_instances_${suffix}\n"
           "#include \"protos/${stem}.cc\"\n#undef schemas\n#undef file_default_instances\n")
  endforeach()
  # First the library's headers, so that the names are changed in none of them.
  string(APPEND headers "#include <google/protobuf/reflection_ops.h>\n#include <google/protobuf/wire_format.h>\n")
  set(unit ${CMAKE_CURRENT_BINARY_DIR}/${target}_unit.cc)
  file(GENERATE OUTPUT ${unit} CONTENT "${headers}${sources}")
  target_sources(${target} PRIVATE ${unit})
endfunction()

# ballast_protos(MESSAGES lib [SERVICES lib] FILES a.proto ...)
# Generated headers are included as "protos/a.pb.h" and "protos/a.grpc.pb.h".
function(ballast_protos)
  cmake_parse_arguments(arg "" "MESSAGES;SERVICES" "FILES" ${ARGN})
  set(out ${CMAKE_BINARY_DIR}/gen)
  file(MAKE_DIRECTORY ${out})
  find_program(GRPC_PLUGIN grpc_cpp_plugin)
  foreach(file ${arg_FILES})
    string(REPLACE ".proto" "" stem ${file})
    set(base ${out}/protos/${stem})
    add_custom_command(
      OUTPUT ${base}.pb.cc ${base}.pb.h
      COMMAND protobuf::protoc -I${CMAKE_SOURCE_DIR} --cpp_out=${out}
              ${CMAKE_SOURCE_DIR}/protos/${file}
      DEPENDS ${CMAKE_SOURCE_DIR}/protos/${file} COMMENT "protoc ${file}" VERBATIM)
    list(APPEND messages ${stem}.pb)
    list(APPEND generated ${base}.pb.cc ${base}.pb.h)
    if(BALLAST_GRPC AND arg_SERVICES AND file MATCHES "_service.proto$")
      add_custom_command(
        OUTPUT ${base}.grpc.pb.cc ${base}.grpc.pb.h
        COMMAND protobuf::protoc -I${CMAKE_SOURCE_DIR} --grpc_out=${out}
                --plugin=protoc-gen-grpc=${GRPC_PLUGIN} ${CMAKE_SOURCE_DIR}/protos/${file}
        DEPENDS ${CMAKE_SOURCE_DIR}/protos/${file} COMMENT "grpc ${file}" VERBATIM)
      list(APPEND services ${stem}.grpc.pb)
      list(APPEND generated ${base}.grpc.pb.cc ${base}.grpc.pb.h)
    endif()
  endforeach()
  # A target of its own, so that nothing waits for the messages to be compiled that only includes them.
  add_custom_target(${arg_MESSAGES}_generated DEPENDS ${generated})

  if(BALLAST_UNITY)
    # The same flags in release and under sanitizers: the second build finds the object in the compiler cache.
    # Debian's protobuf has no sanitizers in it either; nobody looks for lines of generated code.
    set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG" PARENT_SCOPE)
    set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -DNDEBUG" PARENT_SCOPE)
  endif()
  ballast_generated(${arg_MESSAGES} ${messages})
  add_dependencies(${arg_MESSAGES} ${arg_MESSAGES}_generated)
  target_include_directories(${arg_MESSAGES} SYSTEM PUBLIC ${out})
  target_link_libraries(${arg_MESSAGES} PUBLIC protobuf::libprotobuf Threads::Threads)
  if(BALLAST_GRPC AND arg_SERVICES)
    ballast_generated(${arg_SERVICES} ${services})
    target_link_libraries(${arg_SERVICES} PUBLIC ${arg_MESSAGES} gRPC::grpc++)
    # Stubs of every method in three styles, most of them never called; the others do little but call the library.
    target_compile_options(${arg_SERVICES} PRIVATE -O0)
  endif()
endfunction()
