// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "protos/cluster_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::standalone {

// Chooses the ports that a node tests in each round: those of a few other nodes in turn, so that
// the cost does not grow with the cluster, and those of every node that failed the last test. Pure.
class PortRotation {
 public:
  static constexpr size_t kNodesPerRound = 4;
  // Longer than a running node keeps a port closed to restart one of its servers.
  static constexpr absl::Duration kClosedTimeMin = absl::Seconds(8);

  // Takes the active nodes except `own_id`, each with its active chunk servers.
  void SetCluster(const v1::ListNodesResponse& cluster, const v1::Registry& registry,
                  uint32_t own_id);
  // The host:port to test in the next round. `closed` are those that failed the previous one.
  std::vector<std::string> Next(const std::vector<std::string>& closed);
  // Takes the ports that failed this round, and returns those to report: the ones that have failed
  // for kClosedTimeMin, and at once those of a node whose own address failed, as it may be down.
  std::vector<std::string> Confirm(const std::vector<std::string>& closed, SteadyTime now);

  // Whether every node has had its turn since the last time that this was true.
  bool ends_rotation() const { return round_ % RoundsPerRotation() == 0; }
  bool empty() const { return nodes_.empty(); }
  bool IsNode(const std::string& address) const;

 private:
  size_t RoundsPerRotation() const;

  std::vector<std::vector<std::string>> nodes_;  // the ports of each, its own address first
  uint32_t own_id_ = 0;                          // so that nodes begin with different others
  uint64_t round_ = 0;
  std::map<std::string, SteadyTime> closed_since_;
};

}  // namespace ballast::standalone
