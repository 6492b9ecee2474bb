// SPDX-License-Identifier: Apache-2.0
#include "common/env/steady_condition.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <climits>
#include <ctime>

namespace ballast {

void SteadyCondition::NotifyAll() {
  uint32_t state = state_.load();
  // If the exchange fails, another notification wakes the same waiters.
  if ((state & kHasWaiters) != 0 && state_.compare_exchange_strong(state, state + 1)) {
    syscall(SYS_futex, &state_, FUTEX_WAKE_PRIVATE, INT_MAX);
  }
}

void SteadyCondition::SleepWhile(uint32_t state, absl::Duration at_most) {
  // The kernel measures this relative timeout by CLOCK_MONOTONIC.
  const timespec timeout = absl::ToTimespec(std::clamp(at_most, absl::ZeroDuration(), kWaitMax));
  syscall(SYS_futex, &state_, FUTEX_WAIT_PRIVATE, state, &timeout);
}

}  // namespace ballast
