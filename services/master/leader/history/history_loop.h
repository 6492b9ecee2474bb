// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "protos/master_status.pb.h"
#include "services/master/leader/proposer.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// While this node leads, drops deleted entries whose window is over or whose space the metadata needs, runs the
// scans of replication targets, and erases discarded event queues.
// It proposes a few commands at a time, and the next ones when those are applied.
// Each command checks again at apply, so a late or repeated one does no harm.
//
// Concurrency: everything on the executor. Ownership: references outlive it.
class HistoryLoop {
 public:
  HistoryLoop(Executor& executor, Clock& clock, const MasterMachine& machine, Proposer& proposer)
      : clock_(clock),
        machine_(machine),
        proposer_(proposer),
        tick_(executor, [this] { Tick(); }) {}

  void Start();
  // The cluster's grace period. Until it is told, no deleted entry is dropped.
  void SetDefaultWindow(uint64_t window_ms) { default_window_ms_ = window_ms; }
  // Ends the window of all deleted entries. `done` is told the log's first failure.
  void EndAll(absl::AnyInvocable<void(absl::Status)> done);
  // Proposes what is due without waiting for the next tick.
  void RunRound();
  // The same for the retained entries of at least this age. An empty bucket stands for all.
  void EndRetained(uint64_t age_ms, const std::string& bucket,
                   absl::AnyInvocable<void(absl::Status)> done);

 private:
  void End(mlog::ExpireDeleted op, absl::AnyInvocable<void(absl::Status)> done);
  void Tick();
  bool NeedsSpace() const;
  void PlanFor(const Shard& shard, bool needs_space, std::vector<mlog::Command>& commands);

  Clock& clock_;
  const MasterMachine& machine_;
  Proposer& proposer_;
  std::optional<uint64_t> default_window_ms_;
  bool proposing_ = false;
  ShardId next_;  // to look at first in the next round
  LaterRun tick_;
  Lifetime life_;
};

using WallReader = std::function<WallReading()>;

// Reads the wall clock every second of a term, and logs the reading for each shard to which it is
// news. A steady clock causes no entries.
//
// Concurrency: everything on the executor. Ownership: references outlive it.
class ClockLoop {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  // Requires: nothing has been proposed in this term. Without `read`, it logs only confirmations.
  ClockLoop(Executor& executor, Clock& clock, const MasterMachine& machine, Proposer& proposer,
            WallReader read);

  v1::GetGroupClockResponse Describe(uint64_t default_window_ms);
  // Master.ConfirmGroupClock.
  void Confirm(uint64_t caller_unix_ms, Done done);

 private:
  // Where a shard was at the last reading, or before an interruption that is not logged yet.
  struct Position {
    uint64_t clock_ms = 0;
    uint64_t generation = 0;
    bool resumed = false;
  };

  WallReading Read() const;
  void Tick();
  void Observe(bool confirmed, Done done);

  Clock& clock_;
  const MasterMachine& machine_;
  Proposer& proposer_;
  const WallReader read_;
  std::map<ShardId, Position> positions_;  // of the shards that are served
  SteadyTime last_reading_;
  bool proposing_ = false;
  LaterRun tick_;
  Lifetime life_;
};

}  // namespace ballast::master
