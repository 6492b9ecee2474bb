// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/types/erasure_profile.h"

namespace ballast {

// The bytes of each disk, by failure domain.
using FailureDomains = std::vector<std::vector<uint64_t>>;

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
