// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/container_set.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::chunkserver {

// What the store makes of a disk that refuses something, and of files that changed behind its back.

namespace {

// So many files that could not be read are remembered between two looks at the disk.
constexpr size_t kRefusalsMax = 64;
constexpr uint64_t kDamagedFileBytesMax = KiB(128);
constexpr size_t kDamagedListMax = 4096;  // of more, those with the lowest handles
constexpr absl::string_view kDamagedListTitle = "ballast damaged chunks, format 1\n";

// The free space does not show a quota or a limit on file sizes, so only this names the cause.
// Logs once a minute at most in a process.
void LogNoSpace(const absl::Status& status) {
  static std::atomic<int64_t> logged_minute{-1};
  const int64_t minute = absl::ToInt64Minutes(RealClock().SteadyNow().SinceOrigin());
  if (logged_minute.exchange(minute) != minute) {
    LogWarning("chunk_store.no_space", {{"error", status.message()}});
  }
}

}  // namespace

// --- start and stop ------------------------------------------------------------------------------

absl::StatusOr<std::vector<ChunkHandle>> ChunkStore::BeginScan() {
  CHECK(!serving());
  ASSIGN_OR_RETURN(const SpaceInfo space, fs_.Space(layout_.ChunksFolder()));
  {
    absl::MutexLock scanning(&container_scan_mu_);
    absl::MutexLock exclusive(&containers_mu_);
    containers_->Reset();
    absl::MutexLock lock(&mu_);
    ++scans_;
    chunks_device_ = space.device;
    index_ = ChunkIndex();
    changed_.reset();
    has_link_format_ = false;
    durable_folders_.reset();
    for (auto& [id, builder] : reporters_) {
      builder.StartAnew();
    }
  }
  absl::StatusOr<std::vector<ChunkHandle>> damaged = std::vector<ChunkHandle>();
  if (const auto content = ReadFile(fs_, layout_.DamagedFile(), kDamagedFileBytesMax);
      !absl::IsNotFound(content.status())) {
    damaged = content.ok() ? DecodeDamagedList(*content) : content.status();
  }
  absl::MutexLock storing(&damaged_mu_);
  if (!damaged.ok()) {
    LogWarning("chunk_store.damaged_list_lost", {{"error", damaged.status().ToString()}});
    damaged_stored_ = {ChunkHandle(0)};  // no list that there can be: Serve writes a new one
    return std::vector<ChunkHandle>();
  }
  damaged_stored_ = *damaged;
  return *damaged;
}

bool ChunkStore::Adopt(ChunkHandle handle, const ReplicaFacts& facts, uint64_t deletes,
                       std::optional<ChunkHandle> origin) {
  absl::MutexLock lock(&mu_);
  if (deletes_.load() != deletes || writing_.contains(handle) || deleting_.contains(handle) ||
      !index_.Insert(handle, facts)) {
    return false;
  }
  if (origin.has_value()) index_.SetOrigin(handle, *origin);
  if (serving()) {
    Notify(handle, std::nullopt);
  } else {
    NoteChangeLocked(handle);
  }
  return true;
}

void ChunkStore::Serve() {
  stopped_.store(false);
  serving_.store(true, std::memory_order_release);
  StoreDamaged();
  if (options_.on_news != nullptr) {
    options_.on_news();
  }
}

void ChunkStore::StopServing() {
  stopped_.store(true);
  serving_.store(false, std::memory_order_release);
}

void ChunkStore::CloseFiles() {
  containers_->CloseFiles();
  OpenList closed;  // outside the lock
  absl::MutexLock lock(&mu_);
  closed.swap(open_);
  open_by_handle_.clear();
}

absl::Status ChunkStore::NotServing() const {
  return stopped_.load() ? NotReadyError("the chunk server's disk is unavailable", absl::Seconds(5))
                         : NotReadyError("the chunk server is still scanning its directory",
                                         absl::Milliseconds(500));
}

// --- errors --------------------------------------------------------------------------------------

absl::Status ChunkStore::DiskError(const absl::Status& status) {
  if (status.ok()) {
    return status;
  }
  if (absl::IsResourceExhausted(status)) {
    LogNoSpace(status);
    return MakeError(v1::REASON_NO_SPACE, status.message());
  }
  if (absl::IsUnavailable(status)) {
    return MakeError(v1::REASON_OVERLOADED, status.message());  // out of descriptors
  }
  {
    absl::MutexLock lock(&mu_);
    ++refusals_.writes;
    ++counters_.write_errors;
  }
  if (healthy_.exchange(false)) {
    LogError("chunk_store.disk_failed", {{"error", status.ToString()}});
    if (options_.on_news != nullptr) {
      options_.on_news();
    }
  }
  // Without the code DATA_LOSS, which on the wire says that a chunk is damaged.
  return absl::InternalError(status.message());
}

