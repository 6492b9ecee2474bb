// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>

#include "absl/status/status.h"
#include "admin/methods/call.h"
#include "protos/admin_cluster.pb.h"
#include "protos/cluster_service.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {

// Sets `master_groups`. Requires: the response has the settings.
absl::Status AddMasterGroups(Call& call, api::GetStatusResponse& response);

}  // namespace ballast::admin
