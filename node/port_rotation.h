// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "protos/cluster_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::standalone {

// Chooses the ports that a node tests in each round: those of a few other nodes in turn, so that
// the cost does not grow with the cluster, and those of every node that failed the last test. Pure.
class PortRotation {
 public:
  static constexpr size_t kNodesPerRound = 4;

  // Takes the active nodes except `own_id`, each with its active chunk servers.
  void SetCluster(const v1::ListNodesResponse& cluster, const v1::Registry& registry,
                  uint32_t own_id);
  // The host:port to test in the next round. `closed` are those that failed the previous one.
  std::vector<std::string> Next(const std::vector<std::string>& closed);

  // Whether every node has had its turn since the last time that this was true.
  bool ends_rotation() const { return round_ % RoundsPerRotation() == 0; }
  bool empty() const { return nodes_.empty(); }
  bool IsNode(const std::string& address) const;

 private:
  size_t RoundsPerRotation() const;

  std::vector<std::vector<std::string>> nodes_;  // the ports of each, its own address first
  uint32_t own_id_ = 0;                          // so that nodes begin with different others
  uint64_t round_ = 0;
};

}  // namespace ballast::standalone
