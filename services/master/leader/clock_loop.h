// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "common/env/clock.h"
#include "common/env/clock_sync.h"
#include "common/env/executor.h"
#include "common/env/later.h"
#include "protos/master_status.pb.h"
#include "services/master/leader/proposer.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

using WallReader = std::function<WallReading()>;

// Reads the wall clock every second of a term, and logs the reading for each shard to which it is
// news (docs/internals/protocols/downtime.md). A steady clock causes no entries.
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
