# SPDX-License-Identifier: Apache-2.0
# What a store keeps beside its objects, and the rules about it.

ballast_library(catalog_logic
  SOURCES
    config/integration_rules.cc config/minio_config.cc
    documents/acl.cc documents/cors.cc documents/encryption_setting.cc documents/interim_policy.cc
    documents/lifecycle_rules.cc documents/notification_rules.cc documents/object_lock.cc
    documents/replication_rules.cc documents/setting_plan.cc documents/setting_table.cc documents/tags.cc
    documents/undo_window_text.cc documents/website.cc
    identity/access_keys.cc identity/key_findings.cc identity/named_policies.cc identity/session_epoch.cc
    identity/users.cc
    keys/envelope.cc keys/frames.cc keys/wrapped_nodes.cc
    objects/object_attributes.cc
    policy/actions.cc policy/clients.cc policy/context.cc policy/evaluator.cc
    policy/grants.cc policy/pattern.cc policy/policy.cc
    protocol/request.cc protocol/response.cc protocol/s3_error.cc protocol/target.cc protocol/uri_coding.cc
    protocol/media_types.cc protocol/version_ids.cc protocol/xml.cc
    records/decoded_records.cc records/envelope.cc records/records.cc
    records/sealing_keys.cc records/storage.cc records/write_fence.cc
    objects/ciphertext_entries.cc objects/object_facts.cc protocol/errors.cc
  DEPS client_logic OpenSSL::Crypto pugixml::pugixml ZLIB::ZLIB)

if(BALLAST_GRPC)
  ballast_library(catalog
    SOURCES
      buckets/bucket_record.cc buckets/buckets.cc buckets/deleted_buckets.cc buckets/expiry_clock.cc
      buckets/forks.cc buckets/quotas.cc buckets/replication_store.cc buckets/stored_access.cc buckets/views.cc
      config/destinations.cc config/origins.cc config/overload.cc config/standby_role.cc config/stored_config.cc
      config/webhooks.cc
      keys/auto_encryption.cc keys/key_files.cc keys/key_ring_store.cc keys/missing_keys.cc
      keys/vault/keys.cc keys/vault/probe.cc keys/vault/settings.cc keys/vault/transit.cc
      keys/vault/vault_wrapping.cc
      objects/expiry_planner.cc objects/replicas.cc
      objects/restore_planners.cc objects/unbucketed_objects.cc
      protocol/curl_handles.cc protocol/url.cc
      records/job_reports.cc records/sealed_records.cc records/unreadable_records.cc
      usage/ledger.cc
    DEPS catalog_logic client gateway_protos PkgConfig::CURL)
endif()
