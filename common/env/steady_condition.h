// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <mutex>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/env/clock.h"

namespace ballast {

// Waits with a time limit for something that a mutex guards. Abseil's own (AwaitWithTimeout,
// WaitForNotificationWithTimeout) end by the wall clock: one that is set back by an hour in the
// meantime makes them an hour longer. So do those of std::condition_variable if libstdc++ was built
// for glibc before 2.30, as conda-forge's is. This one ends by the steady clock.
//
// Unlike absl::Condition it does not notice changes by itself: whoever changes what is waited for
// calls NotifyAll, with or without the lock. Waits without a limit are Abseil's business.
class SteadyCondition {
 public:
  // Until `holds()`, which runs with `mu` held, or for `at_most`. Returns holds().
  template <typename Holds>
  bool WaitFor(absl::Mutex& mu, absl::Duration at_most, const Holds& holds)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    Lockable lock{mu};
    return WaitUntilItHolds(lock, at_most, holds);
  }

  template <typename Holds>
  bool WaitFor(std::unique_lock<std::mutex>& lock, absl::Duration at_most, const Holds& holds) {
    return WaitUntilItHolds(lock, at_most, holds);
  }

  // Until NotifyAll or for `at_most`, with `lock` released. It may also return earlier.
  template <typename Lock>
  void WaitOnce(Lock& lock, absl::Duration at_most) {
    const uint32_t seen = state_.fetch_or(kHasWaiters) | kHasWaiters;
    lock.unlock();
    SleepWhile(seen, at_most);
    lock.lock();
  }

  void NotifyAll();

 private:
  static constexpr absl::Duration kWaitMax = absl::Hours(24 * 365);
  static constexpr uint32_t kHasWaiters = 1;

  // An absl::Mutex as the standard library wants it.
  struct Lockable {
    absl::Mutex& mu;
    void lock() ABSL_NO_THREAD_SAFETY_ANALYSIS { mu.Lock(); }
    void unlock() ABSL_NO_THREAD_SAFETY_ANALYSIS { mu.Unlock(); }
  };

  template <typename Lock, typename Holds>
  bool WaitUntilItHolds(Lock& lock, absl::Duration at_most,
                        const Holds& holds) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    const SteadyTime end = RealClock().SteadyNow() + std::min(at_most, kWaitMax);
    while (!holds()) {
      const absl::Duration left = end - RealClock().SteadyNow();
      if (left <= absl::ZeroDuration()) {
        return false;
      }
      WaitOnce(lock, left);
    }
    return true;
  }

  void SleepWhile(uint32_t state, absl::Duration at_most);

  // A futex: twice the number of notifications that found waiters, plus kHasWaiters.
  std::atomic<uint32_t> state_ = 0;
};

}  // namespace ballast
