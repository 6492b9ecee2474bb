// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>

namespace ballast::client {

// A part of the memory that all transfers of this process share (ClientOptions::stream_memory_bytes).
// It is returned on destruction. Different objects may be used by different threads.
class StreamMemory {
 public:
  StreamMemory() = default;
  ~StreamMemory() {
    in_use_ -= bytes_;
    extra_in_use_ -= extra_bytes_;
  }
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

  // The same for memory that its user can do without, and returns soon after the limit is exceeded.
  bool TryTakeExtra(uint64_t bytes, uint64_t limit_bytes) {
    if (!TryTake(bytes, limit_bytes)) return false;
    extra_in_use_ += bytes;
    extra_bytes_ += bytes;
    return true;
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
