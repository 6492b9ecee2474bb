// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"
#include "common/env/steady_condition.h"
#include "common/rpc/bulk/bulk_frame.h"

namespace ballast::chunkserver {

// Limits the memory that requests of the bulk transport hold. A request that waits here does not read
// from its socket, so TCP holds its client back. One request may exceed the limit if it is alone.
// Thread-safe; outlives its grants.
class RequestMemory {
 public:
  explicit RequestMemory(std::function<uint64_t()> bytes_max) : bytes_max_(std::move(bytes_max)) {}

  class Grant {
   public:
    ~Grant();
    Grant(const Grant&) = delete;
    Grant& operator=(const Grant&) = delete;

   private:
    friend class RequestMemory;
    Grant(RequestMemory& memory, uint64_t bytes, const BulkCaller* caller)
        : memory_(memory), bytes_(bytes), caller_(caller) {}

    RequestMemory& memory_;
    const uint64_t bytes_;
    const BulkCaller* const caller_;
    std::list<const Grant*>::iterator position_;
  };

  // Waits, in order of arrival. The grant must end with its frame: before the next one, the writer of a
  // stripe may wait for another server. It does not count while `caller`, which outlives it, has been
  // silent for half a second, so a machine that dies within a frame blocks nobody.
  std::unique_ptr<Grant> Take(uint64_t bytes, const BulkCaller& caller);
  // Null if there is no room. The grant may be held for any time.
  std::unique_ptr<Grant> TryTake(uint64_t bytes);

  size_t waiting() const;

 private:
  bool HasRoom(uint64_t bytes) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::unique_ptr<Grant> Add(uint64_t bytes, const BulkCaller* caller)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void WakeFirst() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::function<uint64_t()> bytes_max_;
  mutable absl::Mutex mu_;
  std::list<const Grant*> grants_ ABSL_GUARDED_BY(mu_);
  uint64_t granted_bytes_ ABSL_GUARDED_BY(mu_) = 0;  // = the sum over grants_
  std::list<SteadyCondition> waiting_ ABSL_GUARDED_BY(mu_);
};

// One disk's part of BulkLimits::server_bytes. Disks have equal and separate parts, so that one that hangs
// does not stop the others.
class DiskMemory {
 public:
  DiskMemory();
  ~DiskMemory();

  RequestMemory small_frames;  // of requests up to kSmallTransferBytesMax
  RequestMemory large_frames;
  RequestMemory packing;  // chunks of several frames for a container, and assembled reads
};

// CommandLimits::small_copy_bytes_max for the memory of this process.
uint64_t SmallCopyMemoryBytes();

// Limits how many threads use a disk at once. They get their slots in the order of their arrival.
// Thread-safe; outlives its slots.
class DiskSlots {
 public:
  // Requires: count > 0.
  explicit DiskSlots(uint64_t count) : admitted_(count) {}

  // Blocks until a slot is free, and holds it. To rule out a deadlock, its holder must not wait for
  // the network, for a second slot, or for a thread that needs one.
  class Slot {
   public:
    explicit Slot(DiskSlots& slots) : slots_(slots) {
      absl::MutexLock lock(&slots.mu_);
      const uint64_t number = slots.arrived_++;
      const auto is_admitted = [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
        return number < slots.admitted_;
      };
      slots.mu_.Await(absl::Condition(&is_admitted));
    }
    ~Slot() {
      absl::MutexLock lock(&slots_.mu_);
      ++slots_.admitted_;
    }
    Slot(const Slot&) = delete;
    Slot& operator=(const Slot&) = delete;

   private:
    DiskSlots& slots_;
  };

  uint64_t waiting() const {
    absl::MutexLock lock(&mu_);
    return arrived_ > admitted_ ? arrived_ - admitted_ : 0;
  }

 private:
  mutable absl::Mutex mu_;
  uint64_t arrived_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t admitted_ ABSL_GUARDED_BY(mu_);  // count + released slots
};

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
