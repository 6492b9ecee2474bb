// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <atomic>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
#include "common/types/ids.h"
#include "common/types/limits.h"
#include "services/chunkserver/core/chunk_index.h"
#include "services/chunkserver/core/container_format.h"
#include "services/chunkserver/core/report_builder.h"
#include "services/chunkserver/store/chunk_writer.h"

namespace ballast::chunkserver {

class ChangeMarkers;
class ContainerSet;
class StoredIndex;
struct ContainerContents;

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

// Events since a ChunkStore was created.
struct StoreCounters {
  uint64_t reads = 0;   // calls of CountRead
  uint64_t writes = 0;  // chunks
  uint64_t written_bytes = 0;
  uint64_t write_errors = 0;
  // Chunks that became corrupt, because they were unreadable or had wrong bytes.
  uint64_t read_errors = 0;
  uint64_t checksum_errors = 0;
  uint64_t packed_deletes = 0;
  uint64_t packed_deleted_bytes = 0;  // of their records

  uint64_t requests() const { return reads + writes; }
};

// Chunks leave this many inodes for the metadata and for the files that a start or a delete replaces.
inline constexpr uint64_t kInodesLeftFree = 64;
inline constexpr char kOutOfInodesText[] = "the file system is out of inodes (see df -i)";

inline bool IsOutOfInodes(const SpaceInfo& space) { return space.free_files < kInodesLeftFree; }

// Names inside a chunk server's folder.
class StoreLayout {
 public:
  explicit StoreLayout(absl::string_view folder) : folder_(folder) {}
  std::string ChunksFolder() const { return JoinPath(folder_, "chunks"); }
  // One of 256, by the handle's last two digits; made when first needed.
  std::string ChunkFolder(ChunkHandle handle) const;
  std::string ChunkFile(ChunkHandle handle) const;
  // The chunk's name if it is a link, whose header names another chunk.
  std::string LinkFile(ChunkHandle handle) const;
  // The chunk whose ChunkFile or LinkFile has this name in its folder.
  static std::optional<ChunkHandle> HandleOfName(absl::string_view name);
  std::string StagingFolder() const { return JoinPath(folder_, "staging"); }
  std::string QuarantineFolder() const { return JoinPath(folder_, "quarantine"); }
  // The chunks that were found damaged, so that a restart, which reads headers only, knows them.
  std::string DamagedFile() const { return JoinPath(folder_, "damaged"); }

