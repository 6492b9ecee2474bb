// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "common/types/limits.h"

namespace ballast::chunkserver {

// Decides which new chunks stay in the page cache. They do while reads keep up with writes. A long
// upload that nobody reads, such as a backup, then reuses its own pages and evicts nothing.
//
// Thread-safe.
class UnreadWrites {
 public:
  explicit UnreadWrites(uint64_t bytes_max) : bytes_max_(bytes_max) {}

  bool any() const { return bytes_ > 0; }

  // Counts a new chunk, if it is to stay in the cache. Small ones do, because bundling reads them soon.
  bool Admit(uint64_t length_bytes) {
    if (length_bytes < kCodedChunkBytesMin) return true;
    for (uint64_t before = bytes_; before < bytes_max_;) {
      if (bytes_.compare_exchange_weak(before, before + length_bytes)) return true;
    }
    return false;
  }

  // Of a chunk with this length, wholly or in part.
  void OnRead(uint64_t length_bytes) {
    if (length_bytes < kCodedChunkBytesMin) return;
    uint64_t before = bytes_;
    while (!bytes_.compare_exchange_weak(before, before - std::min(before, length_bytes))) {
    }
  }

 private:
  const uint64_t bytes_max_;
  std::atomic<uint64_t> bytes_ = 0;
};

}  // namespace ballast::chunkserver
