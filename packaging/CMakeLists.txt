# SPDX-License-Identifier: Apache-2.0
# What `cmake --install` installs. The target `installable` builds all of it.
include(CMakePackageConfigHelpers)

# --- component "runtime": programs and manuals ---

set(programs ballast ballastd chunkserver gateway master s3gateway shardctl)
if(BALLAST_NATIVE_BUILD)  # the pages come from running the programs, which a cross build cannot do
  list(TRANSFORM programs REPLACE ".+" "${BALLAST_NATIVE_BUILD}/packaging/\\0.1" OUTPUT_VARIABLE man_pages)
else()
  list(TRANSFORM programs REPLACE ".+" "${CMAKE_CURRENT_BINARY_DIR}/\\0.1" OUTPUT_VARIABLE man_pages)
  add_custom_command(OUTPUT ${man_pages}
    COMMAND ${BALLAST_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/man_pages.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${man_pages}
    DEPENDS man_pages.py ${programs} COMMENT "Generating man pages" VERBATIM)
endif()

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME runtime)
install(TARGETS ${programs})
install(FILES ${man_pages} DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
foreach(program IN LISTS programs)
  install(FILES completion.sh DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME ${program})
  install(FILES completion.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d RENAME ${program}.fish)
endforeach()
install(FILES completion.zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions RENAME _ballast)
install(FILES ../CHANGELOG.md ../LICENSE ../README.md TYPE DOC)
install(DIRECTORY ../docs TYPE DOC)
install(FILES monitoring/alerts.yml monitoring/dashboard.json DESTINATION ${CMAKE_INSTALL_DATADIR}/ballast/monitoring)

# --- component "development": find_package(Ballast) and Ballast::client ---

# One archive holds the client and the internal libraries below it, so that neither their names nor this
# project's compiler flags reach a consumer.
add_library(ballast_client STATIC)
set_target_properties(ballast_client PROPERTIES EXPORT_NAME client LINKER_LANGUAGE CXX)
ballast_all_libraries(libraries client)
foreach(library IN LISTS libraries)
  get_target_property(type ${library} TYPE)
  if(library MATCHES "::")
    target_link_libraries(ballast_client INTERFACE ${library})
  elseif(type STREQUAL "STATIC_LIBRARY")
    target_sources(ballast_client PRIVATE $<TARGET_OBJECTS:${library}>)
    get_target_property(private ${library} INTERFACE_LINK_LIBRARIES)
    list(FILTER private INCLUDE REGEX "LINK_ONLY:.*::")
    list(FILTER private EXCLUDE REGEX nlohmann_json)  # only headers, so there is nothing to link
    target_link_libraries(ballast_client INTERFACE ${private})
  endif()
endforeach()
target_compile_features(ballast_client INTERFACE cxx_std_23)

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development)
set(headers ${CMAKE_INSTALL_INCLUDEDIR}/ballast)
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/Ballast)
install(TARGETS ballast_client EXPORT BallastTargets INCLUDES DESTINATION ${headers})
install(SCRIPT install_headers.cmake)
install(CODE "cmake_path(APPEND CMAKE_INSTALL_PREFIX \"${headers}\" OUTPUT_VARIABLE destination)
  ballast_install_headers(\"${CMAKE_SOURCE_DIR}\" \"${CMAKE_BINARY_DIR}/gen\" \"\${destination}\")")
install(DIRECTORY ../protos DESTINATION ${headers} FILES_MATCHING PATTERN "*.proto")
install(EXPORT BallastTargets NAMESPACE Ballast:: DESTINATION ${package})
write_basic_package_version_file(BallastConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(FILES BallastConfig.cmake ${CMAKE_CURRENT_BINARY_DIR}/BallastConfigVersion.cmake DESTINATION ${package})

add_custom_target(installable ALL DEPENDS ${man_pages} ${programs} ballast_client)

# --- not installed: what make_bundle.sh puts in the place of each program ---

check_linker_flag(C -static BALLAST_HAS_STATIC_LIBC)
if(BALLAST_HAS_STATIC_LIBC)
  add_executable(launcher launcher.c)
  target_compile_options(launcher PRIVATE ${BALLAST_C_WARNINGS})
  target_link_options(launcher PRIVATE -static -s)
  set_target_properties(launcher PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
  add_dependencies(installable launcher)
endif()
