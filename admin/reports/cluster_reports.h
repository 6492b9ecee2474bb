// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "client/public/cluster_status.h"
#include "protos/admin_groups.pb.h"
#include "protos/admin_space.pb.h"
#include "protos/cluster_service.pb.h"
#include "protos/master_service.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"
#include "protos/versions.pb.h"

namespace ballast::admin {

// `fixed` is Settings.master_groups. `leaders` has the members of each group that has a leader, as
// that reports them. Pure.
v1::admin::MasterGroups ReportMasterGroups(
    const v1::ListNodesResponse& cluster, const v1::QueryResponse& shards, uint32_t fixed,
    const std::map<uint32_t, v1::GetMembersResponse>& leaders);

struct RemovalEvidence {
  v1::ListServersResponse servers;
  std::vector<v1::DrainState> drains;  // of all groups
  // By server id, for the node's disks that are not alive.
  std::map<std::string, v1::CheckRemovalResponse> costs;
  v1::CheckRemovalResponse forced_cost;  // of all its disks; set if one of `costs` has a loss
  bool has_seat = false;
  bool shards_migrate = false;
};

// "3 objects", or "at least 3 objects" if some shards were not examined.
std::string LostObjectsText(const v1::CheckRemovalResponse& cost);

// FAILED_PRECONDITION if `node` runs, another active one is among the `down` ones, and the rest would have
// no machine to spare. Pure.
absl::Status CheckOthersSuffice(const std::vector<v1::Node>& active, const v1::Node& node,
                                const std::set<uint32_t>& down);

// What the removal of a leaving node waits for, with the remedy if it needs one. Pure.
std::string RemovalWaitsFor(const v1::Node& node, const RemovalEvidence& evidence);

// What the store holds and what takes its disks' space, without the number of buckets. None unless
// `groups` cover all shards. The sums of DiskUse hold even if the inputs are of different moments.
// Pure.
std::optional<v1::admin::Space> AccountSpace(const client::ClusterStatus& status,
                                             absl::Span<const v1::UsageTotals> groups,
                                             uint64_t quarantined_bytes = 0);

}  // namespace ballast::admin
