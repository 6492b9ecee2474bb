// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "services/master/maintenance/erasure/stripe_search.h"

namespace ballast::master {

// The migration kUnlabelledStripes. Adds to the result of PlanAdoptions, and returns how many commands it added.
//
// Fragments of release 0.3 have no labels: all their data fragments and one parity fragment must be present,
// with the chunk's length and checksum. Such a match is used only if it is unambiguous, too unlikely to be a
// coincidence, and followed by a handle that is not a stray: a conversion leaves that one unused, and an
// adoption releases it from quarantine.
size_t AddUnlabelledAdoptions(ShardId shard, std::map<uint64_t, LostChunk> lost,
                              const std::map<uint64_t, Stray>& strays,
                              std::vector<v1::master_log::Command>& commands);

}  // namespace ballast::master
