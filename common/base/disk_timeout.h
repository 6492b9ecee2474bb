// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>

#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast {

// How long a disk may take for one operation before others stop waiting for it: twice as long as its slowest
// one in the last hour or two, and at least a second. So a disk that is always slow is waited for, and one
// that suddenly hangs is not. Pure; not thread-safe.
class DiskTimeout {
 public:
  static constexpr absl::Duration kShortest = absl::Seconds(1);

  explicit DiskTimeout(absl::Duration longest) : longest_(longest) {}

  // An operation that took more than half of the longest timeout was a hang, and says nothing about speed.
  void Record(absl::Duration took, SteadyTime now) {
    if (now - period_start_ >= kPeriod) {
      previous_ = now - period_start_ < 2 * kPeriod ? current_ : absl::ZeroDuration();
      current_ = absl::ZeroDuration();
      period_start_ = now;
    }
    if (2 * took <= longest_) current_ = std::max(current_, took);
  }

  absl::Duration Get() const {
    return std::min(std::max(2 * std::max(current_, previous_), kShortest), longest_);
  }

 private:
  static constexpr absl::Duration kPeriod = absl::Hours(1);

  absl::Duration longest_;
  SteadyTime period_start_;
  absl::Duration current_;  // the slowest operation of this period
  absl::Duration previous_;
};

}  // namespace ballast
