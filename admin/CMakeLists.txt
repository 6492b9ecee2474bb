# SPDX-License-Identifier: Apache-2.0
# The admin service and its transports: gRPC, JSON, MinIO's admin API and the console's server.

ballast_library(admin_logic
  SOURCES
    command_json.cc contract.cc message_json.cc rate_limits.cc request_checks.cc views.cc zip_writer.cc
    console/login_table.cc console/object_headers.cc
    methods/ldap/entries.cc
    minio/encrypted_body.cc minio/iam_archive.cc minio/json_fields.cc minio/metrics_names.cc
    reports/cluster_reports.cc reports/event_report.cc reports/replication_report.cc
    switchover/plan.cc
  DEPS ballast_argon2 gateway_protos replication_logic PkgConfig::ZIP)
target_compile_options(admin_logic PRIVATE -O1)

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

  file(GLOB protos ${CMAKE_SOURCE_DIR}/protos/*.proto)
  add_custom_command(OUTPUT openapi.cc
    COMMAND ${CMAKE_COMMAND} -E env --modify PATH=path_list_prepend:$<TARGET_FILE_DIR:protobuf::protoc>
            ${BALLAST_PYTHON} -B ${CMAKE_SOURCE_DIR}/scripts/admin_schema.py --openapi-source openapi.cc
    DEPENDS ${CMAKE_SOURCE_DIR}/scripts/admin_schema.py ${protos} COMMENT "Generating the OpenAPI document" VERBATIM)

  ballast_library(admin
    SOURCES
      copy_checker.cc service.cc
      console/archives.cc console/console.cc console/logins.cc console/routes.cc
      methods/call.cc
      methods/buckets/buckets.cc methods/buckets/key_history.cc
      methods/buckets/snapshots.cc methods/buckets/undo.cc methods/buckets/webhooks.cc
      methods/cluster/checks.cc methods/cluster/classes.cc methods/cluster/configuration.cc
      methods/cluster/encryption.cc methods/cluster/members.cc methods/cluster/nodes.cc methods/cluster/protection.cc
      methods/cluster/rotation.cc methods/cluster/servers.cc methods/cluster/status.cc
      methods/identity/effective_rights.cc methods/identity/identities.cc methods/identity/identity_plan.cc
      methods/identity/identity_transfer.cc methods/identity/keys.cc methods/identity/named_policies.cc
      methods/integrations/methods.cc
      methods/ldap/methods.cc
      methods/replication/destinations.cc methods/replication/replication.cc
      methods/replication/replication_progress.cc methods/replication/standby.cc
      minio/admin_api.cc minio/config.cc minio/metrics_api.cc minio/remote_targets.cc
      minio/service_accounts.cc minio/store.cc minio/users.cc
      objects/blocking_service.cc objects/object_service.cc objects/services.cc
      standby/bucket_deletions.cc standby/bucket_settings.cc standby/entries.cc standby/progress.cc
      standby/receive_plan.cc standby/receiver.cc standby/sender.cc standby/transfer.cc
      switchover/coordinator.cc switchover/link.cc switchover/state.cc switchover/steps.cc switchover/unsent.cc
      usage/method.cc usage/report.cc
    DEPS admin_logic common_metrics_exporter replication s3_console_assets)
  target_sources(admin PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/openapi.cc)
  target_compile_options(admin PRIVATE -O1)
endif()
