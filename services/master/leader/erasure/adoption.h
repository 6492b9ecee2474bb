// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/base/steady_time.h"
#include "common/env/executor.h"
#include "services/master/maintenance/erasure/stripe_search.h"
#include "services/master/maintenance/repair/repair_queue.h"

namespace ballast::master {

class Leader;

// Carries out stripe_search.h, one shard at a time: collects the quarantined replicas and the lost chunks,
// asks the servers for labels, and logs what was found. A shard is searched again when servers or their
// quarantined replicas change. Without quarantined replicas it costs nothing.
//
// Concurrency: everything on the executor.
class StripeAdoption {
 public:
  explicit StripeAdoption(Leader& leader);

  void Tick();
  // The response to a Label command.
  void OnLabel(const v1::CommandResult& result);
  // The response to a Verify command.
  void OnChecked(ServerIndex server, const v1::CommandResult& result);
  void OnUnsound(ServerIndex server, ChunkHandle handle);
  void OnSessionEnded(ServerIndex server);

  // True if a quarantined replica of this length in the shard could hold data of a chunk that is lost now.
  bool MayBeNeeded(ShardId shard, uint32_t length_bytes);

 private:
  struct Search {
    ShardId shard;
    std::map<uint64_t, Stray> strays;
    std::map<uint64_t, bool> unanswered;  // by sequence: whether its label was asked for
    SteadyTime heard;
    bool logging = false;
    std::optional<FreshChecks> checks = std::nullopt;  // none while labels are collected
    std::set<std::pair<ServerIndex, ChunkHandle>> unread = {};
  };
  // The result of scanning a shard for lost chunks.
  struct Scan {
    std::optional<uint64_t> lost;  // the sequence of one of them
    // Without one, the result holds until this time, and while the count of liveness transitions is the same.
    SteadyTime valid_until;
    uint64_t transitions = 0;
  };

  void Step();
  // False if there is no further shard in this round.
  bool BeginNext();
  // Of the chunks with sequences in [begin, end) that are long enough for a stripe, or with `small` too short.
  std::map<uint64_t, LostChunk> FindLost(ShardId shard, bool small = false, uint64_t begin = 0,
                                         uint64_t end = ChunkHandle::kSequenceMax);
  bool HasLost(ShardId shard, bool small);
  // An adoption erases the chunk's present layout. If absent servers could still restore that, k
  // fragments must be read first. Returns the unread ones, or nothing if the adoption is safe.
  std::vector<std::pair<ServerIndex, ChunkHandle>> FragmentsToRead(
      const v1::master_log::Command::ConvertChunk& adoption);
  void Finish();

  Leader& leader_;
  std::optional<SteadyTime> first_search_;  // not before
  std::optional<Search> search_;
  std::optional<ShardId> next_;  // where the round goes on; none: it has ended
  // The liveness transitions and the digest of quarantined replicas at the start of the round.
  std::optional<std::pair<uint64_t, uint64_t>> round_;
  std::map<std::pair<ShardId, bool>, Scan> scans_;  // a cache for HasLost
  LaterRun step_;
  Lifetime life_;
};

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
