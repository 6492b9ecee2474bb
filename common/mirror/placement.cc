// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/placement.h"

#include <algorithm>
#include <tuple>

#include "absl/algorithm/container.h"
#include "common/base/byte_units.h"

namespace ballast::mirror {
namespace {

// Above the point where a log refuses to grow, and below what chunk servers leave free.
uint64_t LowWater(const SpaceInfo& space, uint64_t copy_bytes) {
  return std::max(std::min(MiB(16), space.capacity_bytes / 64), copy_bytes / 16);
}

bool CanTakeCopy(const Candidate& disk, uint64_t copy_bytes) {
  return disk.usable && disk.intent == Intent::kUse &&
         disk.space.free_bytes >= SpaceForCopy(disk.space, copy_bytes);
}

// A disk with this intent is needed while better ones have fewer copies.
uint32_t CopiesWanted(Intent intent, uint32_t replicas) {
  if (intent == Intent::kVacate) return 1;
  return std::max(replicas, intent == Intent::kUse ? 2U : 1U);
}

std::vector<size_t> ChooseDisks(const std::vector<Candidate>& disks, uint32_t replicas,
                                uint64_t copy_bytes, size_t dedicated_count) {
  std::vector<size_t> left;
  for (size_t i = 0; i < disks.size(); ++i) {
    if (disks[i].member || CanTakeCopy(disks[i], copy_bytes)) left.push_back(i);
  }
  const auto full = [&](size_t i) {
    return disks[i].space.free_bytes < LowWater(disks[i].space, copy_bytes);
  };
  std::vector<size_t> chosen;
  const auto rank = [&](size_t i) {
    const bool shares_device = absl::c_any_of(
        chosen, [&](size_t other) { return disks[other].space.device == disks[i].space.device; });
    return std::tuple(disks[i].intent, full(i), !disks[i].dedicated, shares_device,
                      !disks[i].member, i);
  };
  while (!left.empty()) {
    const auto best =
        absl::c_min_element(left, [&](size_t a, size_t b) { return rank(a) < rank(b); });
    if (chosen.size() >= CopiesWanted(disks[*best].intent, replicas)) break;
    chosen.push_back(*best);
    left.erase(best);
    if (chosen.size() == dedicated_count &&
        absl::c_all_of(chosen, [&](size_t i) { return disks[i].dedicated; })) {
      break;
    }
  }
  const auto tight = [&](size_t i) { return full(i) || !HasAmpleSpace(disks[i].space); };
  if (chosen.size() >= std::max(replicas, 2U) && absl::c_count_if(chosen, tight) == 1) {
    std::erase_if(chosen, full);
  }
  return chosen;
}

}  // namespace

bool HasAmpleSpace(const SpaceInfo& space) { return space.free_bytes >= 8 * LowWater(space, 0); }

uint64_t SpaceForCopy(const SpaceInfo& space, uint64_t copy_bytes) {
  return copy_bytes + 2 * LowWater(space, copy_bytes);
}

bool IsReplaced(const std::vector<Candidate>& disks, size_t disk, uint32_t replicas,
                size_t dedicated_count) {
  size_t copies = 0;
  size_t dedicated = 0;
  for (size_t i = 0; i < disks.size(); ++i) {
    if (i == disk || !disks[i].member) continue;
    ++copies;
    if (disks[i].dedicated) ++dedicated;
  }
  if (copies == 0) return false;
  return copies >= CopiesWanted(disks[disk].intent, replicas) ||
         (dedicated > 0 && dedicated == dedicated_count);
}

std::optional<Step> PlanStep(const std::vector<Candidate>& disks, uint32_t replicas,
                             uint64_t copy_bytes, size_t dedicated_count) {
  const std::vector<size_t> chosen = ChooseDisks(disks, replicas, copy_bytes, dedicated_count);
  for (const size_t i : chosen) {
    if (!disks[i].member) return Step{.add = true, .disk = i};
  }
  for (size_t i = 0; i < disks.size(); ++i) {
    if (disks[i].member && !absl::c_linear_search(chosen, i)) return Step{.add = false, .disk = i};
  }
  return std::nullopt;
}

}  // namespace ballast::mirror
