// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/base/steady_time.h"
#include "common/env/executor.h"
#include "services/master/fleet/liveness.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/maintenance/balance/evacuation.h"
#include "services/master/maintenance/repair/repair_planner.h"
#include "services/master/maintenance/repair/repair_queue.h"

namespace ballast::master {

class Leader;

// Why nothing is deleted or levelled in a shard.
inline constexpr absl::string_view kMetadataMayBeOld =
    "chunk servers hold chunks that the shard's metadata cannot account for, so it may be old: "
    "'ballast fsck' names them";

struct RepairLimits {
  size_t examined_max = 2048;             // chunks looked at in a tick
  size_t examined_fresh_max = 4096;       // and in one turn of a round that a death began
  size_t offers_max = 256;                // needs dealt with in one step, but fewer if
  size_t servers_examined_max = 1 << 16;  // so many servers were looked at for them, of all needs
  size_t busy_max = 64;                   // needs of one class found waiting for limits: enough
  // Before less urgent chunks are repaired, a fresh round gets so long to find the most urgent
  // ones.
  absl::Duration urgent_first = absl::Milliseconds(100);
  // Surplus replicas are trimmed when nothing died or came back for so many heartbeat intervals.
  int surplus_hold_intervals = 10;
  // A fragment on a silent server is rebuilt after so many heartbeat intervals, unless its stripe
  // cannot lose another one. A rebuild reads k fragments, which a reboot should not cost.
  int rebuild_hold_intervals = 60;
  size_t trims_proposed_max = 64;  // of damaged and surplus replicas, not answered yet
  // Chunks of which it is remembered why nothing can be done for them; and, with these, chunks
  // whose copy has failed.
  size_t reasons_max = 4096;
  size_t back_offs_max = 65536;
};

// Keeps every chunk at its wanted number of replicas, in as many zones as possible: repairs what
// lost some, most endangered first, empties servers that drain, spreads replicas over zones, trims
// damaged and surplus ones.
//
// Level-triggered: it finds what lacks something by walking (RepairQueue), decides with the planner
// and offers copies; whatever fails is found again. A death begins a fresh round at once, and so does
// a server that is away, since last copies do not wait. While many servers are silent together
// (LossBreaker) only last copies are repaired.
//
// Concurrency: everything on the executor.
class RepairLoop {
 public:
  RepairLoop(Leader& leader, const RepairLimits& limits);

  // A tick of the leader, after OnTransition for all that liveness had to tell.
  void Tick();
  void OnTransition(const Liveness::Transition& change);
  // Servers began or ended to drain, came or went.
  void OnRegistryChanged();
  // A chunk was sealed with less than its full protection. It does not wait for the walk.
  void OnShortWrite(ChunkHandle handle);
  // Nor do the members of a draining bundle.
  void OnBundleChanged(ShardId shard, const Bundle& bundle);
  // An operator's word that silent servers will not come back.
  void ReleaseBreaker();

  // Empty, or what is so unusual that nothing should be rebalanced now. Drains wait for most of it,
  // too.
  std::string WhyNotRebalance() const;
  // Why nothing that ends in a delete should be begun now; empty: nothing is in the way. (Nor is it
  // in a shard of which servers hold chunks that its metadata never gave out: that may be old.)
  std::string WhyNotTrim() const;

  // Whether a dead server may only be rebooting.
  bool AwaitsDisks() const;

  // --- for MaintenanceReport ---
  struct Blocked {
    uint64_t round = 0;
    std::string why;
    SteadyTime until;                              // not tried again before
    absl::InlinedVector<ServerIndex, 1> draining;  // servers with it that wait to be emptied
  };
  const RepairQueue& queue() const { return queue_; }
  const FailingChunks& failing() const { return failing_; }
  const LossBreaker& breaker() const { return breaker_; }
  // Why chunks cannot be repaired now; those not found so again for a round are forgotten. Bounded.
  const std::map<ChunkHandle, Blocked>& blocked() const { return blocked_; }
  // 0..100, of what a draining server held at most; never goes back.
  double DrainedPct(ServerIndex server) const { return drains_.PctOf(server); }

 private:
  void Walk(size_t examine_max);
  void Repair();
  RepairQueue::Verdict Take(ChunkHandle handle);
  // What a fragment must wait for, if anything.
  std::optional<RepairQueue::Verdict> HoldFragment(const ChunkStatus& chunk);
  RepairQueue::Verdict Copy(const ChunkStatus& chunk, ChunkNeed need);
  // Trims one replica that its server says is damaged, once `keep` others are firm.
  RepairQueue::Verdict TrimDamaged(const ChunkStatus& chunk, uint32_t keep);
  RepairQueue::Verdict Trim(ChunkHandle handle, ServerIndex victim, uint32_t keep);
  // `pause`: for how long it makes no sense to try again.
  RepairQueue::Verdict Block(ChunkHandle handle, const absl::Status& why, absl::Duration pause);
  void SeeRound();
  // `receivers`: the servers that take replicas now.
  void QueueShortWrites(size_t receivers);
  // Sees when all shards are settled and what servers hold was compared with the metadata once.
  void SeeReported();
  // Sees who is away now.
  void SeeAway();
  // Brings the logged list of lost servers up to date.
  void LogLostServers();
  double CapacityShare(ServerIndex server) const;
  // A fresh round, as something has happened that concerns many chunks.
  void BeginRound();

  Leader& leader_;
  const RepairLimits limits_;
  RepairQueue queue_;
  LossBreaker breaker_;
  LostServers lost_;
  FailingChunks failing_;
  bool logging_lost_ = false;
  bool released_ = false;  // by an operator, in this term
  SteadyTime fresh_since_;
  SteadyTime last_change_;         // a server died, was away or came back
  std::vector<ServerIndex> away_;  // as seen at the last tick
  uint64_t round_ = 0;
  std::map<ChunkHandle, Blocked> blocked_;
  DrainProgress drains_;
  std::map<ServerIndex, SteadyTime> awaited_until_;  // dead servers that may only be rebooting
  size_t trims_proposed_ = 0;
  std::deque<ChunkHandle> short_writes_;  // until they need no copy that could be made now
  std::optional<size_t> receivers_;       // at the last tick; none before the first short write
  // Rounds of the garbage planner after which what it has counted is true of all servers; none:
  // not all have reported.
  std::optional<uint64_t> counted_from_;
  LaterRun walk_on_;  // through a fresh round, between which everything else has its turn
  LaterRun repair_;   // after copies have ended, or when the rate lets others begin
  Lifetime life_;
};

}  // namespace ballast::master