 private:
  std::string folder_;
};

// How small chunks are stored. Existing containers are read and compacted with any values.
struct PackingOptions {
  // Chunks up to this length, at most kLargeChunkBytesMax, go into containers; 0: none do.
  uint64_t chunk_bytes_max = 0;
  uint64_t container_bytes =
      kContainerBytesMax;  // at which a container is sealed; large ones later
  uint64_t seed = 0;       // of container ids; clients must not know it
  Clock* clock = nullptr;  // times syncs, so that a slow disk gets fewer seeks; may be null
};

struct ChunkStoreOptions {
  std::string folder;  // formatted (store/server_identity.h)
  std::string cluster_id;
  uint64_t capacity_bytes = 0;  // what chunks may take in all; 0: the whole file system
  // The disk's own size does not bound capacity_bytes (> 0): for stores of sparse chunks.
  bool capacity_is_nominal = false;
  // Left free on the file system, or a 64th of it up to 1 GiB if that is more. 0: nothing.
  uint64_t free_bytes_min = MiB(32);
  size_t open_files_max = 256;  // chunk files kept open for reading
  // Called after every change that reports tell of, with the store locked: it may only post.
  std::function<void()> on_news;
  PackingOptions packing = {};
  bool keeps_index = false;               // on the disk (store/stored_index.h)
  UnreadWrites* unread_writes = nullptr;  // null: no limit; outlives the store
};

// An open chunk file and its header. Stays readable after the chunk's deletion, unless it is packed.
struct OpenChunk {
  ChunkHeader header;
  std::shared_ptr<File> file;
  uint64_t deletes = 0;                            // of the store, when it was opened
  uint64_t data_offset_bytes = kChunkPrefixBytes;  // of the chunk's first byte in the file
  bool packed = false;                             // the file is a container
};

struct StoreUsage {
  uint64_t capacity_bytes = 0;
  uint64_t used_bytes = 0;      // >= chunk_bytes
  uint64_t chunk_bytes = 0;     // of chunk files and containers, on the disk
  uint64_t incoming_bytes = 0;  // reserved by writers
  uint64_t chunk_count = 0;
  uint64_t corrupt_count = 0;
  uint64_t chunk_bytes_max = 0;  // chunk_bytes at which writes are refused
  // What UsageSince continues from.
  std::optional<SpaceInfo>
      space;  // as if no file were shared; absent: the file system gave no answer
  int64_t net_written_bytes = 0;
};

// NOT_FOUND / CHUNK_NOT_FOUND and DATA_LOSS / CHECKSUM_MISMATCH.
absl::Status ChunkNotFoundError(ChunkHandle handle);
absl::Status ChunkDamagedError(ChunkHandle handle);

class ChunkWriter;

// Group commit for the chunk files of one disk. The writers that wait together write their data in one
// run, and then share one or two commits of the file system's journal. Separately, each would move a hard disk's
// head between data and journal, and the others' data would delay each of its syncs.
//
// Guarantees: each file goes through the steps of Prepare and Commit, and fails alone.
// Concurrency: thread-safe. One of the waiting threads does the work of its group.
class FileCommits {
 public:
  // Blocks. Requires: the writer's file is complete.
  absl::Status Commit(ChunkWriter& writer) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Waiter {
    ChunkWriter& writer;
    absl::Status status = {};
    bool done = false;
    absl::CondVar wake = {};
  };

  // Takes the waiters, and those that arrive while their data is being written.
  std::vector<Waiter*> WriteGroup() ABSL_LOCKS_EXCLUDED(mu_);
  static void CommitGroup(const std::vector<Waiter*>& group);

  absl::Mutex mu_;  // a leaf
  bool committing_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Waiter*> waiters_ ABSL_GUARDED_BY(mu_);
};

// The chunks of one server on its disk.
//
// Guarantees: a chunk becomes visible at its commit, whole and durable (file and folder fsynced),
// and is immutable from then on; a crash before leaves nothing that the next start does not remove.
// No byte is handed out whose block checksum was not verified in that read; a chunk with a bad
// block, or one that the disk does not give, is marked corrupt, reported, not served and kept, also
// after a restart, until a whole check finds it good. A chunk whose file is found missing is not
// held any more, and reported so. Whatever is wrong with one file, the other chunks are served.
// Small chunks can be packed into containers, with the same guarantees; store/compaction.h frees
// the space of those that were deleted.
// Concurrency: thread-safe. Methods block on the disk except where they say not; no lock is held
// over I/O, so that a slow disk operation delays nothing else.
// Lifetime: `fs` and then the store outlive all writers.
// Failure, all that read or write: UNAVAILABLE / NOT_READY before Serve() and after StopServing();
// RESOURCE_EXHAUSTED / OVERLOADED without file descriptors, which says nothing of the disk;
// INTERNAL when the disk refuses a write, after which healthy() is false.
class ChunkStore {
 public:
  ChunkStore(FileSystem& fs, ChunkStoreOptions options);
  ~ChunkStore();
  ChunkStore(const ChunkStore&) = delete;
  ChunkStore& operator=(const ChunkStore&) = delete;

