// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "node/disks/disk_probe.h"
#include "node/disks/disk_survey.h"

// The steps of a start for disks that are absent, unmounted, unreadable, hung or replaced.

namespace ballast::standalone {

// Reads what this machine remembers of the store. Errors as HostMemory::CheckStoreIsHere.
// The result refers to `probe`.
absl::StatusOr<HostView> ConsultHost(const std::vector<std::string>& directories,
                                     const DiskProbe& probe, bool degraded);

// The disks from `ballast disk add`, as backup::FindAddedDisks. If all `named` ones are empty, the host
// record leads to them.
std::vector<std::string> FindUnnamedDisks(FileSystem& fs, const std::vector<std::string>& named,
                                          const DiskProbe& probe);

// Where this machine remembers the store; empty if nowhere. It may not exist yet.
std::string FindHostDirectory(const DiskProbe& probe);

// A StartWatchdog::Check. Changes nothing.
absl::Status CheckStartWithout(const std::vector<std::string>& responding,
                               const std::vector<std::string>& hung, bool degraded);

// The refusal of a start without this disk.
absl::Status DiskMissing(const std::string& path);

// FAILED_PRECONDITION if the last disk at this path was removed. Only `ballast disk add` takes a new one
// there, because a command line that still names the path does not ask for that.
absl::Status CheckPlaceIsNotRemoved(const v1::Registry& registry, const std::string& path);

// FAILED_PRECONDITION unless mirror::ProveNewest holds for the surveyed directories. `missing` are
// the store's disks that were looked for in vain. If nothing is missing, copies that are stale or
// have diverged are left for the mirror to report.
absl::Status CheckMetadataIsNewest(FileSystem& fs, const Survey& survey,
                                   const std::set<std::string>& missing);

}  // namespace ballast::standalone
