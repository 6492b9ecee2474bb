// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <semaphore.h>
#include <time.h>

#include <algorithm>
#include <cerrno>

#include "absl/time/time.h"

namespace ballast {

// Wakes a thread without a lock that it would have to wait for next: one thread switch, where a condition
// variable often takes three. Waits end by the steady clock, not by the wall clock as Abseil's do.
//
// Thread-safe. What was written before a Post is seen after the wait that it ends, and who has waited may destroy
// this at once.
class Semaphore {
 public:
  explicit Semaphore(unsigned posted = 0) { sem_init(&semaphore_, /*pshared=*/0, posted); }
  ~Semaphore() { sem_destroy(&semaphore_); }
  Semaphore(const Semaphore&) = delete;
  Semaphore& operator=(const Semaphore&) = delete;

  // Ends one wait: one that is under way, or the next.
  void Post() { sem_post(&semaphore_); }

  // False: `at_most` (cut to a year) is over.
  bool WaitFor(absl::Duration at_most) {
    timespec end;
    clock_gettime(CLOCK_MONOTONIC, &end);
    end = absl::ToTimespec(absl::DurationFromTimespec(end) +
                           std::clamp(at_most, absl::ZeroDuration(), absl::Hours(24 * 365)));
    while (sem_clockwait(&semaphore_, CLOCK_MONOTONIC, &end) != 0) {
      if (errno != EINTR) return false;
    }
    return true;
  }

 private:
  sem_t semaphore_;
};

}  // namespace ballast
