// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/types/span.h"
#include "common/base/rng.h"
#include "services/master/fleet/copysets.h"
#include "services/master/fleet/stripe_placement.h"
#include "services/master/metadata/chunk_record.h"

namespace ballast::master {

// A different server for each piece of one bundle, members first, within the request's limit for a domain and
// if possible within a copyset. Empty if there is no such placement.
//
// `holders[i]` have a replica of member i. It stays on one of them where that can be arranged, which needs no free
// space. `sets` may be null. Pure but for `rng`.
std::vector<ServerIndex> PlaceBundle(const Copysets* sets,
                                     absl::Span<const PlacementCandidate> candidates,
                                     absl::Span<const ServerList> holders,
                                     const StripesToPlace& request, Rng& rng);

}  // namespace ballast::master
