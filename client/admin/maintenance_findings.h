// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "client/admin/disk_states.h"
#include "client/admin/findings.h"
#include "client/admin/maintenance_client.h"

namespace ballast::client {

// Findings about repair, drains, rebalancing and quarantined data. Destructive remedies are offered
// only if `all_readable`: every object is known to be readable. Pure.
Findings AssessMaintenance(const ClusterStatus& status, const std::vector<DiskState>& disks,
                           const std::vector<MaintenanceClient::OfGroup>& groups,
                           bool all_readable);

}  // namespace ballast::client
