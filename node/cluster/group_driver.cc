// SPDX-License-Identifier: Apache-2.0
#include "node/cluster/group_driver.h"

#include <variant>
#include <vector>

#include "absl/algorithm/container.h"
#include "client/admin/cluster_nodes.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/patience.h"
#include "common/types/master_groups.h"
#include "common/types/node_addresses.h"

namespace ballast::standalone {
namespace {

absl::Duration GroupCallLimit() { return AdaptedTimeout(absl::Seconds(2)); }

const char* EventOf(GroupStep::Kind kind) {
  switch (kind) {
    case GroupStep::Kind::kFound:
      return "ballastd.group_founding";
    case GroupStep::Kind::kConfirm:
      return "ballastd.group_founded";
    case GroupStep::Kind::kSeat:
      return "ballastd.seat_assigned";
    case GroupStep::Kind::kJoin:
      return "ballastd.group_joined";
    case GroupStep::Kind::kServe:
      return "ballastd.group_serving";
    case GroupStep::Kind::kLeave:
      return "ballastd.group_leaving";
    case GroupStep::Kind::kDissolve:
      return "ballastd.group_dissolved";
    case GroupStep::Kind::kAbandon:
      return "ballastd.group_abandoned";
    case GroupStep::Kind::kRecordSeats:
    case GroupStep::Kind::kRepublish:
    case GroupStep::Kind::kSetSeatsPerZone:
    case GroupStep::Kind::kForgetSeats:
      break;
  }
  return "ballastd.layout_changed";
}

absl::Status Submit(ShardctlClient& controller, const GroupStep& step) {
  if (const auto* const join = std::get_if<v1::JoinRequest>(&step.request)) {
    return controller.Call<v1::JoinResponse>(*join, GroupCallLimit()).status();
  }
  if (const auto* const leave = std::get_if<v1::LeaveRequest>(&step.request)) {
    return controller.Call<v1::LeaveResponse>(*leave, GroupCallLimit()).status();
  }
  return controller
      .Call<v1::SetGroupLayoutResponse>(std::get<v1::SetGroupLayoutRequest>(step.request),
                                        GroupCallLimit())
      .status();
}

}  // namespace

GroupLeaders GroupDriver::FindLeaders(const v1::ListNodesResponse& cluster,
                                      const v1::QueryResponse& shards) {
  const std::vector<uint32_t> ids = client::NodeGroups(cluster.layout());
  std::erase_if(leaders_, [&](const auto& one) { return !absl::c_linear_search(ids, one.first); });
  GroupLeaders found;
  for (const uint32_t id : ids) {
    std::vector<std::string> addresses = client::MasterAddresses(cluster, shards, id);
    // Without seats, any node may have become a member since the configuration was published.
    for (const v1::Node& node : cluster.nodes()) {
      if (!cluster.layout().groups().empty() || node.state() != v1::NODE_STATE_ACTIVE) continue;
      addresses.push_back(WithPortOffset(node.address(), kMasterPortOffset));
    }
    client::GroupLeader& leader =
        leaders_.try_emplace(id, channels_, controller_.cluster_id(), id).first->second;
    if (auto members = leader.Members(addresses); members.ok()) found[id] = *std::move(members);
  }
  return found;
}

// Counts only the time in which this node has kept looking.
uint64_t GroupDriver::LeaderlessMs(const GroupsView& view) {
  const SteadyTime now = RealClock().SteadyNow();
  uint32_t leaderless = 0;
  for (const v1::GroupLayout::Group& group : view.cluster.layout().groups()) {
    if (group.state() != v1::GroupLayout::STATE_SERVING &&
        !view.leaders.contains(group.group_id())) {
      leaderless = group.group_id();
    }
  }
  const bool paused =
      now - std::exchange(last_step_, now) > absl::Milliseconds(kAbandonLeaderlessAfterMs);
  if (std::exchange(leaderless_group_, leaderless) != leaderless || paused) leaderless_since_ = now;
  return static_cast<uint64_t>(absl::ToInt64Milliseconds(now - leaderless_since_));
}

absl::StatusOr<bool> GroupDriver::Step(GroupsView view) {
  if (view.cluster.layout().groups().empty() && view.alive.size() < 2 * kSeatsPerGroup) {
    return false;
  }
  v1::WatchRequest request;
  request.set_after_config_version(view.shards.configuration().version());
  request.set_registry_version(registry_version_);
  ASSIGN_OR_RETURN(const auto news, controller_.Watch(request, GroupCallLimit()));
  if (news.has_registry()) {
    registry_version_ = news.registry().version();
    fixed_ = news.registry().settings().master_groups();
  }
  view.fixed = fixed_;
  view.leaderless_ms = LeaderlessMs(view);
  const std::optional<GroupStep> step = PlanGroupStep(view);
  if (!step.has_value()) return false;
  RETURN_IF_ERROR(Submit(controller_, *step));
  LogInfo(EventOf(step->kind), {{"group", step->subject.group},
                                {"node", step->subject.node},
                                {"replaces", step->subject.replaces}});
  return true;
}

}  // namespace ballast::standalone
