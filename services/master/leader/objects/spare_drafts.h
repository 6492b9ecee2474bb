// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "common/base/steady_time.h"
#include "common/env/executor.h"
#include "protos/master_service.pb.h"
#include "services/master/fleet/fleet.h"
#include "services/master/fleet/replica_map.h"
#include "services/master/leader/proposer.h"
#include "services/master/maintenance/repair/repair_queue.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// Lets writes begin without a log entry (docs/design/requests.md#spare-drafts). Keeps
// one spare draft for each shard and each number of handles that writes need.
//
// Guarantees: it hands out only spares that it reserved itself, each at most once, so no two writes
// share a handle, whatever other leaders do. It proposes only in the turn of a client's command,
// whose log entry it shares.
// Concurrency: on the executor. Ownership: lives for one term; the arguments outlive it.
class SpareDrafts {
 public:
  SpareDrafts(const MasterMachine& machine, Proposer& proposer, Fleet& fleet)
      : machine_(machine), proposer_(proposer), fleet_(fleet) {}

  // The result of a BeginWrite: a spare. Without one, the caller must propose the
  // command. Requires: its chunks are placed, and its shard is served.
  std::optional<mlog::Result> TryBegin(const v1::BeginWriteRequest& request,
                                       const mlog::Command& command);

  // Replaces the spare that the command binds, if any. Requires: its shard is served.
  void OnProposing(const mlog::Command& command);

  // Forgets a spare that is about to end. False unless it was reserved in this term.
  bool Release(DraftId spare) { return reserved_.erase(spare) > 0; }
  bool IsOwn(DraftId spare) const { return reserved_.contains(spare); }

  // A copy of the metadata that is taken during a conversion would release its handles, and delete
  // the new layout. To expose that copy, the shard's writes log their drafts up to the first one
  // that finds no reservation.
  void OnConversionBegun(ShardId shard) { converting_.insert(shard); }

 private:
  struct Slot {
    DraftId spare;                 // 0: being reserved
    uint64_t usable_until_ms = 0;  // group time; from then on the slot is empty
  };
  using Stock = std::vector<Slot>;  // by shard

  // Null if the slot has none that the write may use.
  static const Draft* Take(Slot& slot, const Shard& shard, uint64_t expiry_ms, uint64_t now_ms);
  // False if the slot is not empty, or the shard takes no spare.
  bool Fill(Stock& stock, ShardId id, uint32_t handle_count, uint64_t expiry_ms, uint64_t now_ms);

  const MasterMachine& machine_;
  Proposer& proposer_;
  Fleet& fleet_;
  std::map<uint32_t, Stock> stocks_;  // by handle count; never erased
  std::set<DraftId> reserved_;
  std::set<ShardId> converting_;
  uint64_t window_end_ms_ = 0;  // group time; the first write after it logs its draft
  Lifetime life_;
};

// For a group whose metadata has proved to be an old copy. Adds a SkipHandles for each shard with
// spares: newer objects may have used them without leaving a handle above that shard's mark.
void PlanQuarantineOfSpares(const MasterMachine& machine, std::vector<mlog::Command>& commands);

class Leader;

// The spare drafts of other leaders. A chunk under one is either left from a crash or, if this
// metadata is an old copy, part of an acknowledged object. Nothing tells these cases apart:
// that would take a durable record outside the metadata, and so a third sync for every write.
//
// Guarantees: only Purge makes such a chunk garbage, and a drain moves it. Until then, the shard's
// drafts that may have been open at the copy do not expire either, since they may have been committed.
// A drain also moves the unsealed chunks of all other drafts, so that it does not wait for their expiry.
// Concurrency: on the executor.
class InheritedSpares {
 public:
  explicit InheritedSpares(Leader& leader) : leader_(leader) {}

  // False if the due draft, or due spare of another leader, may expire. Otherwise it takes the next
  // step of moving its unsealed chunks off draining servers.
  bool Retain(const Shard& shard, const Draft& draft);
  // Whether a retained draft has sealed chunks. Their stripes are not converted to fit fewer disks.
  bool RetainsSealedChunks();

  // Takes the next step of moving the chunks that have stayed unsealed during a drain.
  void Tick();
  // Whether the server has such a chunk that no other one can take.
  bool BlocksDrainOf(ServerIndex server) const { return blocked_.contains(server); }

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
  SteadyTime next_pass_;
  std::map<ChunkHandle, SteadyTime> unsealed_since_;  // as of the last pass
  std::set<ServerIndex> blocked_;                     // since the last pass began
};

}  // namespace ballast::master
