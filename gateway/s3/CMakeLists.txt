# The S3 endpoint.

ballast_library(s3_version_ids SOURCES model/version_ids.cc DEPS common_security common_types)

# From a socket to an authenticated request with a verified body. No cluster and no gRPC.
ballast_library(s3_http
  SOURCES auth/authenticator.cc auth/digest.cc auth/post_policy.cc auth/signature_v2.cc auth/signature_v4.cc
          auth/login_limiter.cc auth/sessions.cc
          body/aws_chunks.cc body/background_hasher.cc body/checksum.cc body/crc64.cc body/form_upload.cc
          body/md5.cc body/payload.cc
          http/body_reader.cc http/chunked_reader.cc http/client_stream.cc http/connection.cc
          http/connection_table.cc http/forwarded.cc http/message_body.cc http/request_head.cc http/response.cc
          http/s3_error.cc http/server.cc http/tls_context.cc http/transport.cc http/uri_coding.cc
          http/connection_memory.cc http/drain.cc http/socket_budget.cc model/target.cc
  DEPS common_base common_env common_types s3_version_ids Boost::headers OpenSSL::SSL PkgConfig::XXHASH)

# Keys and the stored form of encrypted objects. No cluster and no gRPC.
ballast_library(s3_crypto
  SOURCES crypto/cipher.cc crypto/envelope.cc crypto/frames.cc crypto/key_ring.cc crypto/segments.cc
  DEPS common_base common_security common_types OpenSSL::Crypto)

# Policies, grants and the evaluator. Pure.
ballast_library(s3_policy
  SOURCES policy/actions.cc policy/condition.cc policy/context.cc policy/evaluator.cc policy/grants.cc
          policy/account_ids.cc policy/pattern.cc policy/policy.cc policy/principal_names.cc policy/statement_defects.cc
          policy/decision_text.cc policy/principal_keys.cc policy/clients.cc policy/work_budget.cc
  DEPS common_base)

# The XML documents of S3. Pure.
ballast_library(s3_documents
  SOURCES model/acl.cc model/cors.cc model/lifecycle_rules.cc model/object_lock.cc model/tags.cc
          model/encryption_setting.cc model/object_attributes.cc model/undo_window_text.cc model/website.cc model/xml.cc
  ALONE model/interim_policy.cc model/setting_table.cc
  DEPS s3_http s3_policy common_types pugixml::pugixml)

ballast_library(s3_replication_rules SOURCES model/replication_document.cc model/replication_rules.cc
  DEPS client_record_format s3_documents)
ballast_library(s3_minio_config SOURCES model/integration_rules.cc model/minio_config.cc model/minio_config_text.cc
  DEPS common_base)
ballast_library(s3_config_files SOURCES model/config_files.cc DEPS common_cli s3_minio_config)
ballast_library(s3_event_rules SOURCES model/event_targets.cc model/minio_event_rules.cc model/notification_rules.cc DEPS s3_documents)
ballast_library(s3_traffic SOURCES observe/traffic_history.cc DEPS common_base)
ballast_library(s3_rate_limiter SOURCES admission/rate_limiter.cc DEPS common_metrics s3_http)
ballast_library(s3_metrics SOURCES observe/request_metrics.cc DEPS common_metrics)

# Which requests run when. Pure.
ballast_library(s3_admission_core
  SOURCES admission/core/adaptive_limit.cc admission/core/fair_queue.cc admission/core/lane.cc DEPS common_base)

# The access log, the audit log and traces.
ballast_library(s3_request_log
  SOURCES observe/line_queue.cc observe/log_file.cc observe/request_lines.cc observe/request_log.cc
          observe/minio_audit.cc observe/trace_filter.cc observe/trace_output.cc observe/tracer.cc
  DEPS s3_http s3_policy)

