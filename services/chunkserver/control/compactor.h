// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/time/time.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "services/chunkserver/control/post_gate.h"
#include "services/chunkserver/core/bandwidth_limiter.h"
#include "services/chunkserver/store/compaction.h"

namespace ballast::chunkserver {

// Runs the steps of a store's Compaction on the disk pool, one at a time and rate limited. While clients
// use the disk it gets a fifth of its seeks, unless space is short. On a disk that is almost full it has no limit.
//
// Failure: an error is logged, and the pause before the next step doubles, up to a minute.
// Concurrency: lives on one executor, where Start is called. Lifetime: all it is given outlives it;
// the gate leads to its executor and is closed, and the executor ended, before it is destroyed.
class Compactor {
 public:
  static constexpr uint64_t kBytesPerSecond = MiB(64);
  static constexpr absl::Duration kIdlePause = absl::Seconds(1);

  // `foreground_factor`: the share of its rate that background work may use now; at least a tenth
  // is used. Called on the executor.
  Compactor(Executor& executor, Clock& clock, std::shared_ptr<PostGate> gate, ChunkStore& store,
            PostBlocking post_blocking, std::function<double()> foreground_factor);

  void Start();

 private:
  void OnStep(const absl::StatusOr<uint64_t>& cost_bytes, absl::Duration busy);

  Executor& executor_;
  Clock& clock_;
  const std::shared_ptr<PostGate> gate_;
  const std::shared_ptr<Compaction> compaction_;  // shared with the step in flight
  const PostBlocking post_blocking_;
  const std::function<double()> foreground_factor_;
  absl::Duration failure_pause_;
  ChunkStore& store_;
  SeekBudget budget_{5};
};

}  // namespace ballast::chunkserver
