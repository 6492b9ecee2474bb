// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "services/master/fleet/cluster_view.h"
#include "services/master/maintenance/repair/repair_queue.h"

namespace ballast::master {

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
