// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "common/env/executor.h"
#include "common/types/ids.h"
#include "common/types/objects/storage_class.h"
#include "services/master/maintenance/repair/copy_census.h"
#include "services/master/maintenance/repair/default_replicas_planner.h"
#include "services/master/maintenance/shard_cursor.h"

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

// Deletes the expendable objects that have lost a chunk. A read deletes its object at once. A sweep finds the others
// when repair no longer waits for a disk, so that a restart costs only what was read meanwhile.
//
// Concurrency: everything on the executor.
class ExpendableLoop {
 public:
  explicit ExpendableLoop(Leader& leader);

  void Tick();
  // True if the object is expendable and lost. Its deletion has then been proposed.
  bool DeleteIfLost(const Shard& shard, const ObjectRecord& object);
  // In this term.
  uint64_t deleted(StorageClass of) const { return deleted_[ClassNumber(of)]; }

 private:
  bool IsLost(const Shard& shard, const ObjectRecord& object) const;
  void Sweep();

  Leader& leader_;
  uint64_t swept_chunks_ = 0;     // that were lost when the last sweep began
  std::optional<ShardId> shard_;  // none: no sweep is running
  ShardCursor cursor_;
  std::set<std::pair<ShardId, Generation>> deleting_;
  std::array<uint64_t, kStorageClasses> deleted_ = {};
  LaterRun sweep_;
  Lifetime life_;
};

// Serves CountCopies. One census runs at a time, one slice per turn of the executor, so the load
// does not grow with the number of callers. Equal requests that wait share the next census.
//
// Concurrency: the executor, except for reads of the database. `done` runs once, unless the term
// ends first.
class CensusQueue {
 public:
  static constexpr size_t kCallsMax = 256;
  using Done = absl::AnyInvocable<void(absl::StatusOr<v1::CountCopiesResponse>)>;

  explicit CensusQueue(Leader& leader) : leader_(leader) {}

  void Count(const v1::CountCopiesRequest& request, Done done);

 private:
  struct Job {
    CopyCensus census;
    std::vector<Done> callers;
  };
  void StepSoon();
  void Step();

  Leader& leader_;
  std::deque<Job> jobs_;  // the first is running
  size_t calls_ = 0;      // callers of all jobs
  Lifetime life_;
};

}  // namespace ballast::master
