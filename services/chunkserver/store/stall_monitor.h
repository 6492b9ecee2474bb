// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <set>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/base/delay_estimator.h"
#include "common/env/files/file_system.h"

namespace ballast::chunkserver {

// Knows whether a disk has stopped completing its operations. Time is counted in calls of Tick, so a pause of
// the process is no stall. Thread-safe.
class StallMonitor : public std::enable_shared_from_this<StallMonitor> {
 public:
  static constexpr absl::Duration kTick = absl::Milliseconds(100);

  // `on_busy` asks for calls of Tick, every kTick until one says that the disk is idle. It must not block.
  explicit StallMonitor(std::function<void()> on_busy) : on_busy_(std::move(on_busy)) {}

  // `fs`, with every call that may wait for the disk counted here. `fs` outlives the result.
  std::unique_ptr<FileSystem> Watch(FileSystem& fs);

  enum class State { kIdle, kBusy, kStalled };
  // `now` only ages what is remembered about the disk's speed.
  State Tick(SteadyTime now) ABSL_LOCKS_EXCLUDED(mu_);

  // One call of the disk, for as long as it exists.
  class Operation {
   public:
    explicit Operation(StallMonitor& monitor);
    ~Operation();
    Operation(const Operation&) = delete;
    Operation& operator=(const Operation&) = delete;

   private:
    StallMonitor& monitor_;
    std::multiset<int64_t>::iterator began_;
  };

 private:
  // Below the time after which clients give up a stream without progress.
  static constexpr absl::Duration kTimeoutMax = absl::Seconds(16);

  const std::function<void()> on_busy_;
  absl::Mutex mu_;
  bool ticking_ ABSL_GUARDED_BY(mu_) = false;
  int64_t ticks_ ABSL_GUARDED_BY(mu_) = 0;
  SteadyTime now_ ABSL_GUARDED_BY(mu_);
  std::multiset<int64_t> running_ ABSL_GUARDED_BY(mu_);  // the tick at which each began
  DiskTimeout timeout_ ABSL_GUARDED_BY(mu_){kTimeoutMax};
};

}  // namespace ballast::chunkserver
