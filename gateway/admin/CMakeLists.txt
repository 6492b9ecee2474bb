# SPDX-License-Identifier: Apache-2.0
# The admin service.

# Its contract, and its messages as JSON. No gRPC.
ballast_library(admin_messages SOURCES command_json.cc contract.cc group_report.cc message_json.cc replication_report.cc request_checks.cc
  rate_limits.cc removal_report.cc request_rights.cc
  check_report.cc event_report.cc space_report.cc switchover/plan.cc views.cc
  DEPS client_group_count client_identities gateway_protos s3_minio_config s3_event_rules s3_policy)

ballast_library(admin_ldap_entries SOURCES ldap/entries.cc DEPS admin_messages s3_ldap_core)

if(BALLAST_GRPC)
  ballast_library(admin_methods
    SOURCES methods/bucket_operations.cc methods/buckets.cc methods/call.cc methods/checks.cc methods/encryption.cc
            methods/key_history.cc methods/key_restorer.cc methods/undelete.cc methods/undo.cc
            methods/maintenance.cc methods/master_groups.cc methods/members.cc methods/nodes.cc
            methods/pools.cc methods/protection.cc methods/rewind.cc methods/secure.cc methods/server_lookup.cc
            methods/disk_erasure.cc methods/servers.cc methods/shards.cc methods/status.cc methods/webhooks.cc
            copy_checker.cc methods/bucket_status.cc methods/rotation.cc methods/snapshots.cc
            methods/all_nodes.cc methods/destination_features.cc
            methods/copies.cc methods/destinations.cc methods/replication.cc methods/replication_progress.cc
    DEPS admin_identity_methods admin_messages client client_backup s3_endpoint replication)
  ballast_library(admin_identity_methods
    SOURCES methods/effective_rights.cc methods/explain_access.cc methods/identities.cc methods/identity_plan.cc
            methods/identity_transfer.cc methods/keys.cc methods/named_policies.cc methods/openid.cc
            methods/user_groups.cc methods/last_administrator.cc
    ALONE methods/supplied_identities.cc
    DEPS admin_messages admin_methods client s3_endpoint s3_transfer_logic)

  ballast_library(admin_integrations
    SOURCES integrations/config_change.cc integrations/forms.cc integrations/listing.cc integrations/methods.cc
            methods/configuration.cc
    DEPS admin_methods s3_brokers s3_ldap)
  target_compile_options(admin_integrations PRIVATE -O1)
  target_link_libraries(admin_methods PUBLIC admin_integrations)

  ballast_library(admin_ldap SOURCES ldap/methods.cc ldap/stored_mappings.cc DEPS admin_ldap_entries admin_methods s3_ldap)
  target_compile_options(admin_ldap PRIVATE -O1)
  target_link_libraries(admin_identity_methods PUBLIC admin_ldap)

  ballast_library(admin_standby
    SOURCES methods/standby.cc standby/bucket_settings.cc standby/entries.cc standby/entry_records.cc
            standby/lease.cc standby/pages.cc standby/progress.cc standby/receive_plan.cc standby/sender.cc
            standby/bucket_deletions.cc standby/describer.cc standby/mappings.cc
            standby/own_settings.cc standby/namesakes.cc standby/transfer.cc
            standby/closures.cc standby/receiver.cc standby/role_plan.cc standby/staged_transfers.cc
    DEPS admin_identity_methods admin_messages client replication_progress)
  target_compile_options(admin_standby PRIVATE -O1)
  target_link_libraries(admin_standby PUBLIC replication_recovery)
  target_link_libraries(admin_methods PUBLIC admin_standby)

  ballast_library(admin_switchover
    SOURCES methods/switchover.cc switchover/catch_up.cc switchover/coordinator.cc switchover/link.cc switchover/peer.cc
            switchover/state.cc switchover/steps.cc switchover/takeover.cc switchover/unsent_writes.cc
            switchover/settings_diff.cc switchover/unsent_settings.cc
    DEPS admin_methods)
  target_compile_options(admin_switchover PRIVATE -O1)
  target_link_libraries(admin_methods PUBLIC admin_switchover)

  file(GLOB protos ${CMAKE_SOURCE_DIR}/protos/*.proto)
  add_custom_command(OUTPUT openapi.cc
    COMMAND ${CMAKE_COMMAND} -E env --modify PATH=path_list_prepend:$<TARGET_FILE_DIR:protobuf::protoc>
            ${BALLAST_PYTHON} -B ${CMAKE_SOURCE_DIR}/scripts/admin_schema.py --openapi-source openapi.cc
    DEPENDS ${CMAKE_SOURCE_DIR}/scripts/admin_schema.py ${protos} COMMENT "Generating the OpenAPI document" VERBATIM)
  ballast_library(admin_service SOURCES http_api.cc service.cc ALONE ${CMAKE_CURRENT_BINARY_DIR}/openapi.cc
    DEPS admin_methods)
  foreach(library admin_identity_methods admin_messages admin_methods admin_service)  # not on the path of any object
    target_compile_options(${library} PRIVATE -O1)
  endforeach()
endif()

add_subdirectory(minio)
