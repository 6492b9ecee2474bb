// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace ballast::chunkserver {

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

}  // namespace ballast::chunkserver