absl::Status ChunkStore::ReadError(ChunkHandle handle, const absl::Status& why, uint64_t deletes) {
  if (absl::IsUnavailable(why)) {
    return MakeError(v1::REASON_OVERLOADED, why.message());  // out of descriptors
  }
  RETURN_IF_ERROR(Stat(handle).status());  // deleted meanwhile
  if (absl::IsNotFound(why)) {
    if (DropMissing(handle, deletes)) {
      LogError("chunk_store.missing_chunk", {{"chunk", handle.ToString()}});
    }
    return MakeError(v1::REASON_CHUNK_NOT_FOUND,
                     absl::StrCat("the file of chunk ", handle.ToString(), " is missing"));
  }
  MarkCorrupt(handle, why);
  return MakeError(
      v1::REASON_CHECKSUM_MISMATCH,
      absl::StrCat("chunk ", handle.ToString(), " is damaged on this server: ", why.message()));
}

bool ChunkStore::DropMissing(ChunkHandle handle, uint64_t deletes) {
  std::shared_ptr<const OpenChunk> dropped;  // closed outside the lock
  absl::MutexLock lock(&mu_);
  const std::optional<ReplicaFacts> before = index_.Find(handle);
  const ChunkPlace place = index_.PlaceOf(handle);
  if (deletes_.load() != deletes || deleting_.contains(handle) || moving_.contains(handle) ||
      !index_.Erase(handle)) {
    return false;
  }
  if (place.packed()) {
    containers_->SetMissing(place.container);
  }
  dropped = TakeOpenLocked(handle);
  Notify(handle, before);
  return true;
}

void ChunkStore::MarkCorrupt(ChunkHandle handle, const absl::Status& why) {
  LogError("chunk_store.corrupt_chunk", {{"chunk", handle.ToString()}, {"error", why.message()}});
  std::shared_ptr<const OpenChunk> dropped;  // closed outside the lock
  {
    absl::MutexLock lock(&mu_);
    dropped = TakeOpenLocked(handle);
    ++corrupt_marks_;
    index_.SetTime(handle, verification_clock_s_.load(std::memory_order_relaxed));
    const std::optional<ReplicaFacts> before = index_.Find(handle);
    if (!before.has_value() || before->state == ReplicaState::kCorrupt) {
      return;
    }
    if (ReasonOf(why) != v1::REASON_CHECKSUM_MISMATCH &&
        refusals_.unreadable.size() < kRefusalsMax) {
      refusals_.unreadable.push_back(handle);
    }
    ++(ReasonOf(why) == v1::REASON_CHECKSUM_MISMATCH ? counters_.checksum_errors
                                                     : counters_.read_errors);
    index_.SetState(handle, ReplicaState::kCorrupt);
    // They are verified and not marked, because a copy of the disk may have given each its own file.
    if (!suspects_.contains(handle)) suspects_.insert_range(index_.OtherNames(handle));
    Notify(handle, before);
  }
  StoreDamaged();
}

bool ChunkStore::SetVerified(ChunkHandle handle, uint64_t marks) {
  {
    absl::MutexLock lock(&mu_);
    const std::optional<ReplicaFacts> before = index_.Find(handle);
    if (!before.has_value()) {
      return true;  // deleted meanwhile
    }
    if (before->state == ReplicaState::kCorrupt && corrupt_marks_ != marks) {
      return false;
    }
    index_.SetVerified(handle, verification_clock_s_.load(std::memory_order_relaxed));
    if (before->state != ReplicaState::kVerified) {
      Notify(handle, before);
    }
    if (before->state != ReplicaState::kCorrupt) {
      return true;
    }
  }
  StoreDamaged();
  return true;
}

void ChunkStore::StoreDamaged() {
  absl::MutexLock storing(&damaged_mu_);
  std::vector<ChunkHandle> damaged;
  {
    absl::MutexLock lock(&mu_);
    if (!serving()) {
      return;  // what is known is not complete; Serve has it stored
    }
    damaged = index_.Corrupt(kDamagedListMax);
  }
  if (damaged == damaged_stored_) {
    damaged_list_outdated_.store(false);
    return;
  }
  absl::Status stored = CheckChunksFolder();  // else it would go to an empty mount point
  if (stored.ok()) {
    stored = WriteFileAtomically(fs_, layout_.DamagedFile(), EncodeDamagedList(damaged));
    // An outdated list would make the next start report a new replica as damaged. Removing it needs no space.
    if (!stored.ok() && !std::ranges::includes(damaged, damaged_stored_) &&
        fs_.Remove(layout_.DamagedFile()).ok() && fs_.SyncDir(options_.folder).ok()) {
      damaged_stored_.clear();
    }
  }
  const bool failed_before = damaged_list_outdated_.exchange(!stored.ok());
  if (stored.ok()) {
    damaged_stored_ = std::move(damaged);
  } else if (!failed_before) {
    LogWarning("chunk_store.damaged_list_not_stored", {{"error", stored.ToString()}});
  }
}

