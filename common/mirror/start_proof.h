// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "common/mirror/disk_set.h"
#include "common/mirror/host_record.h"
#include "common/mirror/lineage.h"

// Decides whether a store may start without some of its disks. Pure. The argument is in
// docs/internals/formats/mirror.md.

namespace ballast::mirror {

// OK if no disk that is missing, unreadable or replaced can have acknowledged a write that the
// others lack. `findings` has each directory of the start, also those without any content.
// FAILED_PRECONDITION otherwise, with the reason; or the error of RankCopies.
absl::Status ProveNewest(const std::vector<Finding>& findings, const HostRecord& host);

// The host's record for the epoch of `next`. `disks` have the roles of that epoch, and `device`
// will store the result.
HostRecord PlanHostRecord(const Record& next, const std::vector<DiskState>& disks,
                          const MountTable& mounts, const std::string& device);

// Whether `stored` would let the disks that `next` leaves out start by themselves. If so, that epoch
// must not begin until the record is replaced or removed.
bool VouchesForDropped(const HostRecord& stored, const Record& next,
                       const std::vector<DiskState>& disks);

}  // namespace ballast::mirror
