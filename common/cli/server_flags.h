// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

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

// The flag whose value goes to AdoptMemoryBudget.
inline void AddMemoryFlag(FlagSet& flags, uint64_t* bytes) {
  flags.Bytes("--memory-bytes", bytes,
              "Memory from which buffers, caches and queues are sized, 256MiB or more; 0: the "
              "limit of the control group, or the machine's memory");
}

// The flag whose value goes to metrics::StartExporter.
inline void AddMetricsAddressFlag(FlagSet& flags, std::string* address) {
  flags.Address("--metrics-address", address,
                "HOST:PORT at which to serve Prometheus metrics, without authentication; port 0 "
                "picks one (default: off)");
}

}  // namespace ballast
