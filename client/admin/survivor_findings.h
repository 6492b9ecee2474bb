// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/findings.h"
#include "client/admin/machines.h"

// Disks and machines that lack something which a survivor needs. Pure.

namespace ballast::client {

// One for each such disk that has not failed.
Findings AssessIncompleteDisks(const ClusterStatus& status, const Machines& machines);

// One line for each such disk, failed ones included.
std::vector<std::string> DescribeIncompleteDisks(const ClusterStatus& status);

// True for a ballastd that serves, but has no disk from which it could restart.
bool IsIncompleteNode(const ClusterStatus& status, uint64_t process_id);

// One finding for the store if every voter reports that its backups are on its data disks.
std::optional<v1::Finding> AssessBackupLocations(const ClusterStatus& status);

}  // namespace ballast::client
