// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "services/chunkserver/store/chunk_store.h"

namespace ballast::chunkserver {

// Compares the names in a store's folders with what the store believes to hold, again and again,
// without reading a chunk: what is missing is not held any more, and reported so; what has turned
// up is held, after its header was read. Containers that are known only from the stored index are read once.
//
// Concurrency: one thread at a time; blocks, at some 5 µs a chunk while the machine has the folders
// cached. Lifetime: the store outlives it.
class FolderAudit {
 public:
  explicit FolderAudit(ChunkStore& store) : store_(store) {}

  // One comparison. `stop` ends it early, as does a lack of file descriptors; what was found until
  // then is done.
  void Run(const std::atomic<bool>& stop);

  // The next step of a comparison, which reads one directory or file. True if it was the last.
  bool Step(const std::atomic<bool>& stop);

  // Abandons the comparison under way.
  void Restart() { pass_ = Pass(); }

  // Some chunks of the last comparison, evenly spread over all: for trying whether the disk reads.
  static constexpr size_t kSampleMax = 16;
  const std::vector<ChunkHandle>& sample() const { return sample_; }

 private:
  enum class Phase { kContainers, kFolders, kNames, kCompare, kDifferences, kConfirm, kDone };
  struct Pass {
    Phase phase = Phase::kContainers;
    std::vector<std::string> folders;  // still to be listed
    std::vector<ChunkHandle> files;    // what the others have under a chunk's name
    std::vector<ChunkHandle> missing;
    std::vector<ChunkHandle> unknown;
    uint64_t lost = 0;
    uint64_t found = 0;
    uint32_t confirmed = 0;  // the number of a container
  };

  absl::Status Advance(const std::atomic<bool>& stop);
  absl::Status ListFiles(const std::string& digits);
  void TakeSample();
  void Compare();
  void SettleDifference();

  ChunkStore& store_;
  Pass pass_;
  std::vector<ChunkHandle> sample_;
  // Files that are no replicas for this server, and were looked at: of another cluster or version.
  std::set<ChunkHandle> left_alone_;
};

}  // namespace ballast::chunkserver
