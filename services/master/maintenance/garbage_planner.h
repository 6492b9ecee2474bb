// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/routing/replica_digest.h"
#include "common/types/ids.h"
#include "services/master/fleet/replica_map.h"
#include "services/master/metadata/chunk_catalog.h"

namespace ballast::master {

// A replica that may be deleted, with the fact its server must find before it does so.
struct GarbageReplica {
  ServerIndex server;
  ChunkHandle handle;
  uint32_t length_bytes = 0;
};

// Finds replicas that are provable garbage.
//
// A replica is *provable garbage* if its handle's standing is kGarbage (allocated by this shard's
// log once, and by now in no chunk table, draft or doomed list: both are final, handles are never
// used twice, so not even a master that was deposed meanwhile can be wrong about it), its shard is
// settled (every active server reported it or was silent for a full window), its server is alive
// and the server's list of the shard is complete. Nothing is concluded from absence.
//
// A replica that the metadata cannot account for is *quarantined*: counted, shown, never in the
// result. While some server contradicts a shard's metadata (ReplicaMap::HasChunksAbove) nothing in
// it is garbage: they are an old copy, to which what they never saw committed looks like garbage.
//
// Level-triggered: it derives everything anew from what servers report, a bounded number of
// replicas a step, round and round; a lost order is found again as long as the replica is reported.
// Corrupt replicas of referenced chunks are never garbage.
//
// The shards take turns, each in the order of its handles. So chunks that were written at about the same
// time, and share a container, are deleted together.
//
// Concurrency: none. Never fails.
class GarbagePlanner {
 public:
  // Only a leader may ask, once it has applied its term's first entry.
  struct Gates {
    absl::FunctionRef<bool(ServerIndex)> is_alive;
    absl::FunctionRef<bool(ShardId)> is_settled;
  };

  // Looks at up to `examine_max` reported replicas and calls `emit` for those that are garbage.
  void Step(ReplicaMap& replicas, const ChunkCatalog& catalog, const Gates& gates,
            size_t examine_max, absl::FunctionRef<void(const GarbageReplica&)> emit);

  // Handles on that server that this group cannot account for, as of the last full round.
  uint64_t QuarantinedCount(ServerIndex server) const;
  uint64_t QuarantinedBytes(ServerIndex server) const;
  // Of those handles on all servers; 0 if there are none.
  uint64_t quarantine_digest() const { return digest_.value(); }
  // Full rounds that have ended.
  uint64_t rounds() const { return rounds_; }

 private:
  struct Cursor {
    ChunkHandle handle;
    ServerIndex server;
  };
  struct Tally {
    uint64_t count = 0;
    uint64_t bytes = 0;
  };
  void BeginRound(const ReplicaMap& replicas);

  std::deque<Cursor> turns_;  // one for each shard that this round has not finished
  uint64_t rounds_ = 0;
  std::map<ServerIndex, Tally> counting_;     // of the round under way
  std::map<ServerIndex, Tally> quarantined_;  // of the last one
  ReplicaDigest digesting_;                   // of the round under way
  ReplicaDigest digest_;                      // of the last one
};

}  // namespace ballast::master
