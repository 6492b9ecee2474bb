// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/env/steady_condition.h"
#include "common/rpc/bulk_caller.h"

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

}  // namespace ballast::chunkserver
