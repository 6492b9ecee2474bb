// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "protos/admin_cluster.pb.h"
#include "protos/maintenance.pb.h"

namespace ballast::client {

// The text of `ballast status`. Pure.

// The number of lines does not grow with the disks, groups, buckets or findings.
std::string StatusSummaryText(const v1::admin::GetStatusResponse& status);

// The text of `ballast status --verbose`. Pure.

// Contains the text of every finding.
std::string StatusDetailsText(const v1::admin::GetStatusResponse& status);

// One line for each.
std::string DrainsText(const std::vector<v1::DrainState>& drains);

// "1.0 MiB/s, ETA 5s", or "waiting" while nothing is copied for a reason that `repair` names.
std::string RepairPaceText(const v1::RepairState& repair);

}  // namespace ballast::client
