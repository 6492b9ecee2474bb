// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "common/base/steady_time.h"
#include "services/master/fleet/replica_map.h"
#include "services/master/maintenance/fresh_checks.h"
#include "services/master/metadata/shard.h"

namespace ballast::master {

class Leader;

// The spare drafts of other leaders. A chunk under one is either left from a crash or, if this
// metadata is an old copy, part of an acknowledged object. Nothing tells these cases apart
// (docs/internals/decisions/0051-spare-drafts.md).
//
// Guarantees: only Purge makes such a chunk garbage, and a drain moves it. Until then, the shard's
// drafts that may have been open at the copy do not expire either, since they may have been committed.
// Concurrency: on the executor.
class InheritedSpares {
 public:
  explicit InheritedSpares(Leader& leader) : leader_(leader) {}

  // False if the due draft, or due spare of another leader, may expire. Otherwise it takes the next
  // step of moving its unsealed chunks off draining servers.
  bool Retain(const Shard& shard, const Draft& draft);
  // Whether a retained draft has sealed chunks. Their stripes are not converted to fit fewer disks.
  bool RetainsSealedChunks();

  // Expires the due spares under which chunks are reported. Failure: the log's.
  void Purge(absl::AnyInvocable<void(absl::Status)> done);

  // The server has read its replica for this Verify.
  void OnIntact(ServerIndex server, ChunkHandle handle, uint64_t command_id);
  void OnUnsound(ServerIndex server, ChunkHandle handle);
  void OnSessionEnded(ServerIndex server);

 private:
  struct Move {
    size_t replicas;  // before it began
    FreshChecks checks;
    SteadyTime checks_expire;
  };

  // Whether a write under another leader's spare may have followed a copy that has this draft.
  bool MayPredateCopy(const Shard& shard, const Draft& draft);
  // Unlike Fleet::IsSettled, it also waits for dead servers.
  bool AwaitsReport(ShardId shard);
  void Evacuate(ChunkHandle handle, const std::vector<ReplicaMap::Special>& replicas);

  Leader& leader_;
  bool logged_ = false;
  ServerIndex awaited_;  // AwaitsReport tries it first
  std::map<ChunkHandle, Move> moving_;
};

}  // namespace ballast::master
