// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "common/env/clock.h"
#include "common/env/executor.h"
#include "services/master/maintenance/repair/default_replicas_planner.h"

namespace ballast::master {

class Leader;

// Logs the setting default_replicas for the objects that follow it, one command at a time. Repair
// then adds or trims their replicas. Work lost with a term is found again by the next leader.
//
// Concurrency: everything on the executor.
class DefaultReplicasLoop {
 public:
  explicit DefaultReplicasLoop(Leader& leader) : leader_(leader) {}

  void Tick();
  const DefaultReplicasPlanner& planner() const { return planner_; }

 private:
  Leader& leader_;
  DefaultReplicasPlanner planner_;
  bool busy_ = false;     // a command or the next slice is pending
  uint64_t changed_ = 0;  // objects since the last log message
  SteadyTime retry_damaged_at_;
  Lifetime life_;
};

}  // namespace ballast::master
