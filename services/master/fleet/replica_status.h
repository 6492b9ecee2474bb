// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "common/types/ids.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/metadata/chunk_table.h"
#include "services/master/metadata/trim_set.h"

namespace ballast::master {

// What a leader knows now of one replica of a chunk (docs/protocols/moves.md: "Which replicas
// count"). At most one of counts, expected, trimmed, damaged is true.
struct ReplicaStatus {
  ServerIndex server;
  int position = -1;      // of its server in the ClusterView it was made with, if any
  bool logged = false;    // the log names it as a location
  bool trimmed = false;   // the log has a trim of it
  bool counts = false;    // reported sound in this term, by a server that is not dead
  bool expected = false;  // would count, but its server has not reported it
  bool missing = false;   // expected, although its server would have reported it (IsMissing)
  bool damaged = false;   // reported damaged, or with other facts than the log's
  bool verified = false;  // counts, and its server has checked all of it lately
  bool alive = false;     // its server is alive, not only suspect
  bool current = false;   // its server's list of the shard is complete on its present session
  bool draining = false;  // present, on a server that is to be emptied
  bool away = false;      // present, on a server whose process has probably ended

  // There is no need for another one in its place,
  bool present() const { return counts || expected; }
  // not even if no other is left.
  bool at_hand() const { return present() && !away; }
  // Sound as far as is remembered: good enough to begin a trim that relies on it. Before anything
  // is deleted its server must read it again (TrimPlanner).
  bool firm() const { return verified && current && alive; }
};

// What a replica's standing depends on beside its record.
struct ReplicaHolder {
  bool live = false;      // registered for placement, and alive or suspect
  bool alive = false;     // not only suspect
  bool away = false;      // suspect, and its process has probably ended
  bool draining = false;  // to be emptied
  bool known = false;     // its list of the shard was complete in this term; before, the live flags
                          // of records may be an earlier term's
  bool trimmed = false;
};

// Whether a logged replica is absent from its server's full list, or was reported as removed.
// `list_known`: ReplicaHolder::known.
inline bool IsMissing(uint8_t flags, bool list_known) {
  return list_known && flags == ChunkRecord::kLogged;
}

// The one rule for which replicas count, for repair, rebalancing, trims, status and explanations.
// `flags`: of the replica's record (ChunkRecord::Flag).
inline ReplicaStatus JudgeReplica(ServerIndex server, uint8_t flags, const ReplicaHolder& holder) {
  ReplicaStatus status;
  status.server = server;
  status.logged = (flags & ChunkRecord::kLogged) != 0;
  status.trimmed = holder.trimmed;
  status.alive = holder.alive;
  if (!holder.live || holder.trimmed) {
    return status;
  }
  status.damaged = holder.known && (flags & ChunkRecord::kCorrupt) != 0;
  status.counts = holder.known && (flags & ChunkRecord::kLive) != 0;
  status.expected = status.logged && !status.counts && !status.damaged;
  status.missing = IsMissing(flags, holder.known);
  status.verified = status.counts && (flags & ChunkRecord::kVerified) != 0;
  status.draining = status.present() && holder.draining;
  status.away = status.present() && holder.away;
  return status;
}

// Where a chunk is: every server that is known to hold it or to have held it, in any standing.
struct ChunkStatus {
  ChunkHandle handle;
  uint32_t length_bytes = 0;
  Crc32c crc32c;
  uint32_t wanted_replicas = 0;
  // There are as many holders as a record can name, so another one would not be seen.
  bool full = false;
  absl::InlinedVector<ReplicaStatus, ChunkRecord::kSlots> replicas;

  int counting() const {
    return Count([](const ReplicaStatus& r) { return r.counts; });
  }
  int present() const {
    return Count([](const ReplicaStatus& r) { return r.present(); });
  }
  int at_hand() const {
    return Count([](const ReplicaStatus& r) { return r.at_hand(); });
  }
  // Those that are present and are to stay.
  int staying() const {
    return Count([](const ReplicaStatus& r) { return r.present() && !r.draining; });
  }
  bool any_damaged() const {
    return Count([](const ReplicaStatus& r) { return r.damaged; }) > 0;
  }
  // Null if nothing is known of it there.
  const ReplicaStatus* Find(ServerIndex server) const {
    for (const ReplicaStatus& replica : replicas) {
      if (replica.server == server) return &replica;
    }
    return nullptr;
  }
  template <typename Predicate>
  int Count(Predicate predicate) const {
    int count = 0;
    for (const ReplicaStatus& replica : replicas) count += predicate(replica) ? 1 : 0;
    return count;
  }
};

// The chunk as an operator is to see it: missing replicas are not present. Planners go on expecting
// them until LocationPlanner has dropped their locations, because a full list can cross a write.
inline ChunkStatus DiscountMissing(ChunkStatus chunk) {
  for (ReplicaStatus& replica : chunk.replicas) {
    if (replica.missing) replica.expected = replica.draining = replica.away = false;
  }
  return chunk;
}

// Judges each replica of `record` by what `holder(ServerIndex)` says (ReplicaHolder).
template <typename HolderOf>
ChunkStatus StatusOfChunk(ChunkHandle handle, const ChunkRecord& record, HolderOf&& holder) {
  ChunkStatus chunk;
  chunk.handle = handle;
  chunk.length_bytes = record.length_bytes();
  chunk.crc32c = record.crc32c();
  chunk.wanted_replicas = record.wanted_replicas();
  record.ForEachReplica([&](ServerIndex server, uint8_t flags) {
    chunk.replicas.push_back(JudgeReplica(server, flags, holder(server)));
  });
  chunk.full = chunk.replicas.size() == static_cast<size_t>(ChunkRecord::kSlots);
  return chunk;
}

// What servers have reported of one shard, and its trims.
struct ShardReports {
  const std::vector<bool>* known = nullptr;  // by server index: ReplicaHolder::known
  const TrimSet* trims = nullptr;            // null: none

  bool Knows(ServerIndex server) const {
    return server.value() < known->size() && (*known)[server.value()];
  }
};

// The status of a chunk for planners, who look at very many of them: with positions in `view`, and
// without `current`.
inline ChunkStatus StatusOfChunk(const ClusterView& view, const ShardReports& shard,
                                 ChunkHandle handle, const ChunkRecord& record) {
  const bool any_trims = shard.trims != nullptr && shard.trims->size() > 0;
  ChunkStatus chunk = StatusOfChunk(handle, record, [&](ServerIndex server) {
    const ServerView* const own = view.Find(server);
    return ReplicaHolder{.live = own != nullptr && own->live,
                         .alive = own != nullptr && own->alive,
                         .away = own != nullptr && own->away,
                         .draining = own != nullptr && own->draining,
                         .known = shard.Knows(server),
                         .trimmed = any_trims && shard.trims->Contains(handle.sequence(), server)};
  });
  for (ReplicaStatus& replica : chunk.replicas) {
    replica.position = view.PositionOf(replica.server);
  }
  return chunk;
}

}  // namespace ballast::master
