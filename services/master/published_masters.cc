// SPDX-License-Identifier: Apache-2.0
#include "services/master/published_masters.h"

#include <cstdint>
#include <map>
#include <string>

#include "absl/algorithm/container.h"

namespace ballast::master {
namespace {

using MasterList = std::map<uint32_t, std::string>;
constexpr size_t kListedMastersMax = 5;

MasterList MastersToList(const v1::GetMembersResponse& members, const MasterList& listed) {
  MasterList masters;
  for (const v1::GroupMember& member : members.members()) {
    if (member.voter()) masters[member.node_id()] = member.address();
  }
  const auto pad = [&masters](uint32_t node, const std::string& address) {
    if (masters.size() % 2 == 0 && masters.size() < kListedMastersMax &&
        absl::c_none_of(masters, [&](const auto& master) { return master.second == address; })) {
      masters.emplace(node, address);
    }
  };
  for (const v1::GroupMember& member : members.members()) pad(member.node_id(), member.address());
  for (const auto& [node, address] : listed) pad(node, address);
  if (masters.size() % 2 == 0) {
    auto omitted = absl::c_find_if(masters, [&](const auto& master) {
      return master.first != members.node_id() && !listed.contains(master.first);
    });
    if (omitted == masters.end()) {
      omitted = absl::c_find_if(
          masters, [&](const auto& master) { return master.first != members.node_id(); });
    }
    if (omitted != masters.end()) masters.erase(omitted);
  }
  return masters;
}

}  // namespace

std::optional<v1::JoinRequest> PlanPublication(const v1::GetMembersResponse& members,
                                               const v1::QueryResponse& cluster) {
  const auto& groups = cluster.configuration().groups();
  const auto group = absl::c_find_if(
      groups, [&](const v1::GroupInfo& info) { return info.group_id() == members.group_id(); });
  if (group == groups.end() ||
      absl::c_linear_search(cluster.leaving_groups(), members.group_id())) {
    return std::nullopt;
  }
  MasterList listed;
  for (const v1::MasterAddress& master : group->masters()) {
    listed[master.node_id()] = master.address();
  }
  const MasterList masters = MastersToList(members, listed);
  if (masters == listed) return std::nullopt;
  v1::JoinRequest join;
  join.set_expected_version(cluster.configuration().version());
  join.mutable_group()->set_group_id(members.group_id());
  for (const auto& [node, address] : masters) {
    v1::MasterAddress& master = *join.mutable_group()->add_masters();
    master.set_node_id(node);
    master.set_address(address);
  }
  return join;
}

}  // namespace ballast::master
