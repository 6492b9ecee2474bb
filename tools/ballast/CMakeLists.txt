# SPDX-License-Identifier: Apache-2.0
# The program `ballast`.

# Its flags, its output, and the subcommands that need no gRPC of their own.
ballast_library(client_cli
  SOURCES cli_options.cc command.cc
          cluster/check_verbs.cc cluster/cluster_verbs.cc cluster/group_verbs.cc cluster/key_verbs.cc cluster/pool_verbs.cc
          cluster/protection_verb.cc cluster/rebalance_verbs.cc cluster/server_arguments.cc cluster/server_verbs.cc
          cluster/space_verb.cc objects/folder_transfer.cc objects/object_verbs.cc objects/s3_names.cc objects/version_list.cc
          output/check_text.cc output/group_text.cc output/json_output.cc output/progress_bar.cc
          output/protection_text.cc output/repair_text.cc output/status_details.cc output/status_summary.cc
          output/text_output.cc output/upgrade_text.cc
  DEPS admin_messages client_logic common_cli s3_version_ids)
target_compile_options(client_cli PRIVATE -O1)

# The documents of `ballast bucket`. Pure.
ballast_library(cli_bucket_documents
  SOURCES buckets/edits.cc buckets/setting_file.cc buckets/settings.cc
  DEPS apply_document s3_transfer_logic)
target_compile_options(cli_bucket_documents PRIVATE -O1)

if(BALLAST_GRPC)
  ballast_library(client_admin
    SOURCES connection/cluster_admin.cc connection/endpoint_admin.cc connection/endpoint_settings.cc
            machines/disk_verbs.cc machines/member_verbs.cc machines/may_stop_verb.cc machines/node_verbs.cc machines/secure.cc
            machines/rotate_keys.cc machines/security_verbs.cc machines/hold_verb.cc machines/sealing_key_verbs.cc
    ALONE s3/restore_verb.cc
    DEPS admin_methods client client_cli common_disk_arguments copy_restore s3_import)
  ballast_library(s3_admin
    SOURCES s3/access_verbs.cc s3/bucket_verbs.cc s3/encryption_verbs.cc s3/explain_access.cc s3/rewind_verb.cc
            s3/identity_change_verbs.cc s3/named_policy_verbs.cc s3/trace_verb.cc s3/user_group_verbs.cc
            s3/openid_verbs.cc s3/standby_verbs.cc s3/switch_verbs.cc s3/webhook_verbs.cc
            s3/integration_verbs.cc s3/ldap_verbs.cc s3/limit_verbs.cc s3/snapshot_verbs.cc s3/undo_verbs.cc s3/clock_verb.cc s3/confirm_copy_verb.cc
            s3/destination_verbs.cc s3/replicate_verbs.cc
    DEPS admin_methods cli_endpoint_objects client_admin s3_import)
  ballast_library(cli_endpoint_objects
    SOURCES objects/endpoint_client.cc objects/endpoint_listing.cc objects/endpoint_objects.cc objects/view_urls.cc
            objects/encrypting_path.cc objects/service_client.cc
    DEPS client_cli s3_endpoint s3_import)
  ballast_library(cli_buckets
    SOURCES buckets/bucket_client.cc buckets/document_verbs.cc buckets/setting_verbs.cc
    DEPS apply_cli cli_bucket_documents s3_admin)
  foreach(library cli_buckets client_admin s3_admin)
    target_compile_options(${library} PRIVATE -O1)
  endforeach()

  ballast_binary(ballast SOURCES commands.cc main.cc DEPS apply_cli backup_cli cli_buckets cli_endpoint_objects client_admin s3_admin)
  # Scripts start it once for each object. The servers keep the shared libraries, and so the system's updates of them.
  if(BALLAST_HAS_LLD AND NOT BALLAST_SANITIZE)
    set_target_properties(ballast PROPERTIES CXX_LINKER_LAUNCHER ${CMAKE_SOURCE_DIR}/cmake/link_archives.sh)
    target_sources(ballast PRIVATE libraries_on_demand.cc)
    list(GET LDAP_LINK_LIBRARIES 0 ldap)  # distributions name it differently
    execute_process(COMMAND ${CMAKE_READELF} --dynamic ${ldap} OUTPUT_VARIABLE section COMMAND_ERROR_IS_FATAL ANY)
    string(REGEX MATCH "\\[(libldap[-_.0-9a-z]+)\\]" soname "${section}")
    set_property(SOURCE libraries_on_demand.cc PROPERTY COMPILE_DEFINITIONS BALLAST_LDAP_SONAME="${CMAKE_MATCH_1}")
    target_link_libraries(ballast PRIVATE ${CMAKE_DL_LIBS})
  endif()
endif()
