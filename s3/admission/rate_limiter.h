// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/types/objects/rate_limits.h"

namespace ballast::s3 {

// A token bucket that holds one second of its rate. Tokens can be taken before they exist, which
// reserves them, so callers that wait for Delay() are served in order. Pure.
class TokenBucket {
 public:
  // Adds the tokens that have accrued until `now`, and sets the rate from then on. 0: unlimited.
  void Advance(SteadyTime now, uint64_t per_second) {
    if (now > updated_) {
      used_ = std::max(0.0, used_ - rate_ * absl::ToDoubleSeconds(now - updated_));
      updated_ = now;
    }
    const auto rate = static_cast<double>(per_second);
    // What a higher rate has allowed must not take longer to repay.
    if (rate < rate_) used_ *= rate / rate_;
    rate_ = rate;
  }

  // The time until it has this many.
  absl::Duration Delay(uint64_t tokens) const {
    const double missing = used_ + static_cast<double>(tokens) - rate_;
    return rate_ == 0 || missing <= 0 ? absl::ZeroDuration() : absl::Seconds(missing / rate_);
  }
  void Take(uint64_t tokens) { used_ += rate_ == 0 ? 0 : static_cast<double>(tokens); }
  void Refund(uint64_t tokens) { used_ = std::max(0.0, used_ - static_cast<double>(tokens)); }

 private:
  double rate_ = 0;
  double used_ = 0;  // it has rate_ - used_ tokens
  SteadyTime updated_;
};

}  // namespace ballast::s3

// Enforces the rate limits of users and buckets at one endpoint (docs/operations/load.md).

namespace ballast::metrics {
class Samples;
}  // namespace ballast::metrics

namespace ballast::s3 {

enum class LimitScope { kUser, kBucket };

// The allowances that all requests share. Thread-safe; it outlives its throttles.
class RateLimiter {
 public:
  struct Options {
    absl::Duration delay_max = absl::Seconds(20);  // before a request starts
    size_t waiters_max = 512;                      // one user or bucket may have half of them
    // The current limits, for transfers that outlast a change. Absent: unknown. It may block.
    std::function<std::optional<RateLimits>(LimitScope, const std::string&)> look_up = nullptr;
    // Pauses a transfer, for a fraction of a second as a rule. Required.
    std::function<void(absl::Duration)> sleep = nullptr;
  };

  RateLimiter(Options options, Clock& clock) : options_(std::move(options)), clock_(clock) {}

  void Collect(metrics::Samples& samples) const;

 private:
  friend class Throttle;

  struct Account {
    void Advance(SteadyTime now);

    LimitScope scope = LimitScope::kUser;  // constant, like the name
    std::string name;
    RateLimits limits;
    SteadyTime limits_read;
    size_t in_flight = 0;
    TokenBucket requests;
    TokenBucket bytes;
    // A copy cannot be paced, and its debt must not stall the transfers in flight.
    TokenBucket copied_bytes;
  };
  struct Totals {
    size_t waiting = 0;
    uint64_t refused = 0;
    absl::Duration delay;
  };

  Totals& TotalsOf(const Account& account) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return totals_[static_cast<size_t>(account.scope)];
  }
  // SlowDown unless one more request of the account may wait so long.
  absl::Status CheckMayWait(const Account& account, absl::Duration delay)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void EndWait(const Account& account, absl::Duration delay) ABSL_LOCKS_EXCLUDED(mu_);
  void RefreshLimits(Account& account) ABSL_LOCKS_EXCLUDED(mu_);

  const Options options_;
  Clock& clock_;
  mutable absl::Mutex mu_;
  // Of those that have had a limit.
  std::map<std::pair<LimitScope, std::string>, Account> accounts_ ABSL_GUARDED_BY(mu_);
  std::array<Totals, 2> totals_ ABSL_GUARDED_BY(mu_);  // by scope
};

// The limits of one request. Without any, it takes no lock and allocates nothing. Belongs to one
// thread at a time.
class Throttle {
 public:
  // Delays the start of the request, without an admission slot. Its error ends the request.
  using Pause = std::function<absl::Status(absl::Duration)>;

  Throttle(RateLimiter& limiter, Pause pause) : limiter_(limiter), pause_(std::move(pause)) {}
  ~Throttle();
  Throttle(const Throttle&) = delete;
  Throttle& operator=(const Throttle&) = delete;

  // Counts the request, once for each user or bucket, and waits for its turn. SlowDown.
  absl::Status Admit(LimitScope scope, const std::string& name, const RateLimits& limits) {
    if (limits.any() && status_.ok()) status_ = Join(scope, name, limits);
    return status_;
  }
  // The first failure of Admit.
  const absl::Status& status() const { return status_; }
  // Waits until earlier copies are paid for, and counts the bytes of this one, once. SlowDown.
  absl::Status AdmitCopy(uint64_t bytes);
  // For a request that is denied after all: it no longer counts for any bucket.
  void RefundBuckets();

  // How much to transfer between calls of Pace, so that the client sees steady progress.
  size_t PieceBytes() const;
  // Counts bytes of a body, and waits as long as they take.
  void Pace(uint64_t bytes);

 private:
  using Account = RateLimiter::Account;

  absl::Status Join(LimitScope scope, const std::string& name, const RateLimits& limits);
  // Requires: the caller has counted this request as waiting.
  absl::Status Wait(const Account& account, absl::Duration delay);

  RateLimiter& limiter_;
  const Pause pause_;
  std::vector<Account*> accounts_;  // their fields are guarded by the limiter's mutex
  bool paces_ = false;
  bool copies_ = false;
  absl::Status status_;
};

}  // namespace ballast::s3
