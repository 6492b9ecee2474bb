// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/executor.h"
#include "services/chunkserver/store/chunk_store.h"

namespace ballast::chunkserver {

// What the start-up scan found.
struct RecoveryReport {
  uint64_t chunks = 0;       // adopted, corrupt ones included
  uint64_t corrupt = 0;      // damaged, unreadable, or found so earlier: kept, reported, not served
  uint64_t quarantined = 0;  // of another cluster, or under a wrong name: moved to quarantine/
  uint64_t unknown_version = 0;   // written by a newer build: left alone, not served
  uint64_t unopened = 0;          // for want of file descriptors: left for store/folder_audit.h
  uint64_t folders = 0;           // of chunks
  uint64_t folders_unlisted = 0;  // could not be listed: likewise
  uint64_t strays = 0;            // names that are no chunk's: left alone
  uint64_t staging_removed = 0;   // left over from writes that never committed
  bool from_index = false;        // only `chunks` and `corrupt` cover the whole store then
};

// Rebuilds the store's index from its folder: removes what unfinished writes left, makes the names
// of chunk files durable (the process before may have ended between a rename and its fsync), reads
// the header of every one, adopts what is this cluster's and begins to serve. Data are not read:
// chunks start unverified, but for those that were known to be damaged. Of containers the index is
// read, or the records if there is none. What is wrong with single
// files or folders never fails it; the first few are logged, all are counted.
//
// Blocks for the whole scan. `stop` (may be null) ends it early with CANCELLED. Several folders are
// scanned at a time: by this thread, and by up to `helpers` tasks at a time, one for each folder,
// that are posted to `post`. That may run them late or never; what has not begun at the end of the
// scan does nothing any more, and nothing is posted then.
// Failure: no folder can be listed, with the file system's status; then the store does not serve.
absl::StatusOr<RecoveryReport> RecoverChunks(ChunkStore& store, const std::atomic<bool>* stop,
                                             size_t helpers = 0,
                                             const std::function<void(Task)>& post = nullptr);

// The same from the stored index (store/stored_index.h), if there is an intact one: only the files that
// changed after it was saved are opened. What was changed by hand is left for store/folder_audit.h. But a
// small store is scanned all the same, unless that is still going on when `is_late` returns true.
absl::StatusOr<RecoveryReport> RecoverFromIndex(ChunkStore& store, const std::atomic<bool>* stop,
                                                const std::function<bool()>& is_late,
                                                size_t helpers = 0,
                                                const std::function<void(Task)>& post = nullptr);

// Compares the names in a store's folders with what the store believes to hold, again and again,
// without reading a chunk: what is missing is not held any more, and reported so; what has turned
// up is held, after its header was read. Containers that are known only from the stored index are read once.
//
// Concurrency: one thread at a time; blocks, at some 5 µs a chunk while the machine has the folders
// cached. Lifetime: the store outlives it.
class FolderAudit {
 public:
  explicit FolderAudit(ChunkStore& store) : store_(store) {}

  // The next step of a comparison, which reads one directory or file. True if it was the last.
  // `stop` ends it early, as does a lack of file descriptors; what was found until then is done.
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
