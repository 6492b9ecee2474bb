// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/time/time.h"

namespace ballast {

struct WallReading {
  absl::Time time;
  bool synchronized = false;
};

// The wall clock, and whether the kernel reports that a time service has synchronized it. Needs no
// privilege; if a sandbox refuses the call, the clock counts as not synchronized. Thread-safe.
WallReading ReadWallClock();

// Until this is called with true, the kernel is not asked and no reading is synchronized.
void UseClockSync(bool use);

}  // namespace ballast
