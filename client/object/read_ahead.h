// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "client/chunk/chunk_io.h"
#include "client/object/chunk_pages.h"

namespace ballast::client {

// The ranges of fragments that a Get will read soon. A Get reads one fragment after the other, and would
// otherwise keep only one disk of a stripe busy.
//
// Concurrency: thread-safe; nothing blocks. `pages` outlives it.
class ReadAhead {
 public:
  // Two stripes of the S3 endpoint.
  static constexpr uint64_t kWindowBytes = MiB(16);

  // The Get ends at this offset of the object.
  ReadAhead(const ChunkPages& pages, uint64_t end) : pages_(pages), end_(end) {}

  // The Get has reached this offset.
  void MoveTo(uint64_t offset) { position_ = offset; }
  // What the window from there on needs, except what earlier calls have returned.
  std::vector<UpcomingRead> Take();

 private:
  const ChunkPages& pages_;
  const uint64_t end_;
  std::atomic<uint64_t> position_{0};
  std::atomic<uint64_t> taken_{0};  // the end of the last window
};

}  // namespace ballast::client
