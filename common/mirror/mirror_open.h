// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/mirror/record.h"

// Decides how a store can continue from a stale copy after all current ones were lost. Pure.

namespace ballast::mirror {

struct StaleStart {
  size_t disk = 0;
  // Makes that disk's copy the current one. It covers all witnesses, but no copy that has later
  // writes: if one of those returns, the two have diverged and neither is overwritten.
  Record record;
};

// The possible starts, newest copy first. `kept` has the epochs of the copies that witnesses keep, by
// index of `findings`; without any there is no start. `new_epoch` is an unused id.
std::vector<StaleStart> PlanStaleStarts(const std::vector<Finding>& findings,
                                        std::map<size_t, uint64_t> kept, uint64_t new_epoch);

}  // namespace ballast::mirror
