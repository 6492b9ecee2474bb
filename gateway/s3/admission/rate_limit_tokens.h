// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"
#include "common/base/steady_time.h"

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
