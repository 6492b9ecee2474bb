// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "catalog/protocol/s3_error.h"
#include "common/env/clock.h"
#include "s3/integrations/oidc/fetch.h"
#include "s3/integrations/oidc/provider.h"

namespace ballast::s3::oidc {

inline constexpr ErrorCode kProviderFailed{"IDPCommunicationError", 400};

// IDPCommunicationError with a message that names the provider.
absl::Status ProviderFailed(const Provider& provider, absl::string_view problem);

// What a provider publishes. An endpoint that it lacks is empty.
struct Metadata {
  std::string issuer;
  KeySet keys;
  std::string authorization_endpoint = "";
  std::string token_endpoint = "";
  std::string userinfo_endpoint = "";
  bool secret_in_form = false;  // the token endpoint does not take basic authentication
  std::vector<std::string> scopes = {};
};

// Fetches and caches the discovery documents and keys of providers, when they are first needed.
//
// Guarantees: a provider gets one fetch at a time, and none within kPause after the last, so callers without
// credentials cannot flood it. One that is down blocks a bounded number of threads. Thread-safe.
class Discovery {
 public:
  static constexpr absl::Duration kPause = absl::Seconds(3);
  static constexpr absl::Duration kRefreshAfter = absl::Minutes(5);
  static constexpr absl::Duration kUsableFor = absl::Hours(24);  // while the provider is down
  static constexpr int kWaitersMax = 32;

  Discovery(Fetcher fetch, Clock& clock) : fetch_(std::move(fetch)), clock_(clock) {}

  // `stale`: an earlier result that lacks a key, which is replaced unless that is too soon.
  // IDPCommunicationError.
  absl::StatusOr<std::shared_ptr<const Metadata>> Get(const Provider& provider,
                                                      const Metadata* stale = nullptr);

 private:
  struct Entry {
    Provider provider;
    std::shared_ptr<const Metadata> metadata = nullptr;
    absl::Status error = {};  // of the last fetch
    SteadyTime fetched_at = {};
    SteadyTime next_fetch_at = {};
    bool fetching = false;
  };

  absl::StatusOr<Metadata> Load(const Provider& provider) const;

  const Fetcher fetch_;
  Clock& clock_;
  absl::Mutex mu_;
  absl::CondVar fetched_;
  int waiters_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<std::string, std::shared_ptr<Entry>> entries_ ABSL_GUARDED_BY(mu_);  // by name
};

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
