# SPDX-License-Identifier: Apache-2.0
# How targets are declared: explicit sources, one set of warnings, one test rule.

set(BALLAST_WARNINGS
  -Wall -Wextra -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual -Wcast-qual)
set(BALLAST_C_WARNINGS -Wall -Wextra -Wshadow)

add_library(ballast_flags INTERFACE)
target_include_directories(ballast_flags INTERFACE ${CMAKE_SOURCE_DIR})
target_include_directories(ballast_flags SYSTEM INTERFACE ${CMAKE_BINARY_DIR}/gen)
target_compile_options(ballast_flags INTERFACE
  $<$<COMPILE_LANGUAGE:CXX>:${BALLAST_WARNINGS}> $<$<COMPILE_LANGUAGE:C>:${BALLAST_C_WARNINGS}>
  $<$<BOOL:${BALLAST_WERROR}>:-Werror> -fno-omit-frame-pointer)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  target_compile_options(ballast_flags INTERFACE
    $<$<COMPILE_LANGUAGE:CXX>:-Wthread-safety>)
else()
  # False positives of GCC: a nested RETURN_IF_ERROR, and std::optional::value_or.
  target_compile_options(ballast_flags INTERFACE $<$<COMPILE_LANGUAGE:CXX>:-Wno-shadow -Wno-maybe-uninitialized>)
  # It takes the sources of a unity build for headers.
  target_compile_options(ballast_flags INTERFACE $<$<COMPILE_LANGUAGE:CXX>:-Wno-subobject-linkage>)
endif()
# This also warns about the members that a designated initializer leaves out.
target_compile_options(ballast_flags INTERFACE -Wno-missing-field-initializers)
target_compile_options(ballast_flags INTERFACE -Wno-cpp)  # Debian's Abseil includes <ciso646>
if(absl_VERSION VERSION_GREATER_EQUAL 20240722)
  # What replaces the deprecated functions, such as MutexLock(Mutex&), is missing from the oldest supported Abseil.
  target_compile_options(ballast_flags INTERFACE -Wno-deprecated-declarations)
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  target_compile_definitions(ballast_flags INTERFACE _GLIBCXX_ASSERTIONS)
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Release")
  # NDEBUG is for the libraries' headers: CHECK stays on always.
  set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
  set(CMAKE_C_FLAGS_RELEASE "-O2 -DNDEBUG")
endif()
if(BALLAST_SANITIZE)
  set(BALLAST_SANITIZER_FLAGS
    -fsanitize=${BALLAST_SANITIZE} -fno-sanitize-recover=all
    -fno-sanitize=null,object-size)  # AddressSanitizer tells of most
  target_compile_options(ballast_flags INTERFACE ${BALLAST_SANITIZER_FLAGS})
  # Abseil's hash tables otherwise get a layout that its uninstrumented library does not expect.
  set(BALLAST_ABI_FLAGS -DNDEBUG_SANITIZER)
  target_link_options(ballast_flags INTERFACE -fsanitize=${BALLAST_SANITIZE})
endif()
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  list(APPEND BALLAST_ABI_FLAGS -ffp-contract=off)  # a fused multiply-add rounds differently than x86-64 does
endif()
target_compile_options(ballast_flags INTERFACE ${BALLAST_ABI_FLAGS})
target_link_options(ballast_flags INTERFACE LINKER:--as-needed)  # as Debian's g++ does by itself
include(CheckLinkerFlag)
check_linker_flag(CXX -fuse-ld=lld BALLAST_HAS_LLD)
if(BALLAST_HAS_LLD)
  target_link_options(ballast_flags INTERFACE -fuse-ld=lld)
endif()

# Many sources of a target are compiled as one: a header is read and a template is instantiated once,
# not once a source.
option(BALLAST_UNITY "Compile the sources of a target together" ON)
# A unit ends with the directory in which it reaches the minimum, or at the maximum.
set(BALLAST_UNIT_SOURCES_MIN 10)
set(BALLAST_UNIT_SOURCES_MAX 32)

# ballast_sources(TARGET [SOURCES ...] [ALONE ...])
# ALONE are sources that are never compiled together with others: their unnamed namespace has a name
# that another source of the unit has too, or a type that a class in a
# header is made of. The units are our own, not CMake's UNITY_BUILD: those name the clone's folder,
# so that no other clone could have them from the compiler cache.
function(ballast_sources target)
  cmake_parse_arguments(arg "" "" "SOURCES;ALONE" ${ARGN})
  set_property(GLOBAL APPEND PROPERTY BALLAST_TARGETS ${target})
  target_sources(${target} PRIVATE ${arg_ALONE})
  set(together ${arg_SOURCES})
  list(FILTER together INCLUDE REGEX "\\.cc$")
  list(LENGTH together count)
  if(NOT BALLAST_UNITY OR count LESS 2)
    target_sources(${target} PRIVATE ${arg_SOURCES})
    return()
  endif()
  list(FILTER arg_SOURCES EXCLUDE REGEX "\\.cc$")
  target_sources(${target} PRIVATE ${arg_SOURCES})
  set(units "")
  set(count 0)
  foreach(source IN LISTS together)
    cmake_path(ABSOLUTE_PATH source NORMALIZE)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
    cmake_path(GET source PARENT_PATH directory)
    if(count EQUAL 0 OR count EQUAL BALLAST_UNIT_SOURCES_MAX
       OR (count GREATER_EQUAL BALLAST_UNIT_SOURCES_MIN AND NOT directory STREQUAL previous))
      list(LENGTH units unit)
      list(APPEND units ${unit})
      set(text_${unit} "")
      set(count 0)
    endif()
    string(APPEND text_${unit} "#include \"${source}\"\n")
    math(EXPR count "${count} + 1")
    set(previous ${directory})
  endforeach()
  foreach(unit IN LISTS units)
    set(file ${CMAKE_CURRENT_BINARY_DIR}/${target}_unit_${unit}.cc)
    file(GENERATE OUTPUT ${file} CONTENT "${text_${unit}}")
    target_sources(${target} PRIVATE ${file})
  endforeach()
