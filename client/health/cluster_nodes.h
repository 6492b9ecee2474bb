// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "common/types/cluster/nodes.h"
#include "protos/cluster_service.pb.h"
#include "protos/master_service.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {

// Look-ups that relate nodes to their chunk servers and groups. Pure.

// The first group of masters in ballastd, which is never merged into others.
inline constexpr uint32_t kNodeGroup = 1;

using ::ballast::VotersFor;

inline std::vector<std::string> GroupAddresses(const v1::Configuration& configuration,
                                               uint32_t group_id) {
  std::vector<std::string> addresses;
  for (const v1::GroupInfo& group : configuration.groups()) {
    if (group.group_id() != group_id) continue;
    for (const v1::MasterAddress& master : group.masters()) addresses.push_back(master.address());
  }
  return addresses;
}

inline std::vector<std::string> NodeGroupAddresses(const v1::Configuration& configuration) {
  return GroupAddresses(configuration, kNodeGroup);
}

// The first element that `matches`. This and the look-ups below return null if there is none.
const auto* FindIf(const auto& range, const auto& matches) {
  const auto found = std::ranges::find_if(range, matches);
  return found == range.end() ? nullptr : &*found;
}

inline const v1::Node* FindNode(const v1::ListNodesResponse& cluster, uint32_t node_id) {
  return FindIf(cluster.nodes(), [&](const auto& node) { return node.node_id() == node_id; });
}

inline const v1::GroupMember* FindMember(const v1::GetMembersResponse& group, uint32_t node_id) {
  return FindIf(group.members(), [&](const auto& member) { return member.node_id() == node_id; });
}

inline const v1::GroupLayout::Group* FindGroup(const v1::GroupLayout& layout, uint32_t group_id) {
  return FindIf(layout.groups(), [&](const auto& group) { return group.group_id() == group_id; });
}

inline const v1::GroupInfo* FindGroup(const v1::QueryResponse& shards, uint32_t group_id) {
  return FindIf(shards.configuration().groups(),
                [&](const auto& group) { return group.group_id() == group_id; });
}

// The group in which the node has a seat.
inline const v1::GroupLayout::Group* FindSeat(const v1::GroupLayout& layout, uint32_t node_id) {
  return FindIf(layout.groups(),
                [&](const auto& group) { return absl::c_linear_search(group.seats(), node_id); });
}

inline bool IsLeaving(const v1::QueryResponse& shards, uint32_t group_id) {
  return absl::c_linear_search(shards.leaving_groups(), group_id);
}

// The groups whose masters run in ballastd.
inline std::vector<uint32_t> NodeGroups(const v1::GroupLayout& layout) {
  std::vector<uint32_t> ids = {kNodeGroup};
  for (const v1::GroupLayout::Group& group : layout.groups()) {
    if (group.group_id() != kNodeGroup) ids.push_back(group.group_id());
  }
  return ids;
}

// Where masters of the group may be: at the present addresses of the nodes that the configuration
// lists or that have its seats, and as configured.
inline std::vector<std::string> MasterAddresses(const v1::ListNodesResponse& cluster,
                                                const v1::QueryResponse& shards,
                                                uint32_t group_id) {
  std::vector<std::string> addresses;
  const auto add = [&](const std::string& address) {
    if (!absl::c_linear_search(addresses, address)) addresses.push_back(address);
  };
  const auto add_node = [&](uint32_t node_id) {
    const v1::Node* const node = FindNode(cluster, node_id);
    if (node != nullptr && node->state() != v1::NODE_STATE_REMOVED) {
      add(WithPortOffset(node->address(), kMasterPortOffset));
    }
  };
  if (const v1::GroupLayout::Group* const group = FindGroup(cluster.layout(), group_id)) {
    absl::c_for_each(group->seats(), add_node);
  }
  if (const v1::GroupInfo* const group = FindGroup(shards, group_id)) {
    for (const v1::MasterAddress& master : group->masters()) add_node(master.node_id());
    for (const v1::MasterAddress& master : group->masters()) add(master.address());
  }
  return addresses;
}

// Whether the node has a seat in the group, or the configuration lists it there.
inline bool BelongsTo(const v1::GroupLayout& layout, const v1::QueryResponse& shards,
                      uint32_t group_id, uint32_t node_id) {
  const v1::GroupLayout::Group* const seat = FindSeat(layout, node_id);
  const v1::GroupInfo* const group = FindGroup(shards, group_id);
  const auto is_node = [&](const v1::MasterAddress& master) { return master.node_id() == node_id; };
  return (seat != nullptr && seat->group_id() == group_id) ||
         (group != nullptr && absl::c_any_of(group->masters(), is_node));
}

// The node's chunk servers that have not been removed.
inline std::vector<v1::ServerStatus> ServersOfNode(const v1::Node& node,
                                                   const v1::ListServersResponse& servers) {
  std::vector<v1::ServerStatus> own;
  for (const v1::ServerStatus& server : servers.servers()) {
    if (server.admin_state() != v1::SERVER_STATE_REMOVED &&
        absl::c_linear_search(node.server_ids(), server.server_id())) {
      own.push_back(server);
    }
  }
  return own;
}

inline bool HasLiveServer(const v1::Node& node, const v1::ListServersResponse& servers) {
  return absl::c_any_of(ServersOfNode(node, servers), [](const v1::ServerStatus& server) {
    return server.liveness() == v1::LIVENESS_ALIVE;
  });
}

// How many groups of masters a cluster of ballastd should have. Pure.
//
// Group G is formed at 6G machines and merged below 5G, so that one machine that comes and goes
// moves no shards. A better spread over zones is adopted only when the present groups fit with it.
// Otherwise two machines in new zones would merge all groups into one.

// A number of machines or seats for each zone.
using ZoneCounts = std::map<std::string, size_t>;

// Whether so many groups can have their own machines, with at most `seats_per_zone` of a group in
// one zone.
bool GroupsFit(const ZoneCounts& machines, size_t groups, size_t seats_per_zone);

// The value of GroupLayout.seats_per_zone that the seats of one group meet.
size_t SeatsPerZoneOf(const ZoneCounts& seats);

struct GroupCount {
  uint32_t present = 1;  // including one that is forming, and without one that is merging
  uint32_t wanted = 1;
  size_t seats_per_zone = 0;       // that the present groups are to meet
  size_t seats_per_zone_best = 0;  // that one group could meet, and that a further group must allow
  std::string limit;               // for the operator; usually empty
};

// `fixed` is Settings.master_groups. Counts the active nodes, whether they are alive or not.
//
// Guarantees: a node that joins never lowers `wanted` below `present`. Once `present` has reached
// `wanted`, that stays. Without `fixed`, the removal of one node does not undo the latest growth.
GroupCount CountGroups(const v1::ListNodesResponse& cluster, const v1::QueryResponse& shards,
                       uint32_t fixed);

}  // namespace ballast::client
