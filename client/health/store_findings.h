// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/disk_states.h"
#include "client/admin/redundancy.h"
#include "client/health/findings.h"
#include "client/public/cluster_status.h"

namespace ballast::client {

// Findings about the store as a whole, rather than one disk or machine. Pure.

std::optional<v1::Finding> AssessSecurity(const ClusterStatus& status);

// For a store whose shard controllers have no leader.
v1::Finding AssessLostControllers(const ClusterStatus& status, bool machines_are_silent);

// For a store that is configured to survive no disk. Its remedy lowers the protection of nothing.
v1::Finding AssessLackOfRedundancy(const v1::Settings& settings,
                                   const std::vector<DiskState>& disks, const Redundancy& found);

// "3 objects have no readable copy", and the buckets that are most likely to have them.
std::string UnreadableText(const v1::Settings& settings, uint64_t objects);

// For new objects that get only `copies`. None if a disk or machine has a problem, since its own finding
// has the remedy.
Remedy RemedyForFewDisks(const ClusterStatus& status, const std::vector<DiskState>& disks,
                         size_t copies);

// Disks and machines that lack something which a survivor needs. Pure.

// One for each such disk that has not failed.
Findings AssessIncompleteDisks(const ClusterStatus& status, const Machines& machines);

// One line for each such disk, failed ones included.
std::vector<std::string> DescribeIncompleteDisks(const ClusterStatus& status);

// True for a ballastd that serves, but has no disk from which it could restart.
bool IsIncompleteNode(const ClusterStatus& status, uint64_t process_id);

// One finding for the store if every voter reports that its backups are on its data disks.
std::optional<v1::Finding> AssessBackupLocations(const ClusterStatus& status);

}  // namespace ballast::client