  // --- start (store/recovery.h) ---
  // Forgets whatever is known of chunks: it will be found anew. Only while it does not serve.
  // Returns those that were known to be damaged, ascending.
  //   the file system's status if there is no folder of chunks
  absl::StatusOr<std::vector<ChunkHandle>> BeginScan();
  // A write of this chunk has begun and not ended, so its staging file is in use.
  bool IsWriting(ChunkHandle handle) ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    return writing_.contains(handle);
  }
  // Makes a chunk found on disk known. `deletes`: what deletes() was before its file was opened.
  // `origin`: of a link. False if it is known already, or being written or deleted.
  bool Adopt(ChunkHandle handle, const ReplicaFacts& facts, uint64_t deletes,
             std::optional<ChunkHandle> origin = std::nullopt);
  struct ContainerReport {
    uint64_t chunks = 0;
    uint64_t corrupt = 0;
    uint64_t quarantined = 0;      // containers
    uint64_t unknown_version = 0;  // containers
  };
  // Adopts the chunks of containers that are not known yet, and drops those of missing ones. May be
  // repeated while the store serves. `damaged`: as from BeginScan. `stop` may be null.
  //   CANCELLED; the file system's status if the containers cannot be listed
  absl::StatusOr<ContainerReport> ScanContainers(absl::Span<const ChunkHandle> damaged,
                                                 const std::atomic<bool>* stop);
  // Compares a container that is known only from the stored index with its file, and corrects what is
  // held. Does nothing for other containers.
  absl::Status ConfirmContainer(uint32_t number);
  // The first such container above `after`; 0 if there is none. Does not block.
  uint32_t NextUnconfirmedContainer(uint32_t after);
  StoredIndex& stored_index() { return *stored_index_; }
  // How many files of chunks were removed so far.
  uint64_t deletes() const { return deletes_.load(); }
  // Begins to serve. Before it the index is incomplete.
  void Serve();
  // Serves nothing any more until a new scan has ended. Does not block.
  void StopServing();
  // Closes the files that are kept open for reading.
  void CloseFiles();
  bool serving() const { return serving_.load(std::memory_order_acquire); }

  // --- writing ---
  // Begins a chunk and reserves space for `length_hint_bytes` (0: space is reserved as it grows).
  //   ALREADY_EXISTS / CHUNK_EXISTS      the handle is, or is being, stored here
  //   RESOURCE_EXHAUSTED / NO_SPACE      nothing is kept
  // `uses_reserve`: the hinted length may take a quarter of what is left free on the file system.
  absl::StatusOr<std::unique_ptr<ChunkWriter>> StartWrite(ChunkHandle handle,
                                                          uint64_t length_hint_bytes,
                                                          bool uses_reserve = false);

  // Stores whole chunks with one sync, and returns the outcome of each, with the codes of StartWrite
  // and ChunkWriter. Requires: none is longer than packed_bytes_max(). Concurrent calls share the sync. Data
  // beyond one block is written from the caller's memory.
  struct SmallChunk {
    ChunkHandle handle;
    absl::string_view data;
    Crc32c crc32c;
    bool uses_reserve = false;
    bool rarely_read = false;  // as ChunkWriter::KeepOutOfCache
  };
  std::vector<absl::Status> WritePacked(absl::Span<const SmallChunk> chunks);
  uint64_t packed_bytes_max() const { return options_.packing.chunk_bytes_max; }
  // To be called once a second, on all disks at the same moment. Preallocates for single writes to a slow
  // disk, and returns whether there are such writes. Frees what was preallocated once writes have ended.
  bool AdjustPreallocation();

  // Stores chunks with the bytes of others of this store, and returns the outcome of each. A chunk file gets a
  // further name, and a packed chunk is copied. They share their syncs. A link is as long unverified as its source.
  // It takes its whole length of the capacity, because a repair or move makes a real copy of it.
  // Codes as StartWrite, and
  //   NOT_FOUND / CHUNK_NOT_FOUND; DATA_LOSS / CHECKSUM_MISMATCH    of the source
  //   UNAVAILABLE / COPY_FAILED          the source is suspected or has other facts, or the file system refuses
  struct NewLink {
    ChunkHandle handle;
    ChunkHandle source;
    uint32_t length_bytes = 0;
    Crc32c crc32c;
  };
  std::vector<absl::Status> Link(absl::Span<const NewLink> links);
  // Verifies one of the other names of a file that was found damaged. False if none is left.
  bool VerifySuspect();

