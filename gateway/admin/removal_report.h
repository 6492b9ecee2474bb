// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "protos/cluster_service.pb.h"
#include "protos/master_service.pb.h"

namespace ballast::admin {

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

}  // namespace ballast::admin
