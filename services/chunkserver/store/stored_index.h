// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "services/chunkserver/core/index_format.h"
#include "services/chunkserver/store/change_markers.h"
#include "services/chunkserver/store/chunk_store.h"

namespace ballast::chunkserver {

// The copy of a store's index on its disk, from which it starts without opening every file.
//
// Guarantees: after a crash at any point, the index file and the files that store/change_markers.h names
// give every acknowledged chunk, and none whose delete was acknowledged. No write waits for the index file.
// It is only a cache: no chunk is removed because the index lacks it.
// Concurrency: thread-safe; the methods block, one at a time. Part of the store.
class StoredIndex {
 public:
  explicit StoredIndex(ChunkStore& store) : store_(store) {}

  // --- start (store/recovery.h) ---
  //   NOT_FOUND: there is none; DATA_LOSS: it is damaged
  absl::StatusOr<IndexContents> Read();
  // Gives the store these chunks, after its BeginScan, and reads the containers that may have changed.
  // `examine` is to adopt the file of a chunk, if there is one. After a failure the store must be scanned.
  absl::Status Install(IndexContents index, absl::Span<const ChunkHandle> damaged,
                       absl::FunctionRef<void(ChunkHandle)> examine);
  // The store is going to be scanned instead. One that keeps no index removes the file.
  void BeforeScan();

  // Makes the changes so far part of the file, and removes their markers. Does nothing while the store does
  // not serve. After a failure the next call writes a new file, and until then there may be none.
  absl::Status Save();

 private:
  // Logs the containers that have vanished or shrunk, unless the audit will still know of them.
  void LogLosses(const IndexContents& index, absl::Span<const ChangeMarkers::Subject> subjects);
  void RefreshContainers(const std::map<uint32_t, IndexedContainer>& changed,
                         const std::map<uint32_t, std::vector<ContainerRecord>>& known,
                         std::vector<uint64_t> added, absl::Span<const ChunkHandle> damaged,
                         absl::FunctionRef<void()> adopt_files);
  absl::Status Rewrite(std::vector<IndexEntry> containers) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status AppendChanges(std::vector<IndexEntry> containers) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // ABORTED if the store has stopped serving since Save began, because its memory may be incomplete.
  absl::Status CheckSameScan() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  ChunkStore& store_;
  absl::Mutex mu_;  // held over I/O; taken before the store's locks
  uint64_t file_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t losses_ ABSL_GUARDED_BY(mu_) = 0;  // of the markers, when the file was read or written
  uint64_t scan_ ABSL_GUARDED_BY(mu_) = 0;    // of the store, when Save began
};

}  // namespace ballast::chunkserver
