// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <atomic>
#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "common/env/files/file_system.h"
#include "services/chunkserver/core/container_format.h"
#include "services/chunkserver/store/chunk_store.h"

namespace ballast::chunkserver {

// `folder` is the chunk server's directory.
std::string IndexPath(absl::string_view folder);
// Durable on return. OK if there is none.
absl::Status RemoveIndexFile(FileSystem& fs, const std::string& folder);

// Empty files that name the chunk files and containers of which the stored index may be out of date.
// They are directory entries, because a write syncs a directory anyway.
//
// Guarantees: after Mark and Sync have returned OK, a start finds either the marker or no index. So a
// disk without room for a marker costs the index, and refuses no delete.
// Concurrency: thread-safe, but Load, AwaitChanges and RemoveBefore have one caller at a time. All methods
// block. Errors are those of the file system.
class ChangeMarkers {
 public:
  // A chunk file by its handle, or a container by its id.
  struct Subject {
    bool container = false;
    uint64_t id = 0;
    friend auto operator<=>(const Subject&, const Subject&) = default;
  };

  // Spans a change from before its Mark until the store's memory shows its result.
  class Change {
   public:
    explicit Change(ChangeMarkers& markers);
    ~Change();
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;

   private:
    ChangeMarkers& markers_;
    uint64_t generation_;
  };

  // Unless `enabled`, Mark and Sync do nothing.
  ChangeMarkers(FileSystem& fs, std::string folder, bool enabled);

  // Takes over the markers that are on the disk. If their directory is missing it is created, the index
  // is removed, and the result is NOT_FOUND.
  absl::StatusOr<std::vector<Subject>> Load();

  absl::Status Mark(Subject subject) ABSL_LOCKS_EXCLUDED(files_mu_);
  // Makes the markers so far durable. Concurrent calls share one sync.
  absl::Status Sync() ABSL_LOCKS_EXCLUDED(sync_mu_, files_mu_);

  // Begins a generation, waits for the changes of earlier ones and returns its number.
  uint64_t AwaitChanges();
  // Removes the markers that were last marked in an earlier generation.
  void RemoveBefore(uint64_t generation);

  // Removes the index, and counts a loss.
  absl::Status DropIndex() ABSL_LOCKS_EXCLUDED(files_mu_);
  uint64_t losses() const { return losses_.load(); }
  // Durably makes this file the index. ABORTED unless losses() is still `losses`.
  absl::Status ReplaceIndex(const std::string& path, uint64_t losses);

 private:
  std::string PathOf(Subject subject) const;
  // What becomes of a marker that could not be stored.
  absl::Status OnFailure(const absl::Status& status);

  FileSystem& fs_;
  const std::string folder_;
  const std::string directory_;
  const bool enabled_;
  std::atomic<uint64_t> losses_{0};
  std::atomic<uint64_t> created_{1};  // those of an earlier process count as one

  absl::Mutex sync_mu_;  // held over I/O; taken before files_mu_
  uint64_t synced_ ABSL_GUARDED_BY(sync_mu_) = 0;

  absl::Mutex files_mu_;  // held over I/O; taken before mu_
  std::map<Subject, uint64_t> marked_ ABSL_GUARDED_BY(files_mu_);  // the generation of each

  absl::Mutex mu_;  // a leaf
  uint64_t generation_ ABSL_GUARDED_BY(mu_) = 0;
  std::array<uint64_t, 2> changes_ ABSL_GUARDED_BY(mu_) = {};  // in flight, by generation % 2
};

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
