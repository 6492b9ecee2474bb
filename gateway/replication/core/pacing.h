// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast::replication {

// The pause after failures, which doubles from 50 ms to 10 s until there is a success.
class Backoff {
 public:
  // Failures during a pause are those of requests from before it, and do not extend it. Returns whether one began.
  bool OnFailure(SteadyTime now) {
    if (now < until_) return false;
    pause_ = std::clamp(pause_ * 2, absl::Milliseconds(50), absl::Seconds(10));
    until_ = now + pause_;
    return true;
  }
  void OnSuccess() { *this = {}; }

  bool failing() const { return pause_ > absl::ZeroDuration(); }
  absl::Duration Remaining(SteadyTime now) const {
    return now < until_ ? until_ - now : absl::ZeroDuration();
  }

 private:
  absl::Duration pause_;
  SteadyTime until_;
};

// Spaces out transmissions so that they keep to a rate, in the order of their reservations.
class Throttle {
 public:
  // How long to wait before these bytes are sent. A rate of 0 is unlimited.
  absl::Duration Reserve(uint64_t bytes, uint64_t bytes_per_second, SteadyTime now) {
    if (bytes_per_second == 0 || bytes == 0) return absl::ZeroDuration();
    // Senders that wake up late may catch up, but idle time is not saved for later.
    if (free_ + kBurst < now) free_ = now - kBurst;
    free_ =
        free_ + absl::Seconds(static_cast<double>(bytes) / static_cast<double>(bytes_per_second));
    return std::max(free_ - now, absl::ZeroDuration());
  }

 private:
  static constexpr absl::Duration kBurst = absl::Milliseconds(100);

  SteadyTime free_;
};

}  // namespace ballast::replication