  // Makes a whole chunk of zeros that takes next to no space on the disk, though it is counted by
  // its length. Durable on return. Codes as StartWrite, and
  //   INVALID_ARGUMENT                   length_bytes is not 1..kChunkBytesMax
  absl::Status CreateZeroChunk(ChunkHandle handle, uint64_t length_bytes);

  // --- reading ---
  // The chunk's open file, with a whole and fitting header.
  //   NOT_FOUND / CHUNK_NOT_FOUND; DATA_LOSS / CHECKSUM_MISMATCH
  absl::StatusOr<std::shared_ptr<const OpenChunk>> Open(ChunkHandle handle);
  // What Open gives if it need not ask the disk; otherwise null.
  std::shared_ptr<const OpenChunk> FindOpen(ChunkHandle handle);

  // Reads `count` blocks from `first` on into `out` (kBlockBytes each, the chunk's last may be
  // short) and verifies them. Returns the number of bytes. Requires first + count <= number of
  // blocks.
  //   DATA_LOSS / CHECKSUM_MISMATCH      `out` is to be thrown away; the chunk is now corrupt
  //   NOT_FOUND / CHUNK_NOT_FOUND        it was packed, and has been deleted since it was opened
  absl::StatusOr<size_t> ReadBlocks(const OpenChunk& chunk, uint64_t first, uint64_t count,
                                    char* out);
  // Reads a range into the page cache without verifying it, and leaves the chunk open. Errors: those of
  // Open and of the file system.
  absl::Status Load(ChunkHandle handle, uint64_t offset_bytes, uint64_t length_bytes);
  // The same without waiting for the data.
  absl::StatusOr<std::shared_ptr<const OpenChunk>> StartLoad(ChunkHandle handle,
                                                             uint64_t offset_bytes,
                                                             uint64_t length_bytes);
  // A hint. It does nothing for a chunk in a file of its own.
  void DropPackedFromCache(ChunkHandle handle);

  // What is known, without a look at the disk. Does not block. NOT_FOUND / CHUNK_NOT_FOUND. A
  // corrupt chunk is no error here.
  absl::StatusOr<ReplicaFacts> Stat(ChunkHandle handle) ABSL_LOCKS_EXCLUDED(mu_);

  // The same, if its file is there; nothing is read of it.
  absl::StatusOr<ReplicaFacts> LookFor(ChunkHandle handle);
  // True if its file is missing: it is not held any more then.
  bool DropIfMissing(ChunkHandle handle);

  // Reads all of the chunk from the disk itself and checks it; its state becomes verified or
  // corrupt. `keeps_cached` is for data that will be read again soon. Piece by piece: store/chunk_verification.h.
  //   NOT_FOUND / CHUNK_NOT_FOUND; DATA_LOSS / CHECKSUM_MISMATCH
  absl::StatusOr<ReplicaFacts> Verify(ChunkHandle handle, bool keeps_cached = false);

  // --- deleting ---
  // Durable on return. `length_bytes` must be the chunk's, or 0 for any; of a corrupt one whatever
  // the order says, since its true length may be lost.
  //   NOT_FOUND / CHUNK_NOT_FOUND        not here, or being deleted
  //   FAILED_PRECONDITION                of another length; it is kept
  absl::Status Delete(ChunkHandle handle, uint32_t length_bytes);
  // The same for many, with the outcome of each. Their containers share one flush. A container
  // that loses all its chunks is unlinked. After a crash, any of the chunks may still be there, whole.
  struct Deletion {
    ChunkHandle handle;
    uint32_t length_bytes = 0;
  };
  std::vector<absl::Status> DeleteBatch(absl::Span<const Deletion> deletions);

