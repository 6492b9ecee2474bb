// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "protos/cluster_service.pb.h"
#include "protos/master_service.pb.h"

namespace ballast::admin {

struct RemovalEvidence {
  v1::ListServersResponse servers;
  std::vector<v1::DrainState> drains;  // of all groups
  // By server id, for the node's disks that are not alive.
  std::map<std::string, v1::CheckRemovalResponse> costs;
  bool has_seat = false;
  bool shards_migrate = false;
};

// What the removal of a leaving node waits for, with the remedy if it needs one. Pure.
std::string RemovalWaitsFor(const v1::Node& node, const RemovalEvidence& evidence);

}  // namespace ballast::admin
