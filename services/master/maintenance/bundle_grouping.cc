// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/bundle_grouping.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "common/types/bundle.h"

namespace ballast::master {
namespace {

constexpr uint64_t kTightPaddingOneIn = 8;
constexpr uint64_t kTightPaddingBytes = 256;  // for each member

}  // namespace

bool IsTight(absl::Span<const uint32_t> lengths, ErasureProfile profile) {
  if (lengths.size() != profile.data) return false;
  const uint64_t sum = absl::c_accumulate(lengths, uint64_t{0});
  const uint64_t padding = *absl::c_max_element(lengths) * lengths.size() - sum;
  return padding <= sum / kTightPaddingOneIn + kTightPaddingBytes * lengths.size();
}

std::vector<LengthGroup> PlanTightGroups(absl::Span<const uint32_t> lengths,
                                         ErasureProfile profile) {
  std::vector<LengthGroup> groups;
  for (size_t first = 0; first < lengths.size();) {
    const bool tight = IsTight(lengths.subspan(first, profile.data), profile);
    if (tight) groups.push_back({first, profile.data});
    first += tight ? profile.data : 1;
  }
  return groups;
}

std::vector<LengthGroup> PlanLooseGroups(absl::Span<const uint32_t> lengths, ErasureProfile profile,
                                         uint32_t replicas) {
  // Of the chunks from each position on: the least redundancy in bytes, and the size of its first group.
  std::vector<uint64_t> cost(lengths.size() + 1);
  std::vector<size_t> taken(lengths.size(), 1);
  for (size_t first = lengths.size(); first-- > 0;) {
    cost[first] = uint64_t{lengths[first]} * (replicas - 1) + cost[first + 1];
    for (uint32_t count = 2; count <= profile.data && first + count <= lengths.size(); ++count) {
      const uint64_t bundled =
          uint64_t{BundleParityBytes(count, lengths[first])} * profile.parity + cost[first + count];
      if (!ErasureProfile{count, profile.parity}.valid() || bundled >= cost[first]) continue;
      cost[first] = bundled;
      taken[first] = count;
    }
  }
  std::vector<LengthGroup> groups;
  for (size_t first = 0; first < lengths.size(); first += taken[first]) {
    if (taken[first] > 1) groups.push_back({first, taken[first]});
  }
  return groups;
}

}  // namespace ballast::master
