// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/evacuation.h"

#include <vector>

#include "absl/algorithm/container.h"

namespace ballast::master {

EvacuationStep PlanEvacuation(const ClusterView& view, const ReplicaMap::Special& leaving,
                              absl::Span<const ReplicaMap::Special> replicas, size_t wanted,
                              Rng& rng) {
  size_t staying = 0;
  std::vector<ServerIndex> targets;
  for (const ServerView& server : view.servers()) {
    if (!server.alive || !server.managed || server.draining) continue;
    const auto held = absl::c_find_if(replicas, [&](const ReplicaMap::Special& replica) {
      return replica.server == server.server;
    });
    if (held != replicas.end()) {
      if (!held->facts.corrupt && (leaving.facts.corrupt || held->facts == leaving.facts))
        ++staying;
    } else if (server.accepts && server.free_bytes() >= leaving.facts.length_bytes) {
      targets.push_back(server.server);
    }
  }
  if (staying >= wanted || targets.empty() || leaving.facts.corrupt)
    return {.deletes = staying > 0};
  return {.copy_to = targets[rng.Below(targets.size())]};
}

}  // namespace ballast::master
