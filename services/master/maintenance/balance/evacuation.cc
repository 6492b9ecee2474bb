// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/balance/evacuation.h"

#include "absl/algorithm/container.h"

namespace ballast::master {

EvacuationStep PlanEvacuation(const ClusterView& view, const ReplicaMap::Special& leaving,
                              absl::Span<const ReplicaMap::Special> replicas, size_t wanted,
                              Rng& rng) {
  // It cannot be copied, and a power loss during the write may have left no better one.
  if (leaving.facts.corrupt) return {.deletes = true};
  std::vector<ServerIndex> staying;
  bool all_hold_it = true;
  std::vector<ServerIndex> targets;
  for (const ServerView& server : view.servers()) {
    if (!server.managed || server.draining) continue;
    const auto held = absl::c_find_if(replicas, [&](const ReplicaMap::Special& replica) {
      return replica.server == server.server;
    });
    if (held != replicas.end()) {
      if (server.alive && held->facts == leaving.facts) staying.push_back(server.server);
      continue;
    }
    all_hold_it = false;
    if (server.accepts && server.free_bytes() >= leaving.facts.length_bytes) {
      targets.push_back(server.server);
    }
  }
  if (staying.size() >= wanted || all_hold_it) {
    return {.deletes = !staying.empty(), .relies_on = staying};
  }
  if (targets.empty()) return {};
  return {.copy_to = targets[rng.Below(targets.size())]};
}

}  // namespace ballast::master
