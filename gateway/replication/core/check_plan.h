// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/strings/string_view.h"
#include "gateway/replication/core/check_state.h"
#include "gateway/s3/model/check_budget.h"

// When the background check runs, and what it reads (docs/internals/protocols/copy_check.md). Pure.

namespace ballast::replication {

// What the checks of a destination have used in the current interval.
struct CheckUsage {
  uint64_t since_unix_ms = 0;
  uint64_t requests = 0;
  uint64_t bytes = 0;
};

// Starts a new interval if the last has ended. Overdrafts are carried over, and savings are not.
CheckUsage AdvanceUsage(const CheckUsage& usage, const s3::CheckBudget& budget,
                        uint64_t now_unix_ms);

// Whether a pass is to begin or continue, for a target that has had its rules since `since_unix_ms`.
bool IsCheckDue(const CheckState& state, const s3::CheckBudget& budget, uint64_t since_unix_ms,
                uint64_t now_unix_ms);

// The ranges to read of a key with these versions, in one of a destination's `target_count` buckets.
// While a bucket does not change, successive passes read every byte of it.
std::vector<DataRange> PlanSample(const CheckState& state, const s3::CheckBudget& budget,
                                  const CheckUsage& usage, size_t target_count,
                                  absl::string_view key, const std::vector<DataRange>& versions);

}  // namespace ballast::replication
