// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/cluster/port_rotation.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/types/cluster/nodes.h"

namespace ballast::standalone {

void PortRotation::SetCluster(const v1::ListNodesResponse& cluster, const v1::Registry& registry,
                              uint32_t own_id) {
  std::map<std::string, std::string> addresses;  // by server id
  for (const v1::RegisteredServer& server : registry.servers()) {
    if (server.state() == v1::SERVER_STATE_ACTIVE) addresses[server.server_id()] = server.address();
  }
  own_id_ = own_id;
  nodes_.clear();
  for (const v1::Node& node : cluster.nodes()) {
    if (node.state() != v1::NODE_STATE_ACTIVE || node.node_id() == own_id) continue;
    std::vector<std::string> ports = {node.address(),
                                      WithPortOffset(node.address(), kMasterPortOffset)};
    for (const std::string& id : node.server_ids()) {
      const auto server = addresses.find(id);
      if (server != addresses.end() && !absl::c_linear_search(ports, server->second)) {
        ports.push_back(server->second);
      }
    }
    nodes_.push_back(std::move(ports));
  }
}

std::vector<std::string> PortRotation::Next(const std::vector<std::string>& closed) {
  const auto is_closed = [&](const std::string& port) {
    return absl::c_linear_search(closed, port);
  };
  std::vector<std::string> ports;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    if ((i + own_id_ + round_) % RoundsPerRotation() == 0 || absl::c_any_of(nodes_[i], is_closed)) {
      ports.insert(ports.end(), nodes_[i].begin(), nodes_[i].end());
    }
  }
  ++round_;
  return ports;
}

std::vector<std::string> PortRotation::Confirm(const std::vector<std::string>& closed,
                                               SteadyTime now) {
  std::erase_if(closed_since_,
                [&](const auto& entry) { return !absl::c_linear_search(closed, entry.first); });
  std::vector<std::string> confirmed;
  for (const std::string& port : closed) {
    const SteadyTime since = closed_since_.try_emplace(port, now).first->second;
    const bool node_closed = absl::c_any_of(nodes_, [&](const std::vector<std::string>& ports) {
      return absl::c_linear_search(ports, port) && absl::c_linear_search(closed, ports.front());
    });
    if (node_closed || now - since >= kClosedTimeMin) confirmed.push_back(port);
  }
  return confirmed;
}

bool PortRotation::IsNode(const std::string& address) const {
  return absl::c_any_of(
      nodes_, [&](const std::vector<std::string>& ports) { return ports.front() == address; });
}

size_t PortRotation::RoundsPerRotation() const {
  return std::max<size_t>(1, (nodes_.size() + kNodesPerRound - 1) / kNodesPerRound);
}

}  // namespace ballast::standalone
