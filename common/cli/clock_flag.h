// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/cli/command_line.h"

namespace ballast {

// The flag whose opposite goes to UseClockSync.
inline void AddClockFlag(FlagSet& flags, bool* ignore) {
  flags
      .Bool("--ignore-clock-sync", ignore,
            "Do not trust a synchronized clock: downtime delays expiry and prolongs object locks "
            "until 'ballast clock --confirm'")
      .Environment("BALLAST_IGNORE_CLOCK_SYNC");
}

}  // namespace ballast
