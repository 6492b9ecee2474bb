# SPDX-License-Identifier: Apache-2.0
# Tests of OpenID Connect.
ballast_test(oidc_test LABEL unit SOURCES identity_test.cc relying_party_test.cc service_accounts_test.cc signer.cc token_test.cc
  DEPS s3_logic test_support)
if(BALLAST_GRPC)
  ballast_test(openid_settings_test LABEL integration SOURCES settings_test.cc DEPS s3 test_support)
endif()