void ChunkStore::RetryDamagedList() {
  if (damaged_list_outdated_.load()) StoreDamaged();
}

// --- looks at the disk ---------------------------------------------------------------------------

absl::StatusOr<ReplicaFacts> ChunkStore::LookFor(ChunkHandle handle) {
  const uint64_t deletes = deletes_.load();
  ASSIGN_OR_RETURN(const ReplicaFacts facts, Stat(handle));
  const absl::StatusOr<bool> there = HasFile(handle);
  if (!there.ok() || !*there) {
    return ReadError(handle, there.ok() ? absl::NotFoundError("") : there.status(), deletes);
  }
  return facts;
}

bool ChunkStore::DropIfMissing(ChunkHandle handle) {
  const uint64_t deletes = deletes_.load();
  const absl::StatusOr<bool> there = HasFile(handle);
  if (!there.ok()) {
    ReadError(handle, there.status(), deletes).IgnoreError();
  }
  return there.ok() && !*there && DropMissing(handle, deletes);
}

absl::Status ChunkStore::TryReading(ChunkHandle handle) {
  if (const ChunkPlace place = PlaceOf(handle); place.packed()) {
    ASSIGN_OR_RETURN(const std::string path, PathOf(handle, place));
    return ReadFromDevice(fs_, path, place.offset_bytes, kRecordHeaderBytes).status();
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs_.Open(FileOf(handle), OpenMode::kRead));
  file->DropCached();
  std::string beginning(kChunkHeaderBytes, '\0');
  return file->ReadAt(0, beginning.size(), beginning.data()).status();
}

absl::Status ChunkStore::TryWriting() {
  const std::string path = JoinPath(layout_.StagingFolder(), "probe");
  const auto write = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs_.Open(path, OpenMode::kCreate));
    RETURN_IF_ERROR(file->WriteAt(0, std::string(KiB(4), 'p')));
    RETURN_IF_ERROR(file->Sync());
    return fs_.Remove(path);
  };
  const absl::Status status = write();
  if (absl::IsResourceExhausted(status)) {
    fs_.Remove(path).IgnoreError();
  }
  // A full disk is no broken disk, nor is one that nobody can ask.
  if (status.ok() || absl::IsResourceExhausted(status) || absl::IsUnavailable(status)) {
    healthy_.store(true);
    failed_probes_.store(0);
    return absl::OkStatus();
  }
  ++failed_probes_;
  return status;
}

bool ChunkStore::HasSlowWrite() {
  absl::MutexLock lock(&mu_);
  bool slow = false;
  for (const ChunkHandle handle : writing_before_) slow |= writing_.contains(handle);
  writing_before_.assign(writing_.begin(), writing_.end());
  return slow;
}

absl::Status ChunkStore::CheckChunksFolder() {
  ASSIGN_OR_RETURN(const SpaceInfo space, fs_.Space(layout_.ChunksFolder()));
  absl::MutexLock lock(&mu_);
  return space.device == chunks_device_
             ? absl::OkStatus()
             : absl::FailedPreconditionError(absl::StrCat(
                   layout_.ChunksFolder(), " is on a different file system than at startup"));
}

ChunkStore::Refusals ChunkStore::TakeRefusals() {
  absl::MutexLock lock(&mu_);
  return std::exchange(refusals_, Refusals());
}

std::string EncodeDamagedList(const std::vector<ChunkHandle>& chunks) {
  std::string body(kDamagedListTitle);
  for (const ChunkHandle handle : chunks) {
    absl::StrAppend(&body, handle.ToString(), "\n");
  }
  return SealText(body);
}

absl::StatusOr<std::vector<ChunkHandle>> DecodeDamagedList(absl::string_view content) {
  ASSIGN_OR_RETURN(const std::vector<std::string> lines,
                   UnsealText("the list of damaged chunks", kDamagedListTitle, content));
  std::vector<ChunkHandle> chunks;
  for (const std::string& line : lines) {
    uint64_t value = 0;
    if (!absl::SimpleHexAtoi(line, &value)) {
      return absl::DataLossError("the list of damaged chunks is damaged");
    }
    chunks.emplace_back(value);
  }
  std::sort(chunks.begin(), chunks.end());
  return chunks;
}

}  // namespace ballast::chunkserver
