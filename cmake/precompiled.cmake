# SPDX-License-Identifier: Apache-2.0
# Precompiled headers that all targets share. They are layers, cmake/precompiled/LAYER.h, each
# compiled on top of the one before. Not CMake's own: those are one for each target or set of flags, and name the
# clone's folder, so that no other clone could have any object from the compiler cache.

# ballast_precompiled_layers(OUT OPTIMISATION LAYERS...): the name of the target that makes
# <build>/precompiled/<that name>.pch. Beside it, ".sum" says to ccache what is in it, in any clone.
function(ballast_precompiled_layers out optimisation)
  string(TOUPPER "${CMAKE_BUILD_TYPE}" type)
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${type}}")
  list(APPEND flags -std=c++${CMAKE_CXX_STANDARD} -pthread -Wno-cpp ${optimisation} ${BALLAST_SANITIZER_FLAGS} -isystem gen -x c++-header)
  list(APPEND flags ${BALLAST_ABI_FLAGS})
  if(CMAKE_CXX_COMPILER_TARGET)
    list(APPEND flags --target=${CMAKE_CXX_COMPILER_TARGET})
  endif()
  if(CMAKE_SYSROOT)
    list(APPEND flags --sysroot=${CMAKE_SYSROOT})
  endif()
  set(name precompiled${optimisation})
  set(below "")
  # An upgraded package brings headers with times of the past: ninja would not notice, and clang refuse.
  file(GLOB packages /var/lib/dpkg/status)
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/precompiled)
  foreach(layer IN LISTS ARGN)
    string(APPEND name _${layer})
    set(header ${CMAKE_SOURCE_DIR}/cmake/precompiled/${layer}.h)
    set(pch precompiled/${name}.pch)
    if(NOT TARGET ${name})
      set(on_top "")
      set(sum_below "")
      if(below)
        set(on_top -include-pch precompiled/${below}.pch)
        set(sum_below ${CMAKE_BINARY_DIR}/precompiled/${below}.pch.sum)
      endif()
      add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/${pch} ${CMAKE_BINARY_DIR}/${pch}.sum
        COMMAND ${CMAKE_CXX_COMPILER} ${flags} ${on_top} -fpch-instantiate-templates -c ${header} -o ${pch}
                -MD -MF ${pch}.d
        COMMAND ${CMAKE_CXX_COMPILER} ${flags} -E -P -dD ${header} | cat - ${sum_below} | sha256sum > ${pch}.sum
        DEPENDS ${header} ${packages} ${sum_below} DEPFILE ${CMAKE_BINARY_DIR}/${pch}.d
        WORKING_DIRECTORY ${CMAKE_BINARY_DIR} COMMENT "Precompiling ${pch}" VERBATIM)
      add_custom_target(${name} DEPENDS ${CMAKE_BINARY_DIR}/${pch})
      add_dependencies(${name} ballast_protos_generated gateway_protos_generated ${below})
    endif()
    set(below ${name})
  endforeach()
  set(${out} ${name} PARENT_SCOPE)
endfunction()

# ballast_precompile(): gives each target of ballast_sources() the layers of the libraries that it uses. To be called
# when all targets are declared.
function(ballast_precompile)
  if(NOT BALLAST_UNITY OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    return()
  endif()
  get_property(targets GLOBAL PROPERTY BALLAST_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(sources ${target} SOURCES)
    get_target_property(options ${target} COMPILE_OPTIONS)
    get_target_property(libraries ${target} LINK_LIBRARIES)
    ballast_all_libraries(libraries ${libraries})
    if(NOT "absl::status" IN_LIST libraries OR "-fsanitize=thread" IN_LIST options)
      continue()
    endif()
    set(layers base)
    foreach(pair ballast_protos=messages gRPC::grpc++=grpc gateway_protos=admin GTest::gmock=gtest)
      string(REGEX MATCH "(.*)=(.*)" pair ${pair})
      if(CMAKE_MATCH_1 IN_LIST libraries)
        list(APPEND layers ${CMAKE_MATCH_2})
      endif()
    endforeach()
    list(FILTER options INCLUDE REGEX "^-O[01]$")
    ballast_precompiled_layers(name "${options}" ${layers})
    add_dependencies(${target} ${name})
    set(pch precompiled/${name}.pch)
    if(NOT CMAKE_GENERATOR MATCHES "Ninja")  # only Ninja runs the compiler in the top directory
      set(pch ${CMAKE_BINARY_DIR}/${pch})
    endif()
    target_compile_options(${target} PRIVATE -pthread "SHELL:-include-pch \"${pch}\"")
    get_target_property(folder ${target} SOURCE_DIR)
    list(TRANSFORM sources PREPEND ${folder}/ REGEX "^[^/]")
    set_property(SOURCE ${sources} TARGET_DIRECTORY ${target} APPEND PROPERTY
      OBJECT_DEPENDS ${CMAKE_BINARY_DIR}/precompiled/${name}.pch)
  endforeach()
endfunction()
