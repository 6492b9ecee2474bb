// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "client/master/group_leader.h"
#include "common/base/steady_time.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/shardctl_client.h"
#include "node/cluster/group_plan.h"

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

}  // namespace ballast::standalone
