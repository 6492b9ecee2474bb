// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/group_report.h"

#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/cluster_nodes.h"
#include "client/admin/group_count.h"
#include "common/types/master_groups.h"

namespace ballast::admin {
namespace {

using GroupsReport = v1::admin::MasterGroups;

std::string NameOfNode(const v1::ListNodesResponse& cluster, uint32_t node_id) {
  const v1::Node* const node = client::FindNode(cluster, node_id);
  return node != nullptr ? node->name() : absl::StrCat("member ", node_id);
}

// Empty if the group's voters are its seats, and all of those stay.
std::string ReplacementText(const v1::ListNodesResponse& cluster,
                            const v1::GroupLayout::Group& group,
                            const v1::GetMembersResponse& leader) {
  std::vector<std::string> coming;
  std::vector<std::string> going;
  for (const uint32_t node_id : group.seats()) {
    const v1::Node* const node = client::FindNode(cluster, node_id);
    const v1::GroupMember* const member = client::FindMember(leader, node_id);
    if (node == nullptr || node->state() != v1::NODE_STATE_ACTIVE) {
      going.push_back(NameOfNode(cluster, node_id));
    } else if (member == nullptr || !member->voter()) {
      coming.push_back(node->name());
    }
  }
  for (const v1::GroupMember& member : leader.members()) {
    if (!absl::c_linear_search(group.seats(), member.node_id())) {
      going.push_back(NameOfNode(cluster, member.node_id()));
    }
  }
  std::vector<std::string> parts;
  if (!coming.empty()) parts.push_back("adds " + absl::StrJoin(coming, ", "));
  if (!going.empty()) parts.push_back("releases " + absl::StrJoin(going, ", "));
  if (static_cast<size_t>(group.seats_size()) < kSeatsPerGroup) {
    parts.emplace_back("waits for a spare machine");
  }
  return absl::StrJoin(parts, " and ");
}

}  // namespace

GroupsReport ReportMasterGroups(const v1::ListNodesResponse& cluster,
                                const v1::QueryResponse& shards, uint32_t fixed,
                                const std::map<uint32_t, v1::GetMembersResponse>& leaders) {
  const client::GroupCount count = client::CountGroups(cluster, shards, fixed);
  GroupsReport report;
  report.set_wanted(count.wanted);
  report.set_fixed(fixed);
  report.set_limit(count.limit);
  bool all_led = true;
  for (const uint32_t id : client::NodeGroups(cluster.layout())) {
    GroupsReport::Group& group = *report.add_groups();
    group.set_id(id);
    const v1::GroupLayout::Group* const seats = client::FindGroup(cluster.layout(), id);
    const auto found = leaders.find(id);
    const v1::GetMembersResponse* const leader = found == leaders.end() ? nullptr : &found->second;
    all_led &= leader != nullptr;
    if (seats != nullptr) {
      for (const uint32_t node_id : seats->seats())
        group.add_machines(NameOfNode(cluster, node_id));
    }
    if (leader != nullptr) {
      group.set_leader(NameOfNode(cluster, leader->node_id()));
      for (const v1::GroupMember& member : leader->members()) {
        if (member.voter() && member.responds()) group.set_voters(group.voters() + 1);
        if (member.voter() && seats == nullptr) {
          group.add_machines(NameOfNode(cluster, member.node_id()));
        }
      }
    }
    group.set_shards(
        static_cast<uint32_t>(absl::c_count(shards.configuration().shard_owner(), id)));
    for (const v1::MovingShard& shard : shards.moving()) {
      if (shard.to_group() == id) group.set_shards_coming(group.shards_coming() + 1);
      if (shard.from_group() == id) group.set_shards_going(group.shards_going() + 1);
    }

    const auto add_step = [&](const char* kind, const std::string& text) {
      GroupsReport::Step& step = *report.add_steps();
      step.set_kind(kind);
      step.set_group(id);
      step.set_text(absl::StrCat("group ", id, " ", text));
    };
    const bool configured = client::FindGroup(shards, id) != nullptr;
    if (!configured && seats != nullptr && seats->state() != v1::GroupLayout::STATE_SERVING) {
      group.set_state("forming");
      add_step("form", absl::StrCat("is forming, with ", group.voters(), " of ", kSeatsPerGroup,
                                    " voters"));
      continue;
    }
    if (client::IsLeaving(shards, id) || (!configured && seats != nullptr)) {
      group.set_state("merging");
      add_step("merge",
               absl::StrCat("is merging into the others; shards left: ", group.shards_going()));
      continue;
    }
    const bool joins = group.shards_coming() > 0 && shards.leaving_groups().empty();
    group.set_state(joins ? "joining" : "active");
    if (joins) {
      add_step("split", absl::StrCat("has received ", group.shards() - group.shards_coming(),
                                     " of its ", group.shards(), " shards"));
    }
    if (seats == nullptr || leader == nullptr) continue;
    const std::string replacement = ReplacementText(cluster, *seats, *leader);
    if (!replacement.empty()) add_step("replace", replacement);
  }
  report.set_settled(all_led && report.steps().empty() && count.present == count.wanted);
  return report;
}

}  // namespace ballast::admin