if(BALLAST_GRPC)
  ballast_library(s3_curl SOURCES http/curl_handles.cc DEPS common_env PkgConfig::CURL)
  ballast_library(s3_admission SOURCES admission/admission.cc admission/document_work.cc model/overload.cc
    DEPS client common_metrics s3_admission_core s3_http)
  ballast_library(s3_endpoint
    SOURCES api/access.cc api/arguments.cc api/bucket.cc api/call.cc api/copy.cc api/delete.cc api/get.cc api/list.cc
            api/multipart.cc api/multipart_complete.cc api/object_writes.cc api/put.cc api/rights.cc api/streams.cc
            api/tagging.cc api/uploads.cc model/buckets.cc model/errors.cc model/object_facts.cc
            api/versioning.cc api/versions.cc model/expiry_planner.cc model/quotas.cc model/rewind_planner.cc
            endpoint.cc health.cc lifecycle.cc operations.cc router.cc router_admission.cc router_cors.cc router_delegation.cc
            model/replica_entries.cc model/unbucketed_objects.cc api/copy_side.cc model/copy_sources.cc
            api/purge.cc api/replicas.cc error_response.cc model/expiry_clock.cc model/expiry_delay.cc model/job_reports.cc model/policy_warnings.cc waiting_endpoint.cc website_pages.cc
            stop_checks.cc api/kept_ids.cc api/ldap_login.cc
    ALONE
            model/origins.cc model/replaced_store.cc model/unconfirmed_copy.cc
            api/notifications.cc model/webhooks.cc
            api/replication.cc model/destinations.cc model/replication_store.cc model/sealed_records.cc
            notify/delivery_round.cc notify/event_record.cc notify/acknowledge.cc notify/notifier.cc notify/webhook_sender.cc
            notify/listener.cc api/edited_state.cc

            api/permissions.cc api/request_context.cc api/user_cache.cc api/sts.cc model/stored_access.cc api/minio_acls.cc
            api/foreign_pages.cc

            api/encrypted_content.cc api/encryption.cc model/key_ring_store.cc model/missing_keys.cc model/ciphertext_entries.cc
            api/listed_entries.cc api/listed_metadata.cc api/veeam.cc model/key_files.cc model/named_keys.cc
            model/large_buckets.cc model/unreadable_records.cc
            model/bucket_listing.cc model/bucket_record.cc model/deleted_buckets.cc model/undelete_planner.cc model/undo_window.cc
            api/kept_acl.cc model/last_deletion.cc

            local_operations.cc model/auto_encryption.cc model/snapshots.cc model/plain_attributes.cc model/plaintext_scan.cc model/view_name.cc model/views.cc
    DEPS common_replica_origin s3_admission s3_crypto s3_documents s3_metrics s3_rate_limiter s3_replication_rules
         s3_request_log s3_traffic client gateway_protos s3_curl s3_oidc)
  # The stored configuration, and what it sends to webhooks.
  ballast_library(s3_configuration
    SOURCES config_effects.cc config_watch.cc model/stored_config.cc
            notify/webhook_probe.cc recent_log.cc
    DEPS s3_broker_settings s3_config_files s3_endpoint s3_ldap_core s3_vault s3_minio_config s3_openid_settings)
  target_compile_options(s3_configuration PRIVATE -O1)
  target_link_libraries(s3_endpoint PUBLIC s3_configuration s3_event_rules)
  # Delivery to brokers, and the events of reads.
  ballast_library(s3_event_delivery
    SOURCES model/broker_targets.cc notify/broker_pool.cc notify/broker_round.cc notify/broker_worker.cc
            notify/read_events.cc notify/read_queue.cc
    DEPS s3_endpoint s3_brokers)
  target_link_libraries(s3_endpoint PUBLIC s3_event_delivery)
  ballast_library(s3_endpoint_flags SOURCES endpoint_flags.cc DEPS s3_endpoint common_cli)
  ballast_library(s3_openid_settings SOURCES openid_settings.cc service_account_flags.cc DEPS s3_oidc)
endif()

add_subdirectory(brokers)
add_subdirectory(ldap)
add_subdirectory(oidc)
add_subdirectory(vault)
