// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"

namespace ballast::testing {

// Polls for a state that no event announces. True as soon as `condition` holds, and false after
// `patience`. The pause between tries leaves the processor to what is awaited.
inline bool PollUntil(const std::function<bool()>& condition, absl::Duration patience) {
  const absl::Time end = absl::Now() + patience;
  const absl::Notification never;
  while (!condition()) {
    if (absl::Now() > end) return false;
    never.WaitForNotificationWithTimeout(absl::Milliseconds(10));
  }
  return true;
}

}  // namespace ballast::testing