  // --- facts ---
  StoreUsage Usage();
  // The same without a look at the disk: what Usage() said before, with the chunks written and
  // deleted since. Chunks that a scan has found since take no additional space. Does not block.
  StoreUsage UsageSince(const StoreUsage& seen);
  // The chunks with handles above `after`, ascending, at most `chunks_max`. Does not block.
  // `verified_s` is when one was verified, written, or found corrupt; 0 if not since this start.
  std::vector<ChunkIndex::Chunk> ListChunks(ChunkHandle after, size_t chunks_max);
  // Not packed() if the chunk is unknown. Does not block.
  ChunkPlace PlaceOf(ChunkHandle handle) ABSL_LOCKS_EXCLUDED(mu_);
  // What compaction is about to free because space is short. Does not block.
  uint64_t compacting_bytes() const { return compacting_bytes_.load(); }
  // What deleted records took in containers when compaction last looked. Does not block.
  uint64_t garbage_bytes() const { return garbage_bytes_.load(); }
  StoreCounters counters() ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    return counters_;
  }

  // --- the disk, for whoever judges it (store/disk_look.h) ---
  // False from a refused write or sync on, until TryWriting succeeds.
  bool healthy() const { return healthy_.load(std::memory_order_relaxed); }
  // Writes and syncs a small file, and removes it.
  absl::Status TryWriting();
  // How many of the latest calls of TryWriting failed in a row.
  uint32_t failed_probes() const { return failed_probes_.load(); }
  // Another user of the disk has seen it fail: not healthy() until TryWriting succeeds.
  void Suspect() { healthy_.store(false); }
  // Whether a write that was in flight at the previous call still is.
  bool HasSlowWrite();
  // Writes the list of damaged chunks if the last attempt failed, as it does on a full disk.
  void RetryDamagedList();
  // Reads the beginning of the chunk's file from the disk itself. NOT_FOUND: there is none.
  absl::Status TryReading(ChunkHandle handle);
  // OK: the folder of chunks is there, on the device on which the last scan found it.
  //   FAILED_PRECONDITION   on another: something else is mounted there, or nothing any more
  absl::Status CheckChunksFolder();
  // What the disk has refused since it was asked last: files of chunks that it gave before (the first
  // few), and writes.
  struct Refusals {
    std::vector<ChunkHandle> unreadable;
    uint32_t writes = 0;
  };
  Refusals TakeRefusals();

  const StoreLayout& layout() const { return layout_; }
  const std::string& cluster_id() const { return options_.cluster_id; }
  FileSystem& file_system() { return fs_; }

  // --- verifications, for whoever plans them; these do not block ---
  // The time that seals and verifications from now on are stamped with: seconds of a clock of the
  // caller's, 0 until set.
  void SetVerificationClock(uint32_t now_s) {
    verification_clock_s_.store(now_s, std::memory_order_relaxed);
  }

  // --- reports, one reporter a master (core/report_builder.h); these do not block ---
  using ReporterId = uint64_t;
  ReporterId AddReporter();
  void RemoveReporter(ReporterId id);
  void StartReports(ReporterId id, absl::Span<const ShardId> shards);
  void StopReports(ReporterId id, absl::Span<const ShardId> shards);
  void AnswerReports(ReporterId id, const v1::HeartbeatReply& reply);
  bool HasNews(ReporterId id);
  void BuildReports(ReporterId id, size_t replicas_max, size_t reports_max, bool with_heat,
                    google::protobuf::RepeatedPtrField<v1::ShardReport>* out);
  std::optional<ToldLists> AllTold(ReporterId id);
  // Counts one read of the chunk, for heat.
  void CountRead(ChunkHandle handle);

 private:
  friend class ChunkVerification;
  friend class ChunkWriter;
  friend class Compaction;
  friend class SmallFileMigration;
  friend class StoredIndex;

  // What the writer needs: see ChunkWriter.
  bool AdmitToCache(uint64_t length_bytes) const {
    return options_.unread_writes == nullptr || options_.unread_writes->Admit(length_bytes);
  }
  enum class Backing { kDisk, kReserve, kNone };  // whether the disk must have the bytes free, too
  absl::Status Reserve(uint64_t more_bytes, Backing backing);
  // Puts a new chunk into writing_. Codes as StartWrite.
  absl::Status ClaimHandle(ChunkHandle handle, uint64_t length_bytes) ABSL_LOCKS_EXCLUDED(mu_);
  // The file system's space, without what links save.
  absl::StatusOr<SpaceInfo> UnsharedSpace() ABSL_LOCKS_EXCLUDED(mu_);
  StoreUsage UsageLocked(const std::optional<SpaceInfo>& space) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool HasDurableFolder(ChunkHandle handle) ABSL_LOCKS_EXCLUDED(mu_);
  absl::Status EnsureFolder(ChunkHandle handle) ABSL_LOCKS_EXCLUDED(mu_);
  void ReleaseWrite(ChunkHandle handle, uint64_t reserved_bytes);
  void Publish(ChunkHandle handle, const ReplicaFacts& facts, uint64_t reserved_bytes,
               ChunkPlace place = {});
  void PublishLocked(ChunkHandle handle, const ReplicaFacts& facts, uint64_t reserved_bytes,
                     ChunkPlace place) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // What a failed write, sync or change of names is answered with.
  absl::Status DiskError(const absl::Status& status);
  // What is to be said of a chunk whose file could not be opened or read for this reason; its state
  // changes accordingly. `deletes` as in Adopt.
  absl::Status ReadError(ChunkHandle handle, const absl::Status& why, uint64_t deletes)
      ABSL_LOCKS_EXCLUDED(mu_);
  absl::Status NotServing() const;

  absl::StatusOr<std::shared_ptr<const OpenChunk>> OpenOwnFile(ChunkHandle handle,
                                                               const ReplicaFacts& facts,
                                                               bool from_disk);
  // `from_disk`: nothing that is cached is believed, and a packed chunk is verified completely.
  absl::StatusOr<std::shared_ptr<const OpenChunk>> OpenFile(ChunkHandle handle,
                                                            const ReplicaFacts& facts,
                                                            bool from_disk = false);
  // Reads `bytes` from block `first` on, and verifies them; marks nothing.
  absl::Status ReadAndVerify(const OpenChunk& chunk, uint64_t first, uint64_t bytes, char* out);
  // The same from the replica that has come since the one that `chunk` opened was deleted. Failure:
  // it is bad as well, or is not the same, or there is none.
  absl::Status ReadFromSuccessor(const OpenChunk& chunk, uint64_t first, uint64_t bytes, char* out)
      ABSL_LOCKS_EXCLUDED(mu_);
  // Notes the end of a verification that began when corrupt_marks_ was `marks`. False, and nothing
  // changes, if the chunk is corrupt and was perhaps found so since: a read may have met damage in
  // what the verification had read before.
  bool SetVerified(ChunkHandle handle, uint64_t marks) ABSL_LOCKS_EXCLUDED(mu_);
  void MarkCorrupt(ChunkHandle handle, const absl::Status& why) ABSL_LOCKS_EXCLUDED(mu_);
  // Its file is missing. False, and nothing changes, if a delete can be the reason.
  bool DropMissing(ChunkHandle handle, uint64_t deletes) ABSL_LOCKS_EXCLUDED(mu_);
  // Has the list of corrupt chunks on the disk, as it is now.
  void StoreDamaged() ABSL_LOCKS_EXCLUDED(mu_, damaged_mu_);
  // Out of the files that are kept open; null if it is not among them. To be closed outside mu_.
  std::shared_ptr<const OpenChunk> TakeOpenLocked(ChunkHandle handle)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Notify(ChunkHandle handle, const std::optional<ReplicaFacts>& before)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // The stored index must learn the chunk's present state.
  void NoteChangeLocked(ChunkHandle handle) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  uint64_t CapacityBytes(const SpaceInfo& space) const;
  uint64_t BytesLeftFree(const SpaceInfo& space) const;

  // --- the steps of DeleteBatch ---
  struct Removal {
    ChunkIndex::Chunk chunk;  // in deleting_ from BeginRemoval until EndRemovals
    absl::Status& outcome;
    bool gone = false;  // the disk may lack it, so it must not be counted as a replica any more
  };
  absl::StatusOr<ChunkIndex::Chunk> BeginRemoval(const Deletion& deletion);
  absl::Status AnnounceRemovals(absl::Span<const Removal> removals);
  void RemoveFiles(absl::Span<Removal> removals);
  void RemoveRecords(absl::Span<Removal> removals);
  void EndRemovals(absl::Span<const Removal> removals);

  // --- links ---
  struct PendingLink;
  // The name of a chunk that is not packed.
  std::string FileOf(ChunkHandle handle) ABSL_LOCKS_EXCLUDED(mu_);
  absl::StatusOr<PendingLink> FindLinkSource(const NewLink& link, absl::Status& outcome);
  absl::Status AddName(PendingLink& link);
  void LinkFiles(absl::Span<PendingLink> links);
  void CopyRecords(absl::Span<PendingLink> links);

  // --- packed chunks ---
  absl::StatusOr<std::string> PathOf(ChunkHandle handle, ChunkPlace place);
  // Whether the chunk's own file or its container exists.
  absl::StatusOr<bool> HasFile(ChunkHandle handle);
  absl::Status CommitPacked(ChunkHandle handle, absl::string_view data, Crc32c crc32c,
                            std::vector<Crc32c> blocks, uint64_t reserved_bytes);
  absl::StatusOr<std::shared_ptr<const OpenChunk>> OpenPacked(const ChunkIndex::Chunk& chunk,
                                                              bool from_disk);
  std::shared_ptr<OpenChunk> MakePacked(const ChunkIndex::Chunk& chunk, std::shared_ptr<File> file,
                                        uint64_t deletes) const;
  // Reads the record from the device and checks it; marks nothing.
  absl::Status VerifyRecord(const ChunkIndex::Chunk& chunk);
  absl::Status LoadContainer(uint64_t id, absl::Span<const ChunkHandle> damaged,
                             ContainerReport& report);
  // Requires that the container counts them as live.
  void AdoptRecords(uint32_t number, absl::Span<const ScannedRecord> records, bool durable,
                    absl::Span<const ChunkHandle> damaged, ContainerReport& report);
  // The two halves of confirming a container. No other change of it may be in flight.
  void DropDeletedRecords(uint32_t number, const ContainerContents& contents);
  void AdoptUnknownRecords(uint32_t number, const ContainerContents& contents,
                           absl::Span<const ChunkHandle> damaged);
  void ResolveDuplicates(absl::Span<const ChunkIndex::Chunk> found, bool durable);
  void DropContainers(const std::set<uint32_t>& numbers);
  struct Move {
    ChunkIndex::Chunk from;
    std::optional<ChunkIndex::Chunk> to;  // durable and intact; none: the chunk stays
  };
  // Keeps the chunk at its place until EndMoves, and fills in its facts. False if it is elsewhere,
  // or is being deleted or moved. The caller holds containers_mu_ until EndMoves returns.
  bool BeginMove(ChunkIndex::Chunk& chunk);
  // Switches to the new places and discards the old copies. An error means that one may remain.
  absl::Status EndMoves(absl::Span<const Move> moves);
  // Durably removes copies that the index does not refer to.
  absl::Status Discard(absl::Span<const ChunkIndex::Chunk> copies);

  FileSystem& fs_;
  const ChunkStoreOptions options_;
  const StoreLayout layout_;
  std::atomic<bool> serving_{false};
  std::atomic<bool> stopped_{false};  // by StopServing, and not scanned since
  std::atomic<bool> healthy_{true};
  std::atomic<bool> has_link_format_{false};  // known since the last scan
  std::atomic<uint32_t> failed_probes_{0};
  std::atomic<uint64_t> next_staging_{1};
  std::atomic<uint64_t> deletes_{0};  // how many files of chunks were removed
  std::atomic<uint32_t> verification_clock_s_{0};
  std::atomic<uint64_t> compacting_bytes_{0};
  std::atomic<uint64_t> garbage_bytes_{0};

  const std::unique_ptr<ChangeMarkers> markers_;
  const std::unique_ptr<ContainerSet> containers_;
  const std::unique_ptr<StoredIndex> stored_index_;
  FileCommits file_commits_;
  // Held over I/O by a scan of the containers. Taken before containers_mu_.
  absl::Mutex container_scan_mu_;
  std::set<uint64_t> containers_logged_ ABSL_GUARDED_BY(container_scan_mu_);  // as not loaded
  // Shared, over I/O, by whoever changes containers. Exclusive only to forget containers, so that
  // no change in flight refers to them. Taken before damaged_mu_.
  absl::Mutex containers_mu_;

  // Held while the list is written, and so over I/O. Waited for by those alone who
  // found damage, or removed some. Taken before mu_.
  absl::Mutex damaged_mu_;
  std::vector<ChunkHandle> damaged_stored_ ABSL_GUARDED_BY(damaged_mu_);
  std::atomic<bool> damaged_list_outdated_ = false;

  absl::Mutex mu_;  // a leaf: nothing is called with it held but the pure parts below
  uint64_t chunks_device_ ABSL_GUARDED_BY(mu_) = 0;
  Refusals refusals_ ABSL_GUARDED_BY(mu_);
  StoreCounters counters_ ABSL_GUARDED_BY(mu_);
  ChunkIndex index_ ABSL_GUARDED_BY(mu_);
  // Chunks whose state the stored index may lack. Absent while that is to be written anew.
  std::optional<std::vector<ChunkHandle>> changed_ ABSL_GUARDED_BY(mu_);
  std::vector<ChunkHandle> writing_before_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<ChunkHandle> writing_ ABSL_GUARDED_BY(mu_);   // not in index_
  absl::flat_hash_set<ChunkHandle> deleting_ ABSL_GUARDED_BY(mu_);  // still in index_
  absl::flat_hash_set<ChunkHandle> moving_ ABSL_GUARDED_BY(mu_);    // in index_, not in deleting_
  std::set<ChunkHandle> suspects_ ABSL_GUARDED_BY(mu_);             // for VerifySuspect
  uint64_t scans_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t reserved_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  int64_t net_written_bytes_ ABSL_GUARDED_BY(mu_) = 0;  // of chunks committed, less those deleted
  std::bitset<256> durable_folders_ ABSL_GUARDED_BY(mu_);  // by the handle's last two digits
  ReporterId next_reporter_ ABSL_GUARDED_BY(mu_) = 1;
  std::map<ReporterId, ReportBuilder> reporters_ ABSL_GUARDED_BY(mu_);
  uint64_t corrupt_marks_ ABSL_GUARDED_BY(mu_) = 0;  // how often a chunk was found corrupt
  // Open files, most recently used first.
  using OpenList = std::list<std::shared_ptr<const OpenChunk>>;
  OpenList open_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<ChunkHandle, OpenList::iterator> open_by_handle_ ABSL_GUARDED_BY(mu_);
};

// The content of StoreLayout::DamagedFile.
std::string EncodeDamagedList(const std::vector<ChunkHandle>& chunks);
// Ascending. DATA_LOSS if it is damaged. Any input is safe.
absl::StatusOr<std::vector<ChunkHandle>> DecodeDamagedList(absl::string_view content);

}  // namespace ballast::chunkserver
