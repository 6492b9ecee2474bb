// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/chunk_writer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/stored_index.h"

namespace ballast::chunkserver {
namespace {

// Write-back is started once so much is dirty, so that the final sync finds little to do.
constexpr uint64_t kWritebackStepBytes = MiB(4);
// Shorter runs of zeros keep their space: files of many small holes are slow to read.
constexpr uint64_t kHoleBytesMin = MiB(1);

// A group takes no further writers once it has this much: a fifth of a second of a hard disk.
constexpr uint64_t kGroupBytesMax = MiB(32);

Crc32c CrcOfZeros(uint64_t bytes) { return ComputeCrc32c(std::string(bytes, '\0')); }

// Of a whole block of zeros.
Crc32c ZeroBlockCrc() {
  static const Crc32c crc = CrcOfZeros(kBlockBytes);
  return crc;
}

bool AllZero(absl::string_view bytes) {
  return bytes.empty() ||
         (bytes.front() == 0 && bytes.substr(1) == bytes.substr(0, bytes.size() - 1));
}

// Walks through bytes that lie in pieces.
class PieceCursor {
 public:
  explicit PieceCursor(const std::vector<absl::string_view>& pieces) : pieces_(pieces) {}

  // The next `bytes` bytes as parts of pieces; so many are there.
  std::vector<absl::string_view> Take(uint64_t bytes) {
    std::vector<absl::string_view> parts;
    while (bytes > 0) {
      const absl::string_view part = pieces_[index_].substr(at_, bytes);
      parts.push_back(part);
      bytes -= part.size();
      at_ += part.size();
      if (at_ == pieces_[index_].size()) {
        ++index_;
        at_ = 0;
      }
    }
    return parts;
  }

