// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "client/admin/member_status.h"

namespace ballast::client {

// For `ballast status`: one line for each group whose feature level is below the highest that any
// member of the cluster supports, with the members that hold it back. Empty outside an upgrade.
std::string UpgradeText(const std::vector<ControllerStatus>& controllers,
                        const std::vector<MemberStatus>& masters);

}  // namespace ballast::client
