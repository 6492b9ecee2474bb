// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "common/base/byte_units.h"
#include "common/base/rng.h"
#include "common/types/cluster/class_map.h"
#include "common/types/ids.h"
#include "services/master/fleet/copysets.h"
#include "services/master/fleet/liveness.h"
#include "services/master/metadata/chunks/chunk_record.h"

namespace ballast::master {

// A server that may take new replicas: alive, active, not registered with
// no_placement, its start-up scan done, its disk sound.
// Everything else never gets here.
struct PlacementCandidate {
  ServerIndex server;
  std::string zone;         // empty is a zone too
  uint64_t free_bytes = 0;  // after what is being written to it and what was promised to others
  bool avoid = false;       // the caller would rather not
  uint64_t capacity_bytes = 0;
  bool avoid_machine = false;  // the caller found another server of its machine silent
  std::string domain = {};     // ServerView's
  Tier tier = 0;
};

// The free space that deleted objects must leave on a disk: 1/32 of it, and at most 16 GiB.
inline uint64_t HeadroomBytes(uint64_t capacity_bytes) {
  return std::min(capacity_bytes / 32, GiB(16));
}

// How all registered servers stand, to explain a refusal.
struct ServerCensus {
  uint32_t registered = 0;  // not removed
  uint32_t alive = 0;
  uint32_t suspect = 0;
  uint32_t dead = 0;
  uint32_t pending = 0;       // not heard of since this leader began, or still loading
  uint32_t min_replicas = 0;  // the setting
  uint32_t no_placement = 0;  // of the registered: never to be placed on
};

struct ChunksToPlace {
  uint32_t chunk_count = 0;
  uint32_t wanted_replicas = 0;    // >= 1
  uint32_t required_replicas = 0;  // 1..wanted
  uint32_t chunk_bytes = 0;
};

// When a writer asks again that waits for servers to report, as they do just after an election.
inline constexpr absl::Duration kHeartbeatsRetry = absl::Milliseconds(100);

// The servers of each new chunk, first of its chain first.
using Chains = std::vector<std::vector<ServerIndex>>;

// Chooses servers for new chunks.
//
// A server has *room* for a chunk if its free bytes, less what this call has placed on it, are at
// least chunk_bytes. Each replica goes to a server with room that the chunk is not on yet, in a
// zone that the chunk is not in yet while there is one, drawn with a probability proportional to
// free bytes at the start of the call: fuller servers fill more slowly, and no two writers follow
// the same order. Example: free 300, 200, 100 of 300 GiB in three zones, wanted 1: the first server
// gets half of all chunks. Among servers that are nearly as full as each other emptier ones are
// preferred, so that equal servers stay within a few chunks of each other.
//
// Guarantees: every chain has required..wanted different servers, as many as have room; servers to
// avoid, and before them those on a machine to avoid, are used only if fewer than required others
// have room. Equal inputs give equal chains.
//   UNAVAILABLE / NOT_READY                 too few now, but servers that have not reported yet, or
//   are
//                                           still loading, would do
//   FAILED_PRECONDITION / TOO_FEW_SERVERS   fewer candidates than required; the text says what to
//   do RESOURCE_EXHAUSTED / NO_SPACE           fewer than required have room for all of it
// The refusals also hold for chunk_count 0.
// Concurrency: none needed; pure.
absl::StatusOr<Chains> PlaceChunks(absl::Span<const PlacementCandidate> candidates,
                                   const ServerCensus& census, const ChunksToPlace& request,
                                   Rng& rng);

// Whether a chunk that is otherwise placed well can go to exactly these servers: they are different candidates that
// are not avoided, and each has room for `bytes`. If so, it takes that room.
bool TakeServers(absl::Span<PlacementCandidate> candidates, absl::Span<const ServerIndex> servers,
                 uint64_t bytes);

// How good one replica is for a reader, best first. Whether bytes are right is never a matter of
// this: readers verify checksums and go on to the next replica.
enum class ReadRank : uint8_t {
  kLive,         // its living server reported it, sound
  kUnconfirmed,  // logged, its server lives, but has not (or not yet) reported it: just written, or
                 // its list is still to come
  kSuspect,      // on a suspect server
  kUnknown,      // logged, its server has not been heard of since this leader began
  kNone,         // not to be read: dead server, bad bytes, or no sign of it
};

// `list_known`: the server's list of the shard has been complete since this leader began, so that
// the record's live flags mean something (ReplicaMap). `flags` are ChunkRecord's.
ReadRank RankReplica(LivenessState server, bool list_known, uint8_t flags);

// Orders replicas of equal rank: the same server first for the same chunk, from every client, so
// that one server caches it; different ones for different chunks.
uint64_t ReadPreference(ChunkHandle handle, ServerIndex server);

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

// PlaceChunks and PlaceStripes with each chunk in one copyset, which is drawn in proportion to its free
// space. The sets are ignored if they are null, or would cost a chunk, a replica or a zone.

absl::StatusOr<Chains> PlaceChunksIn(const Copysets* sets,
                                     absl::Span<const PlacementCandidate> candidates,
                                     const ServerCensus& census, const ChunksToPlace& request,
                                     Rng& rng);

Chains PlaceStripesIn(const Copysets* sets, absl::Span<const PlacementCandidate> candidates,
                      const StripesToPlace& request, Rng& rng);

}  // namespace ballast::master
