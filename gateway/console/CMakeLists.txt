# The server of the web console. Its pages are in /console.

# Logins, roles, links and headers. Pure.
ballast_library(s3_console_rules
  SOURCES cookies.cc login_table.cc object_headers.cc roles.cc share_link.cc
  DEPS admin_messages s3_http s3_policy)

if(BALLAST_GRPC)
  set(web ${CMAKE_SOURCE_DIR}/console)
  file(GLOB_RECURSE web_sources CONFIGURE_DEPENDS ${web}/src/* ${web}/static/* ${web}/tools/*)
  file(GLOB web_settings CONFIGURE_DEPENDS ${web}/*.json ${web}/*.mjs
       ${web}/node_modules/.package-lock.json)
  set(assets ${CMAKE_CURRENT_BINARY_DIR}/assets.c)
  add_custom_command(OUTPUT ${assets}
    COMMAND ${CMAKE_SOURCE_DIR}/cmake/console_assets.sh ${web} ${assets}
    DEPENDS ${CMAKE_SOURCE_DIR}/cmake/console_assets.sh ${web_sources} ${web_settings}
    COMMENT "Bundling the console")
  add_library(s3_console_assets STATIC ${assets})
  set_target_properties(s3_console_assets PROPERTIES C_COMPILER_LAUNCHER "")  # ccache cannot see what it embeds
  ballast_library(s3_console
    SOURCES console.cc json_messages.cc local_clients.cc logins.cc openid_logins.cc pages.cc routes.cc
            waiting_console.cc
    DEPS admin_service common_metrics s3_console_assets s3_console_rules s3_endpoint_flags)
endif()
