// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "common/types/erasure_profile.h"

// Which small chunks should share parity, which is as long as the longest of them. Pure.

namespace ballast::master {

// Consecutive positions in a list of lengths.
struct LengthGroup {
  size_t first = 0;
  size_t count = 0;
  friend bool operator==(const LengthGroup&, const LengthGroup&) = default;
};

// A *tight* bundle has all k members, and pads them by at most 1/8 and a few bytes. Others are *loose*.
bool IsTight(absl::Span<const uint32_t> lengths, ErasureProfile profile);

// Disjoint tight groups. Requires: `lengths` descend, and the profile has parity.
std::vector<LengthGroup> PlanTightGroups(absl::Span<const uint32_t> lengths,
                                         ErasureProfile profile);

// The groups of up to k that take the least space, if a chunk in none has `replicas`. Requires the same.
std::vector<LengthGroup> PlanLooseGroups(absl::Span<const uint32_t> lengths, ErasureProfile profile,
                                         uint32_t replicas);

}  // namespace ballast::master