 private:
  const std::vector<absl::string_view>& pieces_;
  size_t index_ = 0;
  size_t at_ = 0;  // in pieces_[index_]
};

}  // namespace

absl::StatusOr<VerifiedBlocks> VerifiedBlocks::Verify(std::vector<absl::string_view> pieces,
                                                      std::vector<Crc32c> blocks) {
  RETURN_IF_ERROR(VerifyPieces(pieces, blocks));
  VerifiedBlocks verified;
  for (const absl::string_view piece : pieces) {
    verified.bytes_ += piece.size();
  }
  verified.pieces_ = std::move(pieces);
  verified.blocks_ = std::move(blocks);
  return verified;
}

ChunkWriter::ChunkWriter(ChunkStore& store, ChunkHandle handle)
    : store_(store), handle_(handle), packing_(store.options_.packing.chunk_bytes_max > 0) {}

absl::Status ChunkWriter::CreateFile() {
  std::string path =
      JoinPath(store_.layout_.StagingFolder(),
               absl::StrCat(handle_.ToString(), ".", store_.next_staging_.fetch_add(1)));
  absl::StatusOr<std::unique_ptr<File>> file = store_.fs_.Open(path, OpenMode::kCreateExclusive);
  RETURN_IF_ERROR(store_.DiskError(file.status()));
  path_ = std::move(path);
  file_ = *std::move(file);
  return absl::OkStatus();
}

absl::Status ChunkWriter::StopPacking() {
  if (!std::exchange(packing_, false)) {
    return absl::OkStatus();
  }
  if (file_ == nullptr) {
    RETURN_IF_ERROR(CreateFile());
  }
  const std::string data = std::exchange(packed_, {});
  return data.empty() ? absl::OkStatus()
                      : store_.DiskError(file_->WriteAt(kChunkPrefixBytes, data));
}

ChunkWriter::~ChunkWriter() {
  if (committed_ && !packing_) {
    return;
  }
  file_.reset();
  if (const absl::Status removed = path_.empty() ? absl::OkStatus() : store_.fs_.Remove(path_);
      !removed.ok() && !absl::IsNotFound(removed)) {
    // The next start removes it; until then its space is lost.
    LogWarning("chunk_store.staging_not_removed", {{"error", removed.ToString()}});
  }
  if (!committed_) {
    store_.ReleaseWrite(handle_, reserved_bytes_);
  }
}

absl::Status ChunkWriter::MakeRoom(uint64_t data_bytes) {
  const uint64_t need = ChunkFileBytesOnDisk(data_bytes);
  if (need <= reserved_bytes_) {
    return absl::OkStatus();
  }
  // A chunk of unknown length doubles what it reserves.
  const uint64_t want =
      ChunkFileBytesOnDisk(std::min(std::max(data_bytes, 2 * reserved_bytes_), kChunkBytesMax));
  RETURN_IF_ERROR(store_.Reserve(want - reserved_bytes_, ChunkStore::Backing::kDisk));
  reserved_bytes_ = want;
  return store_.DiskError(file_->Allocate(want));
}

absl::Status ChunkWriter::Append(const VerifiedBlocks& blocks) {
  CHECK(!prepared_);
  if (length_ % kBlockBytes != 0) {
    return InvalidArgument("data after a short block; only the last block of a chunk may be short");
  }
  if (blocks.bytes() > kChunkBytesMax - length_) {
    return InvalidArgument(absl::StrCat("a chunk has at most ", kChunkBytesMax, " bytes"));
  }
  if (!packing_ || length_ + blocks.bytes() > store_.packed_bytes_max() ||
      (file_ != nullptr && IsLargeRecord(length_ + blocks.bytes()))) {
    RETURN_IF_ERROR(StopPacking());
    return AppendToFile(blocks);
  }
  if (const uint64_t need = RecordBytes(length_ + blocks.bytes()); need > reserved_bytes_) {
    RETURN_IF_ERROR(store_.Reserve(need - reserved_bytes_, ChunkStore::Backing::kDisk));
    reserved_bytes_ = need;
  }
  if (file_ == nullptr) packed_.reserve(length_hint_bytes_);
  for (const absl::string_view piece : blocks.pieces()) {
    packed_.append(piece.data(), piece.size());
  }
  blocks_.insert(blocks_.end(), blocks.blocks().begin(), blocks.blocks().end());
  length_ = packed_.size();
  return absl::OkStatus();
}

absl::Status ChunkWriter::AppendToFile(const VerifiedBlocks& blocks) {
  RETURN_IF_ERROR(MakeRoom(length_ + blocks.bytes()));
  RETURN_IF_ERROR(WriteBlocks(blocks));
  blocks_.insert(blocks_.end(), blocks.blocks().begin(), blocks.blocks().end());
  if (length_ - writeback_started_ >= kWritebackStepBytes) {
    file_->StartWriteback(kChunkPrefixBytes + writeback_started_, length_ - writeback_started_);
    writeback_started_ = length_;
  }
  return absl::OkStatus();
}

absl::Status ChunkWriter::WriteBlocks(const VerifiedBlocks& blocks) {
  const std::vector<Crc32c>& crcs = blocks.blocks();
  const bool may_have_zeros = std::ranges::contains(crcs, ZeroBlockCrc());
  PieceCursor cursor(blocks.pieces());
  // All at once, or block by block.
  const uint64_t step = may_have_zeros ? kBlockBytes : blocks.bytes();
  for (uint64_t at = 0; at < blocks.bytes(); at += step) {
    const uint64_t bytes = std::min(step, blocks.bytes() - at);
    const std::vector<absl::string_view> parts = cursor.Take(bytes);
    if (may_have_zeros && std::all_of(parts.begin(), parts.end(), AllZero)) {
      NoteZeros(length_, bytes);  // the file was just made longer, and reads as zero here
      length_ += bytes;
      continue;
    }
    for (const absl::string_view part : parts) {
      RETURN_IF_ERROR(store_.DiskError(file_->WriteAt(kChunkPrefixBytes + length_, part)));
      length_ += part.size();
    }
  }
  return absl::OkStatus();
}

void ChunkWriter::NoteZeros(uint64_t offset, uint64_t bytes) {
  if (!zero_runs_.empty() && zero_runs_.back().offset + zero_runs_.back().bytes == offset) {
    zero_runs_.back().bytes += bytes;
  } else {
    zero_runs_.push_back(ZeroRun{.offset = offset, .bytes = bytes});
  }
}

absl::Status ChunkWriter::AppendZeros(uint64_t bytes) {
  CHECK(length_ == 0 && bytes > 0 && bytes <= kChunkBytesMax);
  RETURN_IF_ERROR(store_.DiskError(file_->Truncate(kChunkPrefixBytes + bytes)));
  blocks_.assign(BlockCount(bytes), ZeroBlockCrc());
  blocks_.back() = CrcOfZeros(BlockLength(bytes, blocks_.size() - 1));
  length_ = bytes;
  return absl::OkStatus();
}

absl::Status ChunkWriter::Prepare(uint64_t length_bytes, Crc32c crc32c) {
  RETURN_IF_ERROR(Complete(length_bytes, crc32c));
  return packing_ ? absl::OkStatus() : SyncFile();
}

absl::Status ChunkWriter::Finish(uint64_t length_bytes, Crc32c crc32c) {
  RETURN_IF_ERROR(Complete(length_bytes, crc32c));
  if (packing_) return Commit();
  const ChangeMarkers::Change change(*store_.markers_);
  return store_.file_commits_.Commit(*this);
}

// A torn file never counts as a replica. A client seals a handle only if every server that it wrote to has
// acknowledged, and takes a new handle after any error, CHUNK_EXISTS included. No repair concerns an unsealed one.
absl::Status ChunkWriter::FinishNew(uint64_t length_bytes, Crc32c crc32c) {
  new_handle_ = true;
  return Finish(length_bytes, crc32c);
}

absl::Status ChunkWriter::Complete(uint64_t length_bytes, Crc32c crc32c) {
  CHECK(!prepared_);
  if (length_ == 0 || length_bytes != length_) {
    return InvalidArgument(absl::StrCat("finish declares ", length_bytes, " bytes, ", length_,
                                        " were received; a chunk has at least 1"));
  }
  ChunkHeader header{.cluster_id = store_.options_.cluster_id,
                     .handle = handle_,
                     .length_bytes = static_cast<uint32_t>(length_),
                     .crc32c = CombineBlocks(blocks_, length_),
                     .blocks = std::move(blocks_)};
  if (header.crc32c != crc32c) {
    return MakeError(v1::REASON_CHECKSUM_MISMATCH,
                     "the checksum of the whole chunk does not fit its blocks'");
  }
  crc32c_ = crc32c;
  uncached_ = uncached_ || !store_.AdmitToCache(length_);
  if (packing_) {
    blocks_ = std::move(header.blocks);
    prepared_ = true;
    return absl::OkStatus();
  }
  for (const ZeroRun& run : zero_runs_) {
    if (run.bytes >= kHoleBytesMin) {
      file_->ReleaseZeros(kChunkPrefixBytes + run.offset, run.bytes);
    }
  }
  RETURN_IF_ERROR(store_.DiskError(file_->WriteAt(0, EncodeChunkPrefix(header))));
  const absl::StatusOr<uint64_t> size = file_->Size();
  RETURN_IF_ERROR(store_.DiskError(size.status()));
  if (*size != kChunkPrefixBytes + length_) {
    RETURN_IF_ERROR(store_.DiskError(file_->Truncate(kChunkPrefixBytes + length_)));
  }
  return absl::OkStatus();
}

void ChunkWriter::StartSync() {
  // Now, so that a new directory needs no journal commit of its own. SyncFile reports a failure.
  if (!store_.HasDurableFolder(handle_)) {
    store_.fs_.CreateDir(store_.layout_.ChunkFolder(handle_)).IgnoreError();
  }
  file_->StartWriteback(0, kChunkPrefixBytes + length_);
}

absl::Status ChunkWriter::SyncFile() {
  RETURN_IF_ERROR(store_.DiskError(file_->Sync()));
  if (uncached_) file_->DropCached();
  RETURN_IF_ERROR(store_.EnsureFolder(handle_));
  prepared_ = true;
  return absl::OkStatus();
}

absl::Status ChunkWriter::Commit() {
  CHECK(prepared_ && !committed_);
  const ChangeMarkers::Change change(*store_.markers_);
  if (packing_) {
    RETURN_IF_ERROR(
        store_.CommitPacked(handle_, packed_, crc32c_, std::move(blocks_), reserved_bytes_));
    committed_ = true;
    if (uncached_) store_.DropPackedFromCache(handle_);
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(RenameFile());
  return SyncNameAndPublish();
}

absl::Status ChunkWriter::BeforeRename() {
  if (!new_handle_) return SyncFile();
  const absl::StatusOr<bool> written = file_->AwaitWriteback();
  RETURN_IF_ERROR(store_.DiskError(written.status()));
  if (!*written) return SyncFile();
  if (store_.HasDurableFolder(handle_)) return absl::OkStatus();
  return store_.DiskError(store_.fs_.CreateDir(store_.layout_.ChunkFolder(handle_)));
}

absl::Status ChunkWriter::AfterRename() {
  absl::Status synced = prepared_ ? absl::OkStatus() : SyncFile();
  file_.reset();
  if (synced.ok()) return SyncNameAndPublish();
  store_.fs_.Remove(store_.layout_.ChunkFile(handle_)).IgnoreError();
  return synced;
}

absl::Status ChunkWriter::RenameFile() {
  if (prepared_) file_.reset();
  RETURN_IF_ERROR(store_.DiskError(store_.markers_->Mark({.id = handle_.value()})));
  const absl::Status renamed = store_.fs_.RenameExclusive(path_, store_.layout_.ChunkFile(handle_));
  if (absl::IsAlreadyExists(renamed)) {
    // Not in the index, so it is a file that recovery could not adopt; it stays.
    return MakeError(v1::REASON_CHUNK_EXISTS, absl::StrCat("a file of chunk ", handle_.ToString(),
                                                           " already exists on this disk"));
  }
  if (absl::IsNotFound(renamed)) {
    // Somebody has removed the folder that was made for it; the next write makes it again.
    absl::MutexLock lock(&store_.mu_);
    store_.durable_folders_.reset();
  }
  return store_.DiskError(renamed);
}

absl::Status ChunkWriter::SyncNameAndPublish() {
  // The markers first: concurrent commits share that sync, and a journal writes their renames with it.
  // After the name, it would be one more whenever another writer has added a marker in between.
  absl::Status synced = store_.markers_->Sync();
  if (synced.ok()) synced = store_.fs_.SyncDir(store_.layout_.ChunkFolder(handle_));
  synced = store_.DiskError(synced);
  if (!synced.ok()) {
    // Whether the name survives a crash is open; the whole chunk, unacknowledged, would be garbage
    // that the masters collect.
    store_.fs_.Remove(store_.layout_.ChunkFile(handle_)).IgnoreError();
    return synced;
  }
  committed_ = true;
  // What was checked are the bytes in memory; what the disk has made of them nobody has read yet.
  store_.Publish(handle_,
                 {.length_bytes = static_cast<uint32_t>(length_),
                  .crc32c = crc32c_,
                  .state = ReplicaState::kUnverified},
                 reserved_bytes_);
  return absl::OkStatus();
}

absl::Status FileCommits::Commit(ChunkWriter& writer) {
  Waiter self{writer};
  {
    absl::MutexLock lock(&mu_);
    waiters_.push_back(&self);
    while (committing_ && !self.done) self.wake.Wait(&mu_);
    if (self.done) return self.status;
    committing_ = true;
  }
  const std::vector<Waiter*> group = WriteGroup();
  CommitGroup(group);
  absl::MutexLock lock(&mu_);
  committing_ = false;
  if (!waiters_.empty()) waiters_.front()->wake.Signal();
  for (Waiter* const waiter : group) {
    waiter->done = true;
    waiter->wake.Signal();
  }
  return self.status;
}

std::vector<FileCommits::Waiter*> FileCommits::WriteGroup() {
  std::vector<Waiter*> group;
  for (uint64_t bytes = 0; bytes < kGroupBytesMax;) {
    std::vector<Waiter*> arrived;
    {
      absl::MutexLock lock(&mu_);
      arrived.swap(waiters_);
    }
    if (arrived.empty()) break;
    for (Waiter* const waiter : arrived) {
      waiter->writer.StartSync();
      bytes += waiter->writer.length_bytes();
    }
    // The last file's data is written last, so waiting for it, or its sync, covers the others.
    for (auto it = arrived.rbegin(); it != arrived.rend(); ++it) {
      (*it)->status = (*it)->writer.BeforeRename();
    }
    group.insert(group.end(), arrived.begin(), arrived.end());
  }
  return group;
}

void FileCommits::CommitGroup(const std::vector<Waiter*>& group) {
  for (Waiter* const waiter : group) {
    if (waiter->status.ok()) waiter->status = waiter->writer.RenameFile();
  }
  for (Waiter* const waiter : group) {
    if (waiter->status.ok()) waiter->status = waiter->writer.AfterRename();
  }
}

}  // namespace ballast::chunkserver
