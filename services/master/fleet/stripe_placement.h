// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "common/base/rng.h"
#include "services/master/fleet/copysets.h"
#include "services/master/fleet/placement.h"
#include "services/master/metadata/chunks/chunk_record.h"

namespace ballast::master {

struct StripesToPlace {
  uint32_t stripe_count = 0;
  uint32_t fragments = 0;
  uint32_t per_domain = 0;  // the most fragments of a stripe in one domain
  uint64_t fragment_bytes = 0;
};

// Chooses a different server for each fragment of new stripes, in random order. Servers to avoid are
// never used. Returns fewer stripes than requested if no more fit; there are no partial ones.
//
// A server's chance of being in a stripe is proportional to its free space, as far as the limits for
// servers and domains allow. So disks of different sizes become full at the same time, even if a
// stripe covers almost all of them. Pure but for `rng`; O(candidates) for each stripe.
Chains PlaceStripes(absl::Span<const PlacementCandidate> candidates, const StripesToPlace& request,
                    Rng& rng);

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
