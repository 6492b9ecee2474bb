// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"
#include "services/chunkserver/request_memory.h"

namespace ballast::chunkserver {

// Admits the steps of assembled reads in order of arrival, within a number and a share of memory. A step produces
// one message and never waits for its client, so slow clients delay nobody. One step may always run.
// Thread-safe, and does not block. It outlives its turns.
class AssemblyQueue {
 public:
  // Held while the step runs.
  class Turn {
   public:
    Turn(AssemblyQueue& queue, std::unique_ptr<RequestMemory::Grant> grant)
        : queue_(queue), grant_(std::move(grant)) {}
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

   private:
    AssemblyQueue& queue_;
    std::unique_ptr<RequestMemory::Grant> grant_;
  };
  using Step = absl::AnyInvocable<void(std::unique_ptr<Turn>)>;

  AssemblyQueue(RequestMemory& memory, size_t steps_max) : memory_(memory), steps_max_(steps_max) {}

  // `step` must not block. It starts on any thread, possibly before this returns.
  void Run(uint64_t memory_bytes, Step step) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Waiting {
    uint64_t memory_bytes;
    Step step;
  };
  void StartAdmitted() ABSL_UNLOCK_FUNCTION(mu_);

  RequestMemory& memory_;
  const size_t steps_max_;
  absl::Mutex mu_;
  size_t running_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<Waiting> waiting_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::chunkserver
