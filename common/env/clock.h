// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast {

// The only source of time. Thread-safe. Cores take times as arguments and never hold a Clock.
class Clock {
 public:
  virtual ~Clock() = default;
  // Never goes backwards. Continues while the process is stopped (CLOCK_BOOTTIME), so that a
  // paused process can notice its pause.
  virtual SteadyTime SteadyNow() = 0;
  // For people only (object times shown by `stat`); may jump; decides nothing.
  virtual absl::Time WallNow() = 0;
};

// The machine's clock; lives for ever.
Clock& RealClock();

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
