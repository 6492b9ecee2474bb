// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "absl/status/status.h"
#include "services/chunkserver/store/chunk_store.h"

namespace ballast::chunkserver {

// Compares the names in a store's folders with what the store believes to hold, again and again,
// without reading a chunk: what is missing is not held any more, and reported so; what has turned
// up is held, after its header was read.
//
// Concurrency: one thread at a time; blocks, at some 5 µs a chunk while the machine has the folders
// cached. Lifetime: the store outlives it.
class FolderAudit {
 public:
  explicit FolderAudit(ChunkStore& store) : store_(store) {}

  // One comparison. `stop` ends it early, as does a lack of file descriptors; what was found until
  // then is done.
  void Run(const std::atomic<bool>& stop);

  // Some chunks of the last comparison, evenly spread over all: for trying whether the disk reads.
  static constexpr size_t kSampleMax = 16;
  const std::vector<ChunkHandle>& sample() const { return sample_; }

 private:
  // What lies in the folders under a chunk's name, ascending.
  absl::Status ListFiles(const std::atomic<bool>& stop, std::vector<ChunkHandle>* files);

  ChunkStore& store_;
  std::vector<ChunkHandle> sample_;
  // Files that are no replicas for this server, and were looked at: of another cluster or version.
  std::set<ChunkHandle> left_alone_;
};

}  // namespace ballast::chunkserver
