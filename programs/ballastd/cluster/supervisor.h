// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "client/master/group_leader.h"
#include "common/base/steady_time.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/shardctl_client.h"
#include "programs/ballastd/cluster/cluster_plan.h"
#include "programs/ballastd/cluster/group_plan.h"

namespace ballast::standalone {

// The supervisor's part for the groups of masters: it finds their leaders and carries out
// group_plan.h. What it remembers only saves calls or delays a step. Not thread-safe; blocks.
class GroupDriver {
 public:
  GroupDriver(ShardctlClient& controller, ChannelPool& channels)
      : controller_(controller), channels_(channels) {}

  GroupLeaders FindLeaders(const v1::ListNodesResponse& cluster, const v1::QueryResponse& shards);
  // Of a group that FindLeaders has returned.
  client::GroupLeader& leader(uint32_t group_id) { return leaders_.at(group_id); }

  // Fills in the view's last two fields. Returns whether it changed anything.
  absl::StatusOr<bool> Step(GroupsView view);

 private:
  uint64_t LeaderlessMs(const GroupsView& view);

  ShardctlClient& controller_;
  ChannelPool& channels_;
  std::map<uint32_t, client::GroupLeader> leaders_;
  uint64_t registry_version_ = 0;
  uint32_t fixed_ = 0;  // as of that version
  uint32_t leaderless_group_ = 0;
  SteadyTime leaderless_since_;
  SteadyTime last_step_;
};

// Carries out cluster_plan.h and group_plan.h. It runs on the node whose controller leads, and keeps no state that
// matters: every step starts from what the cluster reports, and every change is conditional or
// idempotent. Not thread-safe; blocks.
class Supervisor {
 public:
  // `adapts_replicas`: the operator has not fixed the number of copies.
  // `hand_over` transfers the leadership of this node's controller to another node.
  Supervisor(client::Client& client, uint32_t own_node_id, bool adapts_replicas,
             std::function<void(uint32_t)> hand_over);

  // Returns whether it changed anything, so that the next step should follow soon.
  absl::StatusOr<bool> Step(const std::string& own_address);

 private:
  absl::StatusOr<bool> Change(client::GroupLeader& leader, const GroupView& view);
  // Asks the members that respond, and `leaving` unless it is null, and fills in `incomplete`.
  GroupView WithIncomplete(GroupView view, const v1::Node* leaving = nullptr);
  absl::Status AdaptReplicas(size_t machines);
  void SpreadLeaders(const GroupsView& groups, const v1::GetMembersResponse& controllers);
  // `is_needed`: its disks still hold metadata or keys that count.
  absl::StatusOr<bool> AdvanceRemoval(const v1::Node& node, const v1::ListServersResponse& servers,
                                      bool is_needed, bool shards_migrate);
  // Has the node finish its requests. True once it has, or if it is down.
  bool DrainClients(const v1::Node& node);
  // VERSION_MISMATCH: the server no longer belongs to the node.
  absl::Status SetServerState(const v1::Node& node, const std::string& server_id,
                              v1::ServerState state);

  client::Client& client_;
  const uint32_t own_node_id_;
  const bool adapts_replicas_;
  const std::function<void(uint32_t)> hand_over_;
  ChannelPool channels_;
  client::GroupLeader controllers_;
  GroupDriver masters_;
  SteadyTime rests_until_;
  SteadyTime next_hand_over_;
  std::map<uint32_t, SteadyTime> seen_draining_;  // by node id
};

}  // namespace ballast::standalone
