// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "common/base/rng.h"
#include "services/master/fleet/copysets.h"
#include "services/master/fleet/placement.h"
#include "services/master/fleet/stripe_placement.h"

// PlaceChunks and PlaceStripes with each chunk in one copyset, which is drawn in proportion to its free
// space. The sets are ignored if they are null, or would cost a chunk, a replica or a zone.

namespace ballast::master {

absl::StatusOr<Chains> PlaceChunksIn(const Copysets* sets,
                                     absl::Span<const PlacementCandidate> candidates,
                                     const ServerCensus& census, const ChunksToPlace& request,
                                     Rng& rng);

Chains PlaceStripesIn(const Copysets* sets, absl::Span<const PlacementCandidate> candidates,
                      const StripesToPlace& request, Rng& rng);

}  // namespace ballast::master
