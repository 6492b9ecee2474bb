// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <vector>

#include "client/admin/disk_states.h"
#include "client/admin/findings.h"
#include "client/admin/maintenance_client.h"

namespace ballast::client {

// What `--erasure compact` would save in a healthy store of ballastd. None if that is nothing, if
// the data would survive less, or if the store has an erasure setting. Pure.
std::optional<v1::Finding> AssessSavings(const ClusterStatus& status,
                                         const std::vector<DiskState>& disks,
                                         const std::vector<MaintenanceClient::OfGroup>& groups);

}  // namespace ballast::client
