// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/env/executor.h"
#include "services/master/leader/proposer.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// While this node leads, proposes the end of what is due by group time: unrenewed drafts, doomed
// chunks, idle sessions; and sees that nothing doomed waits longer than the grace period that is
// set now. Every command checks again at apply whether it is due, so a proposal that
// comes late, twice or from a deposed leader does no harm.
//
// A leader that has just begun, or stood still, has not heard who renewed meanwhile: nobody's draft
// or session ends before there was time to renew it, as long as it may be idle, at most 30 s.
//
// Each tick goes round the shards once, in batches; a batch waits until the last one is answered. So
// expiry neither crowds clients out nor makes an entry that takes long to apply.
//
// Concurrency: everything on the executor. Ownership: references outlive it.
class ExpiryLoop {
 public:
  struct Options {
    absl::Duration tick = absl::Seconds(1);
    size_t commands_max = 64;       // a batch
    uint64_t handles_max = 262144;  // doomed chunks that one tick may remove, all shards together
  };

  ExpiryLoop(Executor& executor, const MasterMachine& machine, Proposer& proposer, Options options)
      : executor_(executor), machine_(machine), proposer_(proposer), options_(options) {}

  void Start();
  void Stop();
  // Setting of the cluster. Until it is told, no session ends for being idle.
  void SetSessionIdle(uint64_t idle_ms) { session_idle_ms_ = idle_ms; }
  // Likewise; until told, what is doomed keeps its time.
  void SetGrace(uint64_t grace_ms) { grace_ms_ = grace_ms; }
  // Decides which due drafts and spares stay.
  using DraftFilter = std::function<bool(const Shard&, const Draft&)>;
  void KeepDraftsIf(DraftFilter keeps) { keeps_draft_ = std::move(keeps); }
  // By itself every Options::tick.
  void Tick();
  // The time since it last proposed to remove doomed chunks, if it has.
  std::optional<absl::Duration> SinceRemoval() const;

 private:
  void Arm();
  void ProposeBatch();
  void ShortenGraces(uint64_t now_ms);
  void ProposeFor(const Shard& shard, uint64_t now_ms, uint64_t& handles_left);
  void Propose(mlog::Command command);

  Executor& executor_;
  const MasterMachine& machine_;
  Proposer& proposer_;
  const Options options_;
  DraftFilter keeps_draft_;
  uint64_t session_idle_ms_ = 0;  // 0: not told
  std::optional<uint64_t> grace_ms_;
  bool shortening_ = false;  // proposals are on their way
  Executor::TimerId timer_ = 0;
  bool running_ = false;
  ShardId next_;               // to look at first in the next tick
  size_t outstanding_ = 0;     // proposals without an answer
  uint32_t shards_left_ = 0;   // in this tick
  uint64_t handles_left_ = 0;  // likewise
  std::optional<uint64_t> removed_ms_;
  LaterRun next_batch_{executor_, [this] { ProposeBatch(); }};
  Lifetime life_;
};

// Logs that what is doomed now in the shards served here waits no longer than `grace_ms` from now
// on, in as many entries as it takes to keep each one's work below a millisecond. `done` is told
// the log's first failure, after which some of it may hold already. What is doomed meanwhile may or
// may not be included. With `keeps_windows`, longer undo windows still hold. On the executor; machine and proposer outlive it.
void ShortenGrace(const MasterMachine& machine, Proposer& proposer, uint64_t grace_ms,
                  absl::AnyInvocable<void(absl::Status)> done, bool keeps_windows = false);

// The same with a grace period of 0, for the entries that give way (GivesWay).
void EndAllGraces(const MasterMachine& machine, Proposer& proposer,
                  absl::AnyInvocable<void(absl::Status)> done);

// Likewise, but only for those that are due first, as many as free `bytes` on disks. Returns whether those are all.
bool EndOldestGraces(const MasterMachine& machine, Proposer& proposer, uint64_t bytes,
                     absl::AnyInvocable<void(absl::Status)> done);

}  // namespace ballast::master
