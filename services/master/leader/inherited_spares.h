// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "services/master/fleet/replica_map.h"
#include "services/master/metadata/shard.h"

namespace ballast::master {

class Leader;

// The spare drafts of other leaders. A chunk under one is either left from a crash or, if this
// metadata is an old copy, part of an acknowledged object. Nothing tells these cases apart
// (docs/internals/decisions/0051-spare-drafts.md).
//
// Guarantees: only Purge makes such a chunk garbage, and a drain moves it.
// Concurrency: on the executor.
class InheritedSpares {
 public:
  explicit InheritedSpares(Leader& leader) : leader_(leader) {}

  // False if the due spare may expire. Otherwise it takes the next step of moving the spare's chunks
  // off draining servers.
  bool Retain(const Shard& shard, const Draft& spare);

  // Expires the due spares under which chunks are reported. Failure: the log's.
  void Purge(absl::AnyInvocable<void(absl::Status)> done);

 private:
  // Unlike Fleet::IsSettled, it also waits for dead servers.
  bool AwaitsReport(ShardId shard);
  void Evacuate(ChunkHandle handle, const std::vector<ReplicaMap::Special>& replicas);

  Leader& leader_;
  ServerIndex awaited_;                   // AwaitsReport tries it first
  std::map<ChunkHandle, size_t> moving_;  // the number of replicas before the move
};

}  // namespace ballast::master
