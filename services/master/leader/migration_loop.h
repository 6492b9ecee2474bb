// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "common/env/executor.h"
#include "common/types/migrations.h"
#include "services/master/leader/proposer.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// Runs the leader's migrations of stored data (common/types/migrations.h) in their order, one step at a time.
// It looks again with every tick, since a step may fail, and a shard that arrives may have an old form.
//
// Concurrency: everything on the proposer's executor. Ownership: references outlive it.
class MigrationLoop {
 public:
  MigrationLoop(const MasterMachine& machine, Proposer& proposer)
      : machine_(machine), proposer_(proposer) {}

  void Tick();

 private:
  const MasterMachine& machine_;
  Proposer& proposer_;
  std::optional<MigrationId> running_;
  bool proposing_ = false;
  Lifetime life_;
};

}  // namespace ballast::master
