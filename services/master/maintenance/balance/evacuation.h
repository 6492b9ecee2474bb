// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "absl/types/span.h"
#include "common/base/rng.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/fleet/replica_map.h"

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

}  // namespace ballast::master
