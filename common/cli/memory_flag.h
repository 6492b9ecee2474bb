// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "common/cli/command_line.h"

namespace ballast {

// The flag whose value goes to AdoptMemoryBudget.
inline void AddMemoryFlag(FlagSet& flags, uint64_t* bytes) {
  flags.Bytes("--memory-bytes", bytes,
              "Memory from which buffers, caches and queues are sized, 256MiB or more; 0: the "
              "limit of the control group, or the machine's memory");
}

}  // namespace ballast
