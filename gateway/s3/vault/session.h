// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/base/steady_time.h"
#include "gateway/s3/vault/http.h"
#include "gateway/s3/vault/reply.h"
#include "gateway/s3/vault/settings.h"

namespace ballast::s3::vault {

// Authenticated requests: holds a token, and replaces it when Vault refuses it. Thread-safe.
// Failure: UNAVAILABLE and PERMISSION_DENIED, as in Transit.
class Session {
 public:
  Session(Settings settings, std::function<bool()> cancelled)
      : settings_(std::move(settings)), http_(settings_, std::move(cancelled)) {}

  const Settings& settings() const { return settings_; }
  // A GET if `fields` is absent. The result's status is never 403.
  absl::StatusOr<Reply> Call(const std::string& path, const std::optional<Fields>& fields);
  void RenewIfDue();
  // With the entry's name before `text`.
  absl::Status Error(absl::StatusCode code, absl::string_view text) const;

 private:
  struct Token {
    std::string value;
    SteadyTime obtained;
    SteadyTime renew_at;
  };
  // The last login, if it failed. The same secret is not tried again before `retry_at`.
  struct Refusal {
    std::string secret;
    absl::Status status;
    absl::Duration pause;
    SteadyTime retry_at;
  };

  absl::StatusOr<Reply> Send(const std::string& path, const std::string& token,
                             const std::optional<Fields>& fields);
  absl::StatusOr<std::string> ReadSecret() const;
  absl::StatusOr<Token> CurrentToken();
  absl::StatusOr<Token> LogIn();

  const Settings settings_;
  Http http_;
  absl::Mutex mu_;
  Token token_ ABSL_GUARDED_BY(mu_);
  Refusal refusal_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::vault
