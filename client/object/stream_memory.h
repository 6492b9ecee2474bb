// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

#include "common/env/memory_budget.h"

namespace ballast::client {

// A part of the memory that all transfers of this process share (ClientOptions::stream_memory_bytes).
// It is returned on destruction. Different objects may be used by different threads.
class StreamMemory {
 public:
  StreamMemory() = default;
  ~StreamMemory() { Return(); }
  StreamMemory(StreamMemory&& other) noexcept
      : bytes_(std::exchange(other.bytes_, 0)),
        extra_bytes_(std::exchange(other.extra_bytes_, 0)) {}
  StreamMemory(const StreamMemory&) = delete;
  StreamMemory& operator=(const StreamMemory&) = delete;

  // False, and nothing is taken, if the process would then use more than `limit_bytes`.
  bool TryTake(uint64_t bytes, uint64_t limit_bytes) {
    if ((in_use_ += bytes) > limit_bytes) {
      in_use_ -= bytes;
      return false;
    }
    bytes_ += bytes;
    return true;
  }

  // The same for memory that its user can do without. MemoryBudget::pipeline_bytes limits it too.
  bool TryTakeExtra(uint64_t bytes, uint64_t limit_bytes) {
    if ((extra_in_use_ += bytes) > ProcessMemoryBudget().pipeline_bytes ||
        !TryTake(bytes, limit_bytes)) {
      extra_in_use_ -= bytes;
      return false;
    }
    extra_bytes_ += bytes;
    return true;
  }

  void Return() {
    in_use_ -= std::exchange(bytes_, 0);
    extra_in_use_ -= std::exchange(extra_bytes_, 0);
  }

  // By the whole process. The first includes the second.
  static uint64_t in_use_bytes() { return in_use_; }
  static uint64_t extra_in_use_bytes() { return extra_in_use_; }

 private:
  static inline std::atomic<uint64_t> in_use_{0};
  static inline std::atomic<uint64_t> extra_in_use_{0};
  uint64_t bytes_ = 0;
  uint64_t extra_bytes_ = 0;
};

}  // namespace ballast::client
