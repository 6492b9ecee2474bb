// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "common/base/rng.h"
#include "common/env/files/file_system.h"
#include "services/chunkserver/core/chunk_index.h"
#include "services/chunkserver/core/compaction_plan.h"
#include "services/chunkserver/core/container_format.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/container_file.h"
#include "services/chunkserver/store/server_identity.h"
#include "services/chunkserver/store/stored_index.h"

namespace ballast::chunkserver {

// The container files of one store: appending records, marking them deleted, and counting the live
// bytes of each file. The store decides which records are live.
//
// Guarantees: concurrent appends share one sync; each lane has an active container. Nothing is appended to a container
// after a failed sync, or after the process that created it has ended. A container is removed only
// when all its records have been released or are being deleted.
// Concurrency: thread-safe. Methods that return a status block, as do Append, Deactivate, Forget
// and Reset. Errors are those of the file system; an unknown number is NOT_FOUND.
class ContainerSet {
 public:
  // The arguments outlive this.
  ContainerSet(FileSystem& fs, const ChunkStoreOptions& options, ChangeMarkers& markers);

  struct NewRecord {
    ChunkHandle handle;
    absl::string_view data;
    Crc32c crc32c;
    absl::StatusOr<ChunkPlace> place = absl::UnknownError("not appended");
    std::vector<Crc32c> blocks = {};  // required of a large record
    // Moved records have lasted, and most new ones are soon trimmed. In separate containers, the
    // garbage of the new ones is freed without copying the others again.
    bool moved = false;
  };
  // Sets the place of each record. One with a place is durable and live; a restart may also find
  // one with an error.
  void Append(absl::Span<NewRecord> records) ABSL_LOCKS_EXCLUDED(mu_);

  // See ChunkStore::AdjustPreallocation.
  bool AdjustPreallocation() ABSL_LOCKS_EXCLUDED(mu_);

  // Registers a container that was found on disk, with all of `contents.records` live.
  uint32_t Add(uint64_t id, const ContainerContents& contents);

  // --- the stored index ---
  // Registers containers as an index describes them. They have no live records yet, and are not
  // confirmed. New containers get numbers above `last_number`.
  void Restore(const std::map<uint32_t, IndexedContainer>& containers, uint32_t last_number);
  // The record counts as live.
  void Retain(uint32_t number, uint32_t length_bytes);
  // The file has been read, and its live records are retained. Only now can it be removed, and not
  // after a partial read: the index may lack a record that was unreadable or missing for a while.
  void Confirm(uint32_t number, const ContainerContents& contents);
  // The file has a live record that the index lacks, so it must be read again.
  void Unconfirm(uint32_t number);
  bool IsUnconfirmed(uint32_t number);
  // The first one above `after` that is not confirmed; 0 if there is none.
  uint32_t NextUnconfirmed(uint32_t after);
  // Entries for the containers that have changed since the last call, or for all.
  std::vector<IndexEntry> TakeEntries(bool all);

  // Marks records of several containers, which share one flush of the device. Durable on success.
  struct Marks {
    uint32_t number = 0;
    std::vector<ContainerRecord> records;
    bool changed = false;  // a mark may have been written
    absl::Status outcome = {};
  };
  void MarkAllDeleted(absl::Span<Marks> all);
  // The record no longer counts as live.
  void Release(uint32_t number, uint32_t length_bytes);

  // A read-only file, which stays readable after the container's removal.
  absl::StatusOr<std::shared_ptr<File>> Open(uint32_t number);
  // The same if it is already open; otherwise null.
  std::shared_ptr<File> FindOpen(uint32_t number);
  void CloseFiles();

  // Ends appends to the container, if it is the active one.
  enum class Seal : bool { kNo, kYes };
  void Deactivate(uint32_t number, Seal seal = Seal::kNo);
  // Seals the container if it is active, and runs PunchHoles. Its holes are current also after a failure.
  absl::StatusOr<PunchedHoles> Punch(uint32_t number,
                                     absl::FunctionRef<bool(const ContainerRecord&)> is_used);
  // Durably removes a container that is not active and has no live records; otherwise does nothing
  // and returns false. One with unidentified bytes is moved to the quarantine directory.
  absl::StatusOr<bool> RemoveIfEmpty(uint32_t number);
  // Unlinks and unregisters the container, unless it has just been begun, if it is certain to hold nothing but these
  // live records. Durable after a sync of the directory. False: the file is unchanged. Blocks.
  bool UnlinkIfLast(uint32_t number, absl::Span<const ContainerRecord> records);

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

