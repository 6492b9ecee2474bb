// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "common/types/voter_count.h"
#include "protos/cluster_service.pb.h"
#include "protos/master_service.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

// Look-ups that relate nodes to their chunk servers and groups. Pure.

namespace ballast::client {

// The group whose masters run in ballastd.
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

// Null if there is none.
inline const v1::Node* FindNode(const v1::ListNodesResponse& cluster, uint32_t node_id) {
  for (const v1::Node& node : cluster.nodes()) {
    if (node.node_id() == node_id) return &node;
  }
  return nullptr;
}

inline const v1::GroupMember* FindMember(const v1::GetMembersResponse& group, uint32_t node_id) {
  for (const v1::GroupMember& member : group.members()) {
    if (member.node_id() == node_id) return &member;
  }
  return nullptr;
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

}  // namespace ballast::client
