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
#include "common/env/clock.h"
#include "gateway/s3/http/s3_error.h"
#include "gateway/s3/oidc/fetch.h"
#include "gateway/s3/oidc/provider.h"
#include "gateway/s3/oidc/token.h"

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

}  // namespace ballast::s3::oidc
