// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>

#include "protos/admin_groups.pb.h"
#include "protos/cluster_service.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {

// `fixed` is Settings.master_groups. `leaders` has the members of each group that has a leader, as
// that reports them. Pure.
v1::admin::MasterGroups ReportMasterGroups(
    const v1::ListNodesResponse& cluster, const v1::QueryResponse& shards, uint32_t fixed,
    const std::map<uint32_t, v1::GetMembersResponse>& leaders);

}  // namespace ballast::admin
