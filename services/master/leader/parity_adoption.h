// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/steady_time.h"
#include "common/env/later.h"
#include "services/master/maintenance/stray_bundles.h"

namespace ballast::master {

class Leader;
struct ChunkStatus;

// Carries out stray_bundles.h, one shard at a time: asks the servers for the trailers of quarantined chunks, has
// them check or decode the bundles, and logs the adoptions. It reads nothing for a shard whose small chunks have
// their replicas. A new round begins when servers or their quarantined replicas change, and after a failure.
//
// Concurrency: everything on the executor.
class ParityAdoption {
 public:
  explicit ParityAdoption(Leader& leader);

  void Tick();
  void OnLabel(const v1::CommandResult& result);
  // The response to any Replicate command.
  void OnDerived(const v1::CommandResult& result);

  // True while the shard may have quarantined parity and this term has not searched it. Copying or bundling its
  // small chunks would then probably be wasted.
  bool Awaits(ShardId shard);
  // Whether the repair of a chunk should wait for that.
  bool Holds(const ChunkStatus& chunk);
  // Whether such parity may be all that protects some chunk.
  bool MayNeedParity(ShardId shard) { return Awaits(shard) && LacksReplicas(shard); }

 private:
  // One bundle, whose derivations run one after another.
  struct Job {
    StrayBundle found;
    std::vector<v1::Command::Replicate> orders;  // the last is next
    uint64_t command_id = 0;                     // 0: that one was not sent yet
  };
  struct Search {
    ShardId shard;
    SteadyTime heard;
    std::map<uint64_t, ServerIndex> unanswered = {};  // whom to ask for a trailer; 0: it was asked
    std::map<uint64_t, v1::Bundle> trailers = {};
    std::vector<StrayBundle> waiting = {};
    std::list<Job> jobs = {};
    size_t logging = 0;
    size_t adopted = 0;
  };

  bool CanDerive(ServerIndex server) const;
  ServerIndex HolderOf(ChunkHandle chunk) const;
  bool WasDeleted(ChunkHandle chunk) const;
  bool LacksReplicas(ShardId shard) const;
  std::map<uint64_t, Stray> FindStrays(ShardId shard) const;
  void Begin(ShardId shard);
  void Step();
  void AskForTrailers();
  void Plan();
  void Send(Job& job);
  void StartJob(StrayBundle found);
  void LogAdoption(StrayBundle found);
  // After a failed adoption, restores at least the lost members.
  void FallBack(StrayBundle found);
  void RetryLater();

  Leader& leader_;
  std::optional<SteadyTime> due_;  // of a round that no change has asked for
  int retry_intervals_ = 2;
  // The liveness transitions and the digest of quarantined replicas at the start of the latest round.
  std::optional<std::pair<uint64_t, uint64_t>> round_;
  std::vector<ShardId> shards_;  // that this round has yet to search, descending
  bool first_round_ = true;
  std::optional<Search> search_;
  LaterRun step_;
  Lifetime life_;
};

}  // namespace ballast::master
