// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "common/base/rng.h"
#include "common/env/file_system.h"
#include "services/chunkserver/core/chunk_index.h"
#include "services/chunkserver/core/compaction_plan.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/container_file.h"

namespace ballast::chunkserver {

// The container files of one store: appending records, marking them deleted, and counting the live
// bytes of each file. The store decides which records are live.
//
// Guarantees: concurrent appends share one write and one sync. Nothing is appended to a container
// after a failed sync, or after the process that created it has ended. A container is removed only
// when all its records have been released.
// Concurrency: thread-safe. Methods that return a status block, as do Append, Deactivate, Forget
// and Reset. Errors are those of the file system; an unknown number is NOT_FOUND.
class ContainerSet {
 public:
  // `fs` and `options` outlive this.
  ContainerSet(FileSystem& fs, const ChunkStoreOptions& options);

  struct NewRecord {
    ChunkHandle handle;
    absl::string_view data;
    Crc32c crc32c;
    absl::StatusOr<ChunkPlace> place = absl::UnknownError("not appended");
  };
  // Sets the place of each record. One with a place is durable and live; a restart may also find
  // one with an error.
  void Append(absl::Span<NewRecord> records) ABSL_LOCKS_EXCLUDED(mu_);

  // Registers a container that was found on disk, with all of `contents.records` live.
  uint32_t Add(uint64_t id, const ContainerContents& contents);

  // Durable on success. `changed` is set once a mark may have been written.
  absl::Status MarkDeleted(uint32_t number, absl::Span<const ContainerRecord> records,
                           bool& changed);
  // The record no longer counts as live.
  void Release(uint32_t number, uint32_t length_bytes);

  // A read-only file, which stays readable after the container's removal.
  absl::StatusOr<std::shared_ptr<File>> Open(uint32_t number);
  // The same if it is already open; otherwise null.
  std::shared_ptr<File> FindOpen(uint32_t number);
  void CloseFiles();

  // Ends appends to the container, if it is the active one.
  void Deactivate(uint32_t number);
  // Durably removes a container that is not active and has no live records; otherwise does nothing
  // and returns false. One with unidentified bytes is moved to the quarantine directory.
  absl::StatusOr<bool> RemoveIfEmpty(uint32_t number);

  // Its file was found missing. It is never removed, because the file may return with chunks that
  // the store has dropped.
  void SetMissing(uint32_t number);
  // Unregisters one container, or all, and leaves the files alone.
  void Forget(uint32_t number);
  void Reset();

  struct Known {
    uint32_t number = 0;
    bool missing = false;
  };
  std::map<uint64_t, Known> ById();
  absl::StatusOr<uint64_t> IdOf(uint32_t number);
  // The containers that can be compacted or removed.
  std::vector<ContainerUsage> Usage();

  // The size of all files.
  uint64_t bytes() const { return bytes_.load(); }
  // Bytes written, less bytes removed.
  int64_t net_written_bytes() const { return net_written_bytes_.load(); }

 private:
  using OpenFiles = std::list<std::pair<uint32_t, std::shared_ptr<File>>>;
  struct Container {
    uint64_t id = 0;
    ContainerUsage usage;
    bool missing = false;
    bool incomplete = false;    // never removed: the next start may be able to read more of it
    bool unidentified = false;  // has bytes that may be a chunk's
    std::optional<OpenFiles::iterator> open = std::nullopt;
  };
  struct Active {
    uint32_t number = 0;
    uint64_t id = 0;
    std::unique_ptr<File> file;
    uint32_t end_bytes = 0;
    std::vector<ContainerRecord> records;
  };
  struct Waiter {
    absl::Span<NewRecord> records;
    bool done = false;
    absl::CondVar wake;
  };

  // These require that the calling thread has set appending_.
  void WriteGroup(absl::Span<NewRecord* const> records);
  absl::Status WriteToActive(absl::Span<NewRecord* const> records);
  absl::Status Extend(absl::string_view bytes);
  absl::Status CreateActive();
  void SealActive();
  void CloseActive(bool indexed);
  void EndAppendingLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  uint32_t AddLocked(Container container) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  ContainerKey KeyOf(uint64_t id) const { return {options_.cluster_id, id}; }

  FileSystem& fs_;
  const ChunkStoreOptions& options_;
  std::atomic<uint64_t> bytes_{0};
  std::atomic<int64_t> net_written_bytes_{0};

  // Owned by the thread that has set appending_.
  std::optional<Active> active_;
  Rng rng_;

  absl::Mutex mu_;  // a leaf
  bool appending_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Waiter*> waiters_ ABSL_GUARDED_BY(mu_);
  std::map<uint32_t, Container> containers_ ABSL_GUARDED_BY(mu_);
  uint32_t last_number_ ABSL_GUARDED_BY(mu_) = 0;
  OpenFiles open_ ABSL_GUARDED_BY(mu_);  // most recently used first
};

}  // namespace ballast::chunkserver
