// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "absl/container/inlined_vector.h"
#include "common/types/ids.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/fleet/copysets.h"
#include "services/master/fleet/replica_status.h"

// Keeps stored chunks within copysets. Pure. Each chunk's status was made with the given view.

namespace ballast::master {

// The copysets that hold most of a chunk's replicas, or of a fragment's siblings, without those on
// `except` and on draining servers. The view outlives it.
class NearestSets {
 public:
  NearestSets(const ClusterView& view, const ChunkStatus& chunk, ServerIndex except);

  // Always true without copysets or without such replicas.
  bool Contain(ServerIndex server) const;
  // How many each of them holds.
  int held() const { return held_; }

 private:
  const Copysets* const sets_;
  absl::InlinedVector<Copysets::Id, Copysets::kLayers> ids_;
  int held_ = 0;
};

struct GatheringMove {
  ServerIndex from;
  absl::InlinedVector<ServerIndex, 32> targets;  // any one of them; ascending, not empty
};

// The next move of this replicated chunk or fragment, if the whole chunk is healthy, is in no single
// copyset, and a near one can take all of it. The move costs no failure domain and leaves its target
// 10 % free, or half of the cluster's free share if that is less, and always its headroom.
// It adds to the nearest such set, so moves cannot cycle.
std::optional<GatheringMove> PlanGathering(const ClusterView& view, const ChunkStatus& chunk);

}  // namespace ballast::master
