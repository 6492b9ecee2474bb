// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "common/types/erasure_profile.h"

namespace ballast {

// The bytes of each disk, by failure domain.
using FailureDomains = std::vector<std::vector<uint64_t>>;

// The most fragments of one stripe that a domain holds if they are spread as evenly as possible, one
// to a disk. `disks`: the number in each domain.
inline uint32_t SpreadLimit(absl::Span<const uint32_t> disks, uint32_t fragments) {
  for (uint32_t limit = 1; limit < fragments; ++limit) {
    uint64_t places = 0;
    for (const uint32_t count : disks) places += std::min(count, limit);
    if (places >= fragments) return limit;
  }
  return fragments;
}

// The bytes of objects that fit; 1+m stands for replicas. If each position of the stripes adds up to
// `row` bytes, a disk can hold at most one row and a domain `per_domain` rows.
inline double UsableBytes(const FailureDomains& domains, ErasureProfile profile,
                          uint32_t per_domain) {
  constexpr int kBisections = 40;
  double fits = 0;
  double too_much = 0;
  for (const auto& disks : domains) {
    for (const uint64_t capacity : disks) too_much += static_cast<double>(capacity);
  }
  for (int i = 0; i < kBisections && too_much > 0; ++i) {
    const double row = (fits + too_much) / 2;
    double rows = 0;
    for (const auto& disks : domains) {
      double held = 0;
      for (const uint64_t capacity : disks) {
        held += std::min(static_cast<double>(capacity) / row, 1.0);
      }
      rows += std::min<double>(held, per_domain);
    }
    (rows >= profile.fragments() ? fits : too_much) = row;
  }
  return fits * profile.data;
}

}  // namespace ballast
