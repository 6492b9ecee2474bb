// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "protos/cluster_service.pb.h"
#include "protos/master_status.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

// What `ballastd --recover` does in a cluster that is or was large enough for several groups of
// masters, where a node is a member of the controllers' group and of one other at most. Pure.

namespace ballast::standalone {

struct RecoveryFacts {
  // From this node's logs.
  v1::GetMembersResponse controllers;
  v1::GetMembersResponse masters;
  // From the controllers' leader if there is one, and otherwise from this node's log.
  bool controllers_have_leader = false;
  v1::ListNodesResponse cluster;
  v1::QueryResponse shards;
  // The masters of all other nodes that respond.
  std::vector<v1::GetGroupStatusResponse> others;
};

struct RecoveryPlan {
  bool controller = false;
  bool master = false;
  // The members of those groups that do not respond. The others are added again, and stay members
  // of their other group, which may need them.
  std::set<uint32_t> evict;
  bool alone = false;  // this node has to serve without any other
};

// Whether the cluster has, had, or may have come to have several groups, or this node is a master
// without being a controller. After a merge, the two groups remain on different machines.
bool RecoversByGroup(const RecoveryFacts& facts);

// FAILED_PRECONDITION, with a message for the operator: neither group needs it, or it is unsafe.
absl::StatusOr<RecoveryPlan> PlanRecovery(const RecoveryFacts& facts);

}  // namespace ballast::standalone
