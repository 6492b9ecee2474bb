// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "protos/admin_cluster.pb.h"
#include "protos/maintenance.pb.h"

// The text of `ballast status --verbose`. Pure.

namespace ballast::client {

// Contains the text of every finding.
std::string StatusDetailsText(const v1::admin::GetStatusResponse& status);

// One line for each.
std::string DrainsText(const std::vector<v1::DrainState>& drains);

}  // namespace ballast::client
