// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/later.h"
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
      : executor_(executor), clock_(clock), machine_(machine), proposer_(proposer) {}

  void Start();
  void Stop();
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
  void Arm();
  bool NeedsSpace() const;
  void PlanFor(const Shard& shard, bool needs_space, std::vector<mlog::Command>& commands);

  Executor& executor_;
  Clock& clock_;
  const MasterMachine& machine_;
  Proposer& proposer_;
  std::optional<uint64_t> default_window_ms_;
  Executor::TimerId timer_ = 0;
  bool running_ = false;
  bool proposing_ = false;
  ShardId next_;  // to look at first in the next round
  Lifetime life_;
};

}  // namespace ballast::master
