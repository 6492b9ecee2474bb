// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "bench/metadata/store.h"

namespace ballast::bench {

struct SteadyWrites {
  struct Pause {  // between two acknowledgements; seconds of CLOCK_MONOTONIC
    double begin = 0;
    double end = 0;
  };
  uint64_t count = 0;         // acknowledged
  uint64_t lost = 0;          // of those, cannot be read afterwards
  std::vector<Pause> pauses;  // longer than 5 ms
};

// Writes one new key after another until `stop`, each as soon as the one before is acknowledged; then
// reads them all. A write that is not acknowledged is tried again each 10 ms, at every member.
SteadyWrites WriteSteadily(StoreUser& user, const std::vector<Channel>& members,
                           uint64_t value_bytes, const std::atomic<bool>& stop);

}  // namespace ballast::bench
