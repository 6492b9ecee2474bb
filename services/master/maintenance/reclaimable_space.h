// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/types/ids.h"
#include "services/master/fleet/placement.h"

// Where deleted objects take space, and when to reclaim it ahead of writes. Pure.

namespace ballast::master {

class MasterMachine;

// The doomed bytes of the shards served, divided among the servers like a sample of about 2,000 chunks.
std::map<ServerIndex, uint64_t> EstimateDeletedBytes(const MasterMachine& machine);

struct DiskSpace {
  absl::string_view domain;
  uint64_t capacity_bytes = 0;
  uint64_t free_bytes = 0;
  uint64_t deleted_bytes = 0;
  uint64_t compacting_bytes = 0;  // will be free without ending an undo window
};

struct HeadroomPlan {
  uint64_t reclaim_bytes = 0;  // of the oldest deleted objects
  bool exhausted = false;      // writes have outrun reclamation, and are about to lose a disk
};

// For writes that need `width` disks, in as many domains as possible. It plans nothing if enough other disks
// have headroom, or if deleted objects take little of the disks that lack it.
HeadroomPlan PlanHeadroom(absl::Span<const DiskSpace> disks, size_t width);

// What bundling and draining need on a disk before they free anything.
uint64_t WorkingSpaceBytes(uint64_t capacity_bytes);

// For a store with bundles, whose space returns late and at the cost of copying. Deleted objects give way from two
// headrooms on. It is exhausted while the working space is in use and more is to come: `bundling_bytes` on all disks.
HeadroomPlan PlanBundleHeadroom(absl::Span<const DiskSpace> disks, uint64_t bundling_bytes);

// Sets the free space of full candidates to 0, unless that would cost a write to `width` disks a copy, domain or zone.
void HideFullDisks(absl::Span<PlacementCandidate> candidates, size_t width,
                   absl::FunctionRef<bool(const PlacementCandidate&)> is_full);

}  // namespace ballast::master
