// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "common/base/steady_time.h"
#include "common/routing/replica_digest.h"
#include "common/types/ids.h"
#include "services/master/fleet/liveness.h"
#include "services/master/fleet/replica_map.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/metadata/chunks/chunk_table.h"

namespace ballast::master {

// A correction of a chunk's logged locations.
struct LocationChange {
  ChunkHandle handle;
  ServerList add;
  ServerList drop;
};

// Compares what the log says of where chunks are with what their servers report, and proposes
// corrections:
//   add    the server lives and reports the replica sound, the log does not have it
//   drop   the server lives, its list is complete, and it reports the replica corrupt; or it has
//   not
//          reported it at all for `patience` and two heartbeats (a chunk just written is logged
//          before its servers' next reports)
// A trimmed replica is neither added, dropped nor counted: that is the trim's business.
// Silence, suspicion and death drop nothing: such replicas do not count now, and come back. At most
// kReplicasMax locations are logged. Dropping a location deletes nothing.
// But where there is no room for all, the living come first: a location on a dead server makes room
// for one to be added, and in a record without a free slot, one after the other, what dead servers
// hold or held is given up. So a chunk can be copied however many of its holders have died.
//
// Works through all chunks, a bounded number a step, round and round, and sooner through those that
// were noted. The same walk counts the chunks that are short.
//
// Concurrency: none. Never fails.
class LocationPlanner {
 public:
  struct Inputs {
    absl::FunctionRef<LivenessState(ServerIndex)> liveness;
    absl::FunctionRef<uint64_t(ServerIndex)> heartbeat_count;
    SteadyTime now;
    absl::Duration patience;
    const WrongParity* wrong_parity = nullptr;
  };
  struct Health {
    uint64_t without_live_replica = 0;  // no replica may be read now
    uint64_t below_wanted = 0;          // fewer readable replicas than wanted
  };

  // Chunks to look at soon (ReplicaMap::Ingested::odd). Those beyond a bound are dropped: the
  // walk finds them anyhow.
  void Note(absl::Span<const ChunkHandle> handles);

  // Looks at up to `examine_max` chunks; returns up to `changes_max` changes, by handle. The caller
  // logs them before the next step.
  std::vector<LocationChange> Step(ReplicaMap& replicas, ChunkCatalog& catalog,
                                   const Inputs& inputs, size_t examine_max, size_t changes_max);

  // Of the last full round over all chunks.
  const Health& health() const { return health_; }

 private:
  struct Absence {
    SteadyTime since;
    uint64_t heartbeat_count = 0;
  };
  // Adds what `record` needs to `changes`; true if it must be looked at again soon.
  bool Examine(ReplicaMap& replicas, const Inputs& inputs, ChunkHandle handle,
               const ChunkRecord& record, const TrimSet* trims,
               std::vector<LocationChange>& changes);
  static void MakeRoom(ReplicaMap& replicas, const Inputs& inputs, const ChunkRecord& record,
                       const TrimSet* trims, LocationChange& change);
  void Count(const ReplicaMap& replicas, const Inputs& inputs, ChunkHandle handle,
             const ChunkTable& table, const TrimSet* trims);
  void ForgetAbsences(ChunkHandle handle);

  absl::btree_set<ChunkHandle> noted_;
  ChunkHandle next_noted_;
  absl::btree_map<std::pair<ChunkHandle, ServerIndex>, Absence> absences_;
  ChunkHandle next_;  // where the walk goes on
  Health counting_;
  Health health_;
};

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
  uint64_t QuarantinedCount(ServerIndex server) const { return TallyOf(server).count; }
  uint64_t QuarantinedBytes(ServerIndex server) const { return TallyOf(server).bytes; }
  // Likewise of the other replicas without a record: garbage, and chunks that are not sealed.
  uint64_t UnrecordedBytes(ServerIndex server) const { return TallyOf(server).unrecorded_bytes; }
  // Of the quarantined handles on all servers; 0 if there are none.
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
    uint64_t unrecorded_bytes = 0;
  };
  void BeginRound(const ReplicaMap& replicas);
  Tally TallyOf(ServerIndex server) const;

  std::deque<Cursor> turns_;  // one for each shard that this round has not finished
  uint64_t rounds_ = 0;
  std::map<ServerIndex, Tally> counting_;  // of the round under way
  std::map<ServerIndex, Tally> counted_;   // of the last one
  ReplicaDigest digesting_;                // of the round under way
  ReplicaDigest digest_;                   // of the last one
};

}  // namespace ballast::master
