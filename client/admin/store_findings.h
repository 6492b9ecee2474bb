// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "client/admin/disk_states.h"
#include "client/admin/findings.h"
#include "client/public/cluster_status.h"

// Findings about the store as a whole, rather than one disk or machine. Pure.
namespace ballast::client {

std::optional<v1::Finding> AssessSecurity(const ClusterStatus& status);

// For a store whose shard controllers have no leader.
v1::Finding AssessLostControllers(const ClusterStatus& status, bool machines_are_silent);

// For a store that is configured to survive no disk. `shared`: it has copies, but on one device.
v1::Finding AssessLackOfRedundancy(const std::vector<DiskState>& disks, bool shared);

// For new objects that get only `copies`. None if a disk or machine has a problem, since its own finding
// has the remedy.
Remedy RemedyForFewDisks(const std::vector<DiskState>& disks, size_t copies);

}  // namespace ballast::client
