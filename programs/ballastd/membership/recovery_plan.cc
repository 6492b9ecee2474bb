// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/membership/recovery_plan.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "client/health/cluster_nodes.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/nodes.h"

namespace ballast::standalone {
namespace {

using OtherMaster = v1::GetGroupStatusResponse;

// Counts this node as responding.
bool HasLostMajority(const v1::GetMembersResponse& group,
                     absl::FunctionRef<bool(uint32_t)> responds) {
  if (client::FindMember(group, group.node_id()) == nullptr) return false;
  int margin = 0;
  for (const v1::GroupMember& member : group.members()) {
    if (!member.voter()) continue;
    margin += member.node_id() == group.node_id() || responds(member.node_id()) ? 1 : -1;
  }
  return margin <= 0;
}

// Masters act on configurations for good, so a controller must not continue without one of them.
absl::Status CheckKnowsAllConfigurations(const RecoveryFacts& facts) {
  const v1::Configuration& known = facts.shards.configuration();
  for (const v1::GroupInfo& group : known.groups()) {
    const auto is_member = [&](const OtherMaster& other) {
      return other.group_id() == group.group_id() && other.config_version() > 0;
    };
    if (group.group_id() != facts.masters.group_id() && absl::c_none_of(facts.others, is_member)) {
      return absl::FailedPreconditionError(
          absl::StrCat("--recover: no master of group ", group.group_id(),
                       " responds; start all remaining machines first, or restore a backup if "
                       "that group has none left"));
    }
  }
  const bool several = known.groups_size() > 1 || facts.masters.group_id() != client::kNodeGroup ||
                       absl::c_any_of(facts.others, [](const OtherMaster& other) {
                         return other.group_id() != client::kNodeGroup;
                       });
  for (const OtherMaster& other : facts.others) {
    if (!several || other.config_version() <= known.version()) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "--recover: this machine knows the shards' owners up to configuration ", known.version(),
        ", but group ", other.group_id(), " has applied ", other.config_version(),
        "; recover the shard controllers on another of their members, or restore a backup"));
  }
  return absl::OkStatus();
}

}  // namespace

bool RecoversByGroup(const RecoveryFacts& facts) {
  const uint32_t own_id = facts.masters.node_id();
  const bool is_only_master = client::FindMember(facts.masters, own_id) != nullptr &&
                              client::FindMember(facts.controllers, own_id) == nullptr;
  const auto active = absl::c_count_if(facts.cluster.nodes(), [](const v1::Node& node) {
    return node.state() == v1::NODE_STATE_ACTIVE;
  });
  return is_only_master || facts.masters.group_id() != client::kNodeGroup ||
         facts.cluster.layout().version() > 0 || std::cmp_greater_equal(active, 2 * kSeatsPerGroup);
}

absl::StatusOr<RecoveryPlan> PlanRecovery(const RecoveryFacts& facts) {
  const uint32_t own_id = facts.masters.node_id();
  const uint32_t group = facts.masters.group_id();
  if (!facts.controllers_have_leader && client::FindMember(facts.controllers, own_id) == nullptr) {
    return absl::FailedPreconditionError(
        "--recover: the shard controllers have no leader, and this machine is not one of them; "
        "start "
        "them, or recover them first");
  }
  const auto runs = [&](uint32_t node_id) {
    return absl::c_any_of(facts.others,
                          [&](const OtherMaster& other) { return other.node_id() == node_id; });
  };
  const auto can_vote = [&](uint32_t node_id) {
    return absl::c_any_of(facts.others, [&](const OtherMaster& other) {
      return other.node_id() == node_id && other.group_id() == group && !other.catching_up();
    });
  };
  const auto leads = [&](const OtherMaster& other) {
    return other.group_id() == group && other.is_leader();
  };
  RecoveryPlan plan;
  plan.controller = !facts.controllers_have_leader && HasLostMajority(facts.controllers, runs);
  // A node that was removed from its group may still have its former members. Without seats, it
  // cannot be told from the learner, so either yields to a configured voter.
  const v1::GroupLayout& layout = facts.cluster.layout();
  const auto is_successor = [&](const OtherMaster& other) {
    return can_vote(other.node_id()) &&
           client::BelongsTo(layout, facts.shards, group, other.node_id());
  };
  const bool is_current =
      client::FindGroup(facts.shards, group) != nullptr &&
      (client::BelongsTo(layout, facts.shards, group, own_id) ||
       (layout.groups().empty() && absl::c_none_of(facts.others, is_successor)));
  plan.master = is_current && absl::c_none_of(facts.others, leads) &&
                HasLostMajority(facts.masters, can_vote);
  if (!plan.controller && !plan.master) {
    return absl::FailedPreconditionError(
        "--recover: this machine is not a member of a group that has lost its majority; start "
        "without "
        "it, and see 'ballast machine list' for the members of each group");
  }
  if (plan.controller) RETURN_IF_ERROR(CheckKnowsAllConfigurations(facts));
  const auto evict_silent = [&](const v1::GetMembersResponse& members) {
    for (const v1::GroupMember& member : members.members()) {
      if (member.node_id() != own_id && !runs(member.node_id())) {
        plan.evict.insert(member.node_id());
      }
    }
  };
  if (plan.controller) evict_silent(facts.controllers);
  if (plan.master) evict_silent(facts.masters);
  plan.alone = plan.controller && plan.master && facts.others.empty();
  return plan;
}

}  // namespace ballast::standalone
