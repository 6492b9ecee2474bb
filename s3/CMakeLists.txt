# SPDX-License-Identifier: Apache-2.0
# The S3 endpoint.

ballast_library(s3_logic
  SOURCES
    admission/rate_limiter.cc
    admission/core/lane.cc
    api/dialect.cc
    auth/authenticator.cc auth/login_limiter.cc auth/post_policy.cc auth/sessions.cc auth/signature_v4.cc
    body/checksum.cc body/crc64.cc body/form_upload.cc body/md5.cc body/payload.cc
    http/connection.cc http/connection_limits.cc http/drain.cc http/forwarded.cc
    http/message.cc http/own_certificate.cc http/server.cc
    integrations/brokers/settings.cc
    integrations/ldap/person.cc integrations/ldap/settings.cc
    integrations/oidc/provider.cc integrations/oidc/relying_party.cc
    observe/line_queue.cc observe/request_lines.cc observe/request_log.cc observe/request_metrics.cc
    observe/tracer.cc
  DEPS ballast_cjose catalog_logic common_metrics Boost::headers OpenSSL::SSL PkgConfig::XXHASH)

if(BALLAST_GRPC)
  ballast_library(s3
    SOURCES
      endpoint.cc error_response.cc health.cc lifecycle.cc local_operations.cc operations.cc router.cc
      waiting_endpoint.cc
      admission/admission.cc
      api/arguments.cc api/call.cc
      api/access/permissions.cc api/access/rights.cc api/access/sts.cc
      api/access/user_cache.cc
      api/buckets/access.cc api/buckets/bucket.cc api/buckets/settings.cc
      api/objects/copy.cc api/objects/delete.cc api/objects/encryption.cc api/objects/get.cc api/objects/list.cc
      api/objects/multipart.cc api/objects/put.cc api/objects/replicas.cc
      api/objects/versions.cc
      config/config_watch.cc config/endpoint_flags.cc config/openid_settings.cc
      events/delivery_round.cc events/listener.cc events/notifier.cc events/read_events.cc
      events/webhook_sender.cc
      integrations/brokers/amqp_session.cc
      integrations/brokers/sender.cc
      integrations/ldap/accounts.cc integrations/ldap/connection.cc integrations/ldap/directory.cc
      integrations/ldap/lookup.cc
      integrations/oidc/accounts.cc integrations/oidc/fetch.cc integrations/oidc/provider_store.cc
      integrations/oidc/providers.cc
      observe/recent_log.cc observe/usage_meter.cc
    DEPS s3_logic ballast_rabbitmq catalog PkgConfig::LDAP ballast_rdkafka)
  target_link_libraries(s3 PUBLIC resolv)  # needed before glibc 2.34; otherwise the linker drops it
endif()
