// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/env/file_system.h"

// Decides which disks hold the metadata. Pure.

namespace ballast::mirror {

// What the store wants of a disk, best first.
enum class Intent {
  kUse,
  kAvoid,   // draining or suspect: keeps its copy only while no other disk can take it
  kVacate,  // removed: keeps its copy only if that is the last one
};

struct Candidate {
  bool member = false;  // holds a current copy
  bool usable = false;  // can be written
  Intent intent = Intent::kUse;
  SpaceInfo space;
  bool dedicated = false;  // a metadata directory
};

struct Step {
  bool add = false;  // otherwise remove
  size_t disk = 0;
  friend bool operator==(const Step&, const Step&) = default;
};

// Enough to be worth continuing on this disk without a full one.
bool HasAmpleSpace(const SpaceInfo& space);

// The free space that a disk needs to be given a copy.
uint64_t SpaceForCopy(const SpaceInfo& space, uint64_t copy_bytes);

// Whether the other disks have all the copies that are wanted, so that the one on `disk` may be deleted.
// The arguments are those of PlanStep.
bool IsReplaced(const std::vector<Candidate>& disks, size_t disk, uint32_t replicas,
                size_t dedicated_count);

// The next step towards `replicas` copies of `copy_bytes` each, and at least two where there are
// two good disks. Prefers distinct devices, then existing copies, then the given order. Adds before
// it removes and never removes the last copy. A full disk blocks all new writes, so one such copy is
// left to become stale if the others have space.
//
// Dedicated disks come first. The store has `dedicated_count` of them, missing ones included; while all
// of those hold a copy, no other disk does, even if that leaves fewer than `replicas`.
std::optional<Step> PlanStep(const std::vector<Candidate>& disks, uint32_t replicas,
                             uint64_t copy_bytes, size_t dedicated_count = 0);

}  // namespace ballast::mirror
