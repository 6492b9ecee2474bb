# SPDX-License-Identifier: Apache-2.0
# The command-line client.

ballast_library(ballast_logic
  SOURCES
    cli_options.cc command.cc
    buckets/settings.cc
    cluster/cluster_verbs.cc cluster/group_verbs.cc cluster/protection_verb.cc
    cluster/server_arguments.cc cluster/server_verbs.cc
    objects/folder_verbs.cc objects/large_files.cc objects/local_files.cc objects/object_verbs.cc
    objects/s3_names.cc objects/transfer.cc objects/trees.cc
    output/group_text.cc output/json_output.cc output/progress_bar.cc output/protection_text.cc
    output/status_summary.cc output/text_output.cc
  DEPS importer_logic)
target_compile_options(ballast_logic PRIVATE -O1)

if(BALLAST_GRPC)
  ballast_library(ballast_command
    SOURCES
      commands.cc
      buckets/setting_verbs.cc
      connection/admin_clients.cc
      machines/backup_verbs.cc machines/hold_verb.cc machines/node_verbs.cc machines/security_verbs.cc
      objects/cluster_listing.cc objects/cluster_objects.cc objects/endpoint_objects.cc
      s3/apply_verb.cc s3/bucket_verbs.cc s3/encryption_verbs.cc s3/integration_verbs.cc
      s3/own_endpoint.cc s3/trace_verb.cc s3/undo_verbs.cc s3/usage_verb.cc
      s3/copies/destination_verbs.cc s3/copies/import_verb.cc s3/copies/replicate_verbs.cc
      s3/copies/restore_verb.cc
      s3/identity/access_verbs.cc s3/identity/identity_change_verbs.cc s3/identity/ldap_verbs.cc
    DEPS ballast_logic importer)
  target_compile_options(ballast_command PRIVATE -O1)

  ballast_binary(ballast SOURCES main.cc DEPS ballast_command)
endif()
