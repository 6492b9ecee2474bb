// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/mirror/disk_set.h"
#include "common/mirror/mount_table.h"
#include "common/mirror/record.h"

namespace ballast::mirror {

// What a machine keeps about a store outside its disks (common/mirror/FORMATS.md). Pure.

struct HostDisk {
  std::string path;
  Location location = {};      // when it was last in use
  bool in_use = false;         // in the record's epoch, with a copy or as a witness
  bool holds_copy = false;     // implies in_use
  bool shares_device = false;  // with this record, while another disk does not
  friend bool operator==(const HostDisk&, const HostDisk&) = default;
};

struct HostRecord {
  uint64_t epoch = 0;  // the last one that the machine saw begin; 0: there is no record
  std::vector<HostDisk> disks;

  const HostDisk* Find(absl::string_view path) const;
  friend bool operator==(const HostRecord&, const HostRecord&) = default;
};

std::string EncodeHostRecord(const HostRecord& record);
// DATA_LOSS: damaged, or of another version.
absl::StatusOr<HostRecord> DecodeHostRecord(absl::string_view bytes);

// Decides whether a store may start without some of its disks. Pure. The argument is in
// common/mirror/FORMATS.md.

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
