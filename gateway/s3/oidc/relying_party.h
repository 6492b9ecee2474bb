// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/clock.h"
#include "gateway/s3/oidc/discovery.h"
#include "gateway/s3/oidc/fetch.h"
#include "gateway/s3/oidc/json_fields.h"
#include "gateway/s3/oidc/provider.h"
#include "gateway/s3/oidc/token.h"

namespace ballast::s3::oidc {

// The random values of one login. Only the browser that started it may present them.
struct LoginSecrets {
  std::string state;
  std::string nonce;
  std::string verifier;  // of PKCE

  static LoginSecrets Draw();
};

// The store's side of OpenID Connect: it verifies tokens and runs the authorization code flow.
// Thread-safe. Failure: InvalidIdentityToken, ExpiredToken and IDPCommunicationError.
class RelyingParty {
 public:
  RelyingParty(const Fetcher& fetch, Clock& clock)
      : fetch_(fetch), clock_(clock), discovery_(fetch, clock) {}

  // The claims of a valid token. `access_token` is needed if the provider takes claims from userinfo.
  absl::StatusOr<Json> Verify(const Provider& provider, const Token& token,
                              absl::string_view access_token, const std::string& nonce = "");

  // Where the browser starts a login. With `all_scopes`, a provider without scopes asks for all that
  // it supports, as in MinIO.
  absl::StatusOr<std::string> LoginUrl(const Provider& provider, const LoginSecrets& secrets,
                                       bool all_scopes = false);
  // Redeems the code with which the browser returned, and returns the claims of the ID token.
  // `issuer` is the callback's parameter `iss`, if it has one.
  absl::StatusOr<Json> FinishLogin(const Provider& provider, const LoginSecrets& secrets,
                                   absl::string_view code, absl::string_view issuer);

 private:
  absl::StatusOr<Json> Ask(const Provider& provider, absl::string_view endpoint,
                           const FetchRequest& request) const;

  const Fetcher fetch_;
  Clock& clock_;
  Discovery discovery_;
};

// The error and its description that a provider sent, shortened and in one line.
std::string DescribeProviderError(absl::string_view error, absl::string_view description);

}  // namespace ballast::s3::oidc
