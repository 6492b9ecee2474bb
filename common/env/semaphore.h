// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <bit>
#include <cerrno>
#include <cstdint>

#include "absl/time/time.h"

namespace ballast {

// Wakes a thread without a lock that it would have to wait for next: one thread switch, where a condition
// variable often takes three. Waits end by the steady clock, not by the wall clock as Abseil's do, and
// those of a POSIX semaphore before glibc 2.30.
//
// Thread-safe. What was written before a Post is seen after the wait that it ends, and who has waited may destroy
// this at once.
class Semaphore {
 public:
  explicit Semaphore(unsigned posted = 0) : state_(posted) {}
  Semaphore(const Semaphore&) = delete;
  Semaphore& operator=(const Semaphore&) = delete;

  // Ends one wait: one that is under way, or the next.
  void Post() {
    if (state_.fetch_add(1) >= kWaiter) syscall(SYS_futex, &state_, FUTEX_WAKE_PRIVATE, 1);
  }

  // False: `at_most` (cut to a year) is over.
  bool WaitFor(absl::Duration at_most) {
    if (TryTake()) return true;
    timespec end;
    clock_gettime(CLOCK_MONOTONIC, &end);
    end = absl::ToTimespec(absl::DurationFromTimespec(end) +
                           std::clamp(at_most, absl::ZeroDuration(), absl::Hours(24 * 365)));
    state_ += kWaiter;
    bool taken = TryTake();
    for (bool expired = false; !taken && !expired; taken = TryTake()) {
      expired = syscall(SYS_futex, &state_, FUTEX_WAIT_BITSET_PRIVATE, 0, &end, nullptr,
                        FUTEX_BITSET_MATCH_ANY) != 0 &&
                errno == ETIMEDOUT;
    }
    state_ -= kWaiter;
    return taken;
  }

 private:
  static constexpr uint64_t kWaiter = uint64_t{1} << 32;
  static_assert(std::endian::native == std::endian::little, "the futex is the lower half");

  bool TryTake() {
    for (uint64_t state = state_.load(); state % kWaiter != 0;) {
      if (state_.compare_exchange_weak(state, state - 1)) return true;
    }
    return false;
  }

  // waiters * kWaiter + posts. In one word, so that Post reads nothing after it has ended a wait.
  std::atomic<uint64_t> state_;
};

}  // namespace ballast
