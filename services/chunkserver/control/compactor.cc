// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/compactor.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "common/env/files/file_system.h"

namespace ballast::chunkserver {

Compactor::Compactor(Executor& executor, Clock& clock, std::shared_ptr<PostGate> gate,
                     ChunkStore& store, PostBlocking post_blocking,
                     std::function<double()> foreground_factor)
    : executor_(executor),
      clock_(clock),
      gate_(std::move(gate)),
      compaction_(std::make_shared<Compaction>(store)),
      post_blocking_(std::move(post_blocking)),
      foreground_factor_(std::move(foreground_factor)),
      store_(store) {}

void Compactor::Start() {
  if (files_are_held) {  // it would only take space
    compaction_->Suspend();
    return OnStep(0, absl::ZeroDuration());
  }
  post_blocking_([this, gate = gate_, compaction = compaction_, &clock = clock_] {
    const SteadyTime begin = clock.SteadyNow();
    const absl::StatusOr<uint64_t> cost_bytes = compaction->Step(begin);
    gate->Post([this, cost_bytes, busy = clock.SteadyNow() - begin] { OnStep(cost_bytes, busy); });
  });
}

void Compactor::OnStep(const absl::StatusOr<uint64_t>& cost_bytes, absl::Duration busy) {
  absl::Duration pause = kIdlePause;
  if (!cost_bytes.ok()) {
    LogWarning("compaction.failed", {{"error", cost_bytes.status().message()}});
    compaction_->Suspend();
    pause = failure_pause_ = std::clamp(2 * failure_pause_, kIdlePause, absl::Minutes(1));
  } else {
    failure_pause_ = absl::ZeroDuration();
    if (*cost_bytes > 0 && compaction_->urgent()) {
      pause = absl::ZeroDuration();
    } else if (*cost_bytes > 0) {
      const double rate = double{kBytesPerSecond} * std::max(foreground_factor_(), 0.1);
      pause = absl::Seconds(static_cast<double>(*cost_bytes) / rate) - busy;
      pause = std::max(pause, absl::ZeroDuration());
      if (!compaction_->short_of_space()) {
        pause = std::max(pause, budget_.PauseAfter(busy, store_.counters().requests()));
      }
    }
  }
  executor_.RunAfter(pause, [this] { Start(); });
}

}  // namespace ballast::chunkserver
