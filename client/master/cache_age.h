// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"

namespace ballast::client {

// How long a process uses a record of the cluster before it reads it again. Thread-safe.
class CacheAge {
 public:
  static constexpr absl::Duration kMax = absl::Seconds(1);

  // For a value whose read began kMax before `until`.
  static bool IsValid(SteadyTime until, SteadyTime now) {
    const int64_t expired_ns = expired_ns_.load();
    return now < until && (expired_ns == 0 || Nanoseconds(until) > expired_ns);
  }

  // Returns when no process uses a value that was read before the call.
  static void AwaitExpiry() { expired_ns_ == 0 ? absl::SleepFor(kMax) : ExpireForTest(); }

  // Invalidates this process's values. It declares that there is no other process to wait for.
  static void ExpireForTest() {
    const int64_t until_ns = Nanoseconds(RealClock().SteadyNow() + kMax);
    int64_t known_ns = expired_ns_;
    while (known_ns < until_ns && !expired_ns_.compare_exchange_weak(known_ns, until_ns)) {
    }
  }

 private:
  static int64_t Nanoseconds(SteadyTime time) {
    return absl::ToInt64Nanoseconds(time - SteadyTime());
  }

  static inline std::atomic<int64_t> expired_ns_ = 0;
};

}  // namespace ballast::client