endfunction()

# ballast_library(NAME SOURCES ... [ALONE ...] [DEPS ...])
# A static library. DEPS are public: a header of NAME may include theirs.
function(ballast_library name)
  cmake_parse_arguments(arg "" "" "SOURCES;ALONE;DEPS" ${ARGN})
  add_library(${name} STATIC)
  ballast_sources(${name} SOURCES ${arg_SOURCES} ALONE ${arg_ALONE})
  target_link_libraries(${name} PUBLIC ballast_flags ${arg_DEPS})
endfunction()

# ballast_binary(NAME SOURCES ... DEPS ...): a program in <build>/bin.
function(ballast_binary name)
  cmake_parse_arguments(arg "" "OUTPUT" "SOURCES;DEPS" ${ARGN})
  add_executable(${name})
  ballast_sources(${name} SOURCES ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE ballast_flags standard_descriptors ${arg_DEPS})
  if(arg_OUTPUT)
    set_target_properties(${name} PROPERTIES OUTPUT_NAME ${arg_OUTPUT})
  endif()
endfunction()

# A preset names the rings that it is for.
set(BALLAST_RINGS unit sim integration CACHE STRING "Rings of tests to build and run by default")
add_custom_target(unit_tests)

# ballast_all_libraries(OUT LIBRARIES...): these, and those that they need.
function(ballast_all_libraries out)
  set(seen "")
  set(libraries ${ARGN})
  while(libraries)
    list(POP_FRONT libraries library)
    if(TARGET ${library} AND NOT library IN_LIST seen)
      list(APPEND seen ${library})
      get_target_property(more ${library} INTERFACE_LINK_LIBRARIES)
      if(more AND NOT library MATCHES "::")
        list(APPEND libraries ${more})
      endif()
    endif()
  endwhile()
  set(${out} ${seen} PARENT_SCOPE)
endfunction()

# ballast_add_test(NAME LABEL <unit|sim|integration> [TIMEOUT s] COMMAND ...)
# A ctest entry that runs under tests/watchdog. TIMEOUT is the limit of each case in it; ctest's own
# limit, which would print no stacks, is only a backstop.
function(ballast_add_test name)
  cmake_parse_arguments(arg "" "LABEL;TIMEOUT" "COMMAND" ${ARGN})
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 300)
  endif()
  add_test(NAME ${name} COMMAND ${BALLAST_PYTHON} -B ${CMAKE_SOURCE_DIR}/tests/watchdog/watchdog.py
    ${name} ${arg_TIMEOUT} ${arg_COMMAND})
  set(environment BALLAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY} PYTHONDONTWRITEBYTECODE=1
      PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/harness BALLAST_SANITIZE=${BALLAST_SANITIZE})
  set_tests_properties(${name} PROPERTIES LABELS ${arg_LABEL} TIMEOUT 14400 ENVIRONMENT "${environment}")
endfunction()

# ballast_test(NAME LABEL <unit|sim|integration> SOURCES ... [ALONE ...] [DEPS ...] [TIMEOUT s] [PLAIN] [FAST_HEAP])
# One GoogleTest program, one ctest entry, labelled with its ring. Outside of BALLAST_RINGS it is built
# only when asked for by name, unless the build with sanitizers cannot have it: it uses gRPC, or is PLAIN.
# FAST_HEAP exempts a program that allocates much from BALLAST_CHECKED_HEAP.
function(ballast_test name)
  cmake_parse_arguments(arg "PLAIN;FAST_HEAP" "LABEL;TIMEOUT" "SOURCES;ALONE;DEPS" ${ARGN})
  if(NOT arg_LABEL)
    message(FATAL_ERROR "ballast_test(${name}) needs a LABEL")
  endif()
  add_executable(${name})
  ballast_sources(${name} SOURCES ${arg_SOURCES} ALONE ${arg_ALONE})
  target_link_libraries(${name} PRIVATE ballast_flags ${arg_DEPS} GTest::gmock GTest::gtest_main)
  if(NOT arg_LABEL STREQUAL "sim")
    target_compile_options(${name} PRIVATE -O0)
  endif()
  if(BALLAST_SANITIZE)
    target_compile_options(${name} PRIVATE -fno-sanitize=undefined)  # libraries have it; saves compile time
  endif()
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  ballast_all_libraries(libraries ${arg_DEPS})
  if(arg_LABEL STREQUAL "unit" AND NOT "gRPC::grpc++" IN_LIST libraries AND NOT arg_PLAIN)
    set_property(GLOBAL APPEND PROPERTY BALLAST_EMULATED_TESTS ${name})
    if(BALLAST_CHECKED_HEAP AND NOT arg_FAST_HEAP)  # needs no second compilation
      target_link_options(${name} PRIVATE -fsanitize=address)
    endif()
  endif()
  if(NOT arg_LABEL IN_LIST BALLAST_RINGS AND NOT "gRPC::grpc++" IN_LIST libraries AND NOT arg_PLAIN)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    return()
  endif()
  ballast_add_test(${name} LABEL ${arg_LABEL} TIMEOUT ${arg_TIMEOUT} COMMAND $<TARGET_FILE:${name}>)
  set_tests_properties(${name} PROPERTIES WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  if(arg_LABEL STREQUAL "unit")
    add_dependencies(unit_tests ${name})
  endif()
endfunction()