  // The size of all files, without their holes.
  uint64_t bytes() const { return bytes_.load(); }
  // Bytes written, less bytes removed.
  int64_t net_written_bytes() const { return net_written_bytes_.load(); }

  // As RaiseDirectoryFormat, one call at a time.
  absl::Status RaiseFormat(DirectoryFormat format);

 private:
  using OpenFiles = std::list<std::pair<uint32_t, std::shared_ptr<File>>>;
  struct Lane;
  struct Container {
    uint64_t id = 0;
    ContainerUsage usage;
    bool missing = false;
    bool incomplete = false;    // never removed: the next start may be able to read more of it
    bool unidentified = false;  // has bytes that may be a chunk's
    std::optional<OpenFiles::iterator> open = std::nullopt;
    bool confirmed = true;
    Lane* lane = nullptr;  // not null while usage.active
  };
  struct Active {
    uint32_t number = 0;
    uint64_t id = 0;
    std::unique_ptr<File> file;
    uint32_t end_bytes = 0;
    std::vector<ContainerRecord> records;
    uint64_t bytes_max = 0;           // no record ends later, except the first
    uint64_t zeroed_bytes = 0;        // the file's length, if that is more than end_bytes
    uint32_t adjusted_end_bytes = 0;  // end_bytes at the last AdjustPreallocation
    uint32_t idle_intervals = 0;      // such calls in a row that found no append
  };
  struct Waiter {
    absl::Span<NewRecord* const> records;
    bool done = false;
    absl::CondVar wake;
  };
  // The appends of one kind of record.
  struct Lane {
    bool large = false;
    bool moved = false;
    // Guarded by mu_.
    bool appending = false;
    std::vector<Waiter*> waiters = {};
    // Owned by the thread that has set `appending`.
    std::optional<Active> active = std::nullopt;
    uint32_t slow_lone_syncs = 0;  // in a row
  };

  void AppendTo(Lane& lane, absl::Span<NewRecord* const> records) ABSL_LOCKS_EXCLUDED(mu_);
  // These require that the calling thread has set `appending`.
  void WriteGroup(Lane& lane, absl::Span<NewRecord* const> records);
  absl::Status WriteToActive(Lane& lane, absl::Span<NewRecord* const> records);
  absl::Status WriteRecords(Lane& lane, absl::Span<NewRecord* const> records,
                            absl::Span<const ContainerRecord> places);
  absl::Status SyncActive(Lane& lane, absl::Span<const ContainerRecord> written);
  // Returns whether it wrote any.
  bool ZeroAhead(Active& active, uint64_t wanted_bytes);
  bool AdjustActive(Lane& lane);
  static void ReleasePreallocation(Active& active);
  absl::Status Extend(Lane& lane, absl::Span<const absl::string_view> pieces);
  absl::Status CreateActive(Lane& lane);
  void SealActive(Lane& lane);
  void CloseActive(Lane& lane, bool indexed);
  void EndAppendingLocked(Lane& lane) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  // The container, if its contents are known and its live records take exactly `live_bytes`.
  std::optional<Container> FindRemovable(uint32_t number, uint64_t live_bytes);
  absl::Status Announce(uint64_t id);
  absl::StatusOr<std::unique_ptr<File>> WriteMarks(Marks& marks);
  static void Describe(const ContainerContents& contents, Container& container);
  void NoteChangeLocked(uint32_t number) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  uint32_t AddLocked(Container container) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  ContainerKey KeyOf(uint64_t id) const { return {options_.cluster_id, id}; }

  FileSystem& fs_;
  const ChunkStoreOptions& options_;
  ChangeMarkers& markers_;
  std::atomic<uint64_t> bytes_{0};
  std::atomic<int64_t> net_written_bytes_{0};

  std::array<Lane, 4> lanes_ = {Lane{.large = false}, Lane{.large = true},
                                Lane{.large = false, .moved = true},
                                Lane{.large = true, .moved = true}};
  absl::Mutex format_mu_;  // held while the directory's format is raised

  absl::Mutex mu_;  // a leaf
  Rng rng_ ABSL_GUARDED_BY(mu_);
  std::set<uint32_t> changed_ ABSL_GUARDED_BY(mu_);  // since TakeEntries
  std::map<uint32_t, Container> containers_ ABSL_GUARDED_BY(mu_);
  uint32_t last_number_ ABSL_GUARDED_BY(mu_) = 0;
  OpenFiles open_ ABSL_GUARDED_BY(mu_);  // most recently used first
};

}  // namespace ballast::chunkserver
