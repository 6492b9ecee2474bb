# OpenID Connect.

# Settings, tokens and the rights that claims give. Pure.
ballast_library(s3_oidc_tokens
  SOURCES json_fields.cc provider.cc token.cc
  DEPS ballast_cjose common_security s3_http s3_policy)

if(BALLAST_GRPC)
  ballast_library(s3_oidc SOURCES provider_store.cc DEPS client s3_curl s3_oidc_tokens)
  ballast_library(s3_openid_settings SOURCES ../openid_settings.cc DEPS s3_oidc)
endif()
