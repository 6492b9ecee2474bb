# OpenID Connect.

# Settings, tokens, and the protocol. No cluster, no gRPC and no HTTP client.
ballast_library(s3_oidc_protocol
  SOURCES discovery.cc identity.cc json_fields.cc provider.cc relying_party.cc service_accounts.cc token.cc
  DEPS ballast_cjose common_security s3_http s3_policy)

if(BALLAST_GRPC)
  ballast_library(s3_oidc SOURCES accounts.cc fetch.cc provider_store.cc providers.cc
    DEPS client common_cli s3_curl s3_oidc_protocol)
endif()
