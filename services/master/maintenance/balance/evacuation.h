// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "absl/types/span.h"
#include "common/base/rng.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/fleet/replica_map.h"
#include "services/master/maintenance/repair/repair_queue.h"

namespace ballast::master {

// Without a copy or a Delete, the replica has to wait.
struct EvacuationStep {
  std::optional<ServerIndex> copy_to = std::nullopt;
  bool deletes = false;
  std::vector<ServerIndex> relies_on = {};  // their replicas must be read before the Delete
};

// The next step for `leaving`, a replica on a draining server of a chunk that has no record.
// `replicas` are all that are reported. Before an intact one is deleted, the servers that stay have
// `wanted` intact replicas; or one each, of which at least one is intact. Pure.
EvacuationStep PlanEvacuation(const ClusterView& view, const ReplicaMap::Special& leaving,
                              absl::Span<const ReplicaMap::Special> replicas, size_t wanted,
                              Rng& rng);

// How far each draining server has been emptied. Pure; not thread-safe.
class DrainProgress {
 public:
  // `counts`: of a complete round.
  void Update(const ClusterView& view, const RepairQueue::Counts& counts) {
    for (const ServerView& server : view.servers()) {
      if (!server.draining) Forget(server.server);
      if (!server.draining || !server.live) continue;  // what a dead one holds is unknown
      Drain& drain = drains_[server.server];
      const auto left = counts.draining.find(server.server);
      const auto bytes =
          static_cast<double>(left == counts.draining.end() ? 0 : left->second.bytes);
      drain.bytes_max = std::max(drain.bytes_max, bytes);
      drain.pct = std::max(drain.pct, 100 - 100 * bytes / drain.bytes_max);
    }
  }
  void Forget(ServerIndex server) { drains_.erase(server); }

  // 0..100, of the most that it held; never decreases.
  double PctOf(ServerIndex server) const {
    const auto drain = drains_.find(server);
    return drain == drains_.end() ? 0 : drain->second.pct;
  }

 private:
  struct Drain {
    double bytes_max = 1;
    double pct = 0;
  };
  std::map<ServerIndex, Drain> drains_;
};

}  // namespace ballast::master
