// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/chunk_store.h"

#include <cstdlib>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "services/chunkserver/store/chunk_verification.h"
#include "services/chunkserver/store/container_set.h"
#include "services/chunkserver/store/stored_index.h"

namespace ballast::chunkserver {
namespace {

constexpr uint64_t kDelayedAllocationBytesMax = MiB(4) + kBlockBytes;
// Until they are written, such chunks do not show in the file system's free space.
constexpr uint64_t kFreeBytesForDelayedAllocationMin = GiB(8);

constexpr absl::string_view kLinkSuffix = ".link";

// Verification reads so much at once.
constexpr uint64_t kVerifyBytes = MiB(1);

}  // namespace

absl::Status ChunkNotFoundError(ChunkHandle handle) {
  return MakeError(v1::REASON_CHUNK_NOT_FOUND,
                   absl::StrCat("chunk ", handle.ToString(), " is not on this server"));
}

absl::Status ChunkDamagedError(ChunkHandle handle) {
  return MakeError(v1::REASON_CHECKSUM_MISMATCH,
                   absl::StrCat("chunk ", handle.ToString(), " is damaged on this server"));
}

std::string StoreLayout::ChunkFolder(ChunkHandle handle) const {
  return JoinPath(ChunksFolder(), absl::StrFormat("%02x", handle.value() & 0xff));
}

std::string StoreLayout::ChunkFile(ChunkHandle handle) const {
  return JoinPath(ChunkFolder(handle), handle.ToString());
}

std::string StoreLayout::LinkFile(ChunkHandle handle) const {
  return absl::StrCat(ChunkFile(handle), kLinkSuffix);
}

std::optional<ChunkHandle> StoreLayout::HandleOfName(absl::string_view name) {
  absl::ConsumeSuffix(&name, kLinkSuffix);
  uint64_t value = 0;
  if (!absl::SimpleHexAtoi(name, &value) || value == 0 || ChunkHandle(value).ToString() != name) {
    return std::nullopt;
  }
  return ChunkHandle(value);
}

ChunkStore::ChunkStore(FileSystem& fs, ChunkStoreOptions options)
    : fs_(fs),
      options_(std::move(options)),
      layout_(options_.folder),
      markers_(std::make_unique<ChangeMarkers>(fs, options_.folder, options_.keeps_index)),
      containers_(std::make_unique<ContainerSet>(fs, options_, *markers_)),
      stored_index_(std::make_unique<StoredIndex>(*this)) {
  CHECK_GT(options_.open_files_max, 0u);
  CHECK(!options_.capacity_is_nominal || options_.capacity_bytes > 0);
}

ChunkStore::~ChunkStore() {
  absl::MutexLock lock(&mu_);
  CHECK(writing_.empty()) << "writers outlive their store";
}

uint64_t ChunkStore::CapacityBytes(const SpaceInfo& space) const {
  if (options_.capacity_is_nominal) {
    return options_.capacity_bytes;
  }
  return options_.capacity_bytes == 0 ? space.capacity_bytes
                                      : std::min(options_.capacity_bytes, space.capacity_bytes);
}

uint64_t ChunkStore::BytesLeftFree(const SpaceInfo& space) const {
  // A master on the same disk must be able to grow while other servers take chunks.
  return options_.free_bytes_min == 0
             ? 0
             : std::max(options_.free_bytes_min, std::min(space.capacity_bytes / 64, GiB(1)));
}

absl::StatusOr<SpaceInfo> ChunkStore::UnsharedSpace() {
  ASSIGN_OR_RETURN(SpaceInfo space, fs_.Space(options_.folder));
  absl::MutexLock lock(&mu_);
  space.free_bytes -= std::min(space.free_bytes, index_.shared_bytes());
  return space;
}

absl::Status ChunkStore::Reserve(uint64_t more_bytes, Backing backing) {
  const absl::StatusOr<SpaceInfo> found = UnsharedSpace();
  RETURN_IF_ERROR(DiskError(found.status()));
  const SpaceInfo& space = *found;
  if (IsOutOfInodes(space)) return MakeError(v1::REASON_NO_SPACE, kOutOfInodesText);
  absl::MutexLock lock(&mu_);
  const uint64_t taken = index_.bytes_on_disk() + containers_->bytes() + reserved_bytes_;
  const uint64_t disk_bytes = backing == Backing::kNone ? 0 : more_bytes;
  uint64_t left_free = BytesLeftFree(space);
  if (backing == Backing::kReserve) left_free -= left_free / 4;
  if (taken + more_bytes > CapacityBytes(space) || disk_bytes + left_free > space.free_bytes) {
    return MakeError(
        v1::REASON_NO_SPACE,
        absl::StrCat("no space for ", more_bytes, " bytes: ", taken, " of ", CapacityBytes(space),
                     " used, ", space.free_bytes, " free on the file system"));
  }
  reserved_bytes_ += more_bytes;
  return absl::OkStatus();
}

bool ChunkStore::HasDurableFolder(ChunkHandle handle) {
  absl::MutexLock lock(&mu_);
  return durable_folders_.test(handle.value() & 0xff);
}

absl::Status ChunkStore::EnsureFolder(ChunkHandle handle) {
  if (HasDurableFolder(handle)) return absl::OkStatus();
  // Also when it exists: another writer may have made it and not have synced it yet.
  RETURN_IF_ERROR(DiskError(fs_.CreateDir(layout_.ChunkFolder(handle))));
  RETURN_IF_ERROR(DiskError(fs_.SyncDir(layout_.ChunksFolder())));
  absl::MutexLock lock(&mu_);
  durable_folders_.set(handle.value() & 0xff);
  return absl::OkStatus();
}

void ChunkStore::ReleaseWrite(ChunkHandle handle, uint64_t reserved_bytes) {
  absl::MutexLock lock(&mu_);
  reserved_bytes_ -= reserved_bytes;
  writing_.erase(handle);
}

void ChunkStore::Publish(ChunkHandle handle, const ReplicaFacts& facts, uint64_t reserved_bytes,
                         ChunkPlace place) {
  absl::MutexLock lock(&mu_);
  PublishLocked(handle, facts, reserved_bytes, place);
  counters_.written_bytes += facts.length_bytes;
}

void ChunkStore::PublishLocked(ChunkHandle handle, const ReplicaFacts& facts,
                               uint64_t reserved_bytes, ChunkPlace place) {
  reserved_bytes_ -= reserved_bytes;
  writing_.erase(handle);
  CHECK(index_.Insert(handle, facts, place)) << handle;
  ++counters_.writes;
  if (!place.packed()) {
    net_written_bytes_ += static_cast<int64_t>(ChunkFileBytesOnDisk(facts.length_bytes));
  }
  index_.SetTime(handle, verification_clock_s_.load(std::memory_order_relaxed));
  Notify(handle, std::nullopt);
}

absl::Status ChunkStore::ClaimHandle(ChunkHandle handle, uint64_t length_bytes) {
  if (!serving()) {
    return NotServing();
  }
  if (handle.value() == 0 || length_bytes > kChunkBytesMax) {
    return InvalidArgument(absl::StrCat("handle ", handle.ToString(), " with length ", length_bytes,
                                        " is not a valid chunk"));
  }
  absl::MutexLock lock(&mu_);
  if (index_.Find(handle).has_value() || !writing_.insert(handle).second) {
    return MakeError(v1::REASON_CHUNK_EXISTS,
                     absl::StrCat("chunk ", handle.ToString(),
                                  " already exists or is being written on this server"));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<ChunkWriter>> ChunkStore::StartWrite(ChunkHandle handle,
                                                                    uint64_t length_hint_bytes,
                                                                    bool uses_reserve) {
  RETURN_IF_ERROR(ClaimHandle(handle, length_hint_bytes));
  // From here on the writer's destructor cleans up.
  std::unique_ptr<ChunkWriter> writer(new ChunkWriter(*this, handle));
  const bool small = writer->packing_ && length_hint_bytes <= packed_bytes_max();
  if (!small) {
    RETURN_IF_ERROR(writer->CreateFile());
  }
  if (length_hint_bytes > 0) {
    const uint64_t bytes =
        small ? RecordBytes(length_hint_bytes) : ChunkFileBytesOnDisk(length_hint_bytes);
    RETURN_IF_ERROR(Reserve(bytes, uses_reserve ? Backing::kReserve : Backing::kDisk));
    writer->reserved_bytes_ = bytes;
    writer->length_hint_bytes_ = length_hint_bytes;
    // What comes in one message is written at once, which shows as early whether there is room.
    if (!small && length_hint_bytes > kBulkPayloadBytesMax) {
      // Files that get their blocks at write-back lie in that order, which saves a seek each. Setting
      // the size keeps XFS from leaving gaps for their growth.
      const bool delays = length_hint_bytes <= kDelayedAllocationBytesMax &&
                          fs_.Space(options_.folder).value_or(SpaceInfo()).free_bytes >=
                              kFreeBytesForDelayedAllocationMin;
      RETURN_IF_ERROR(
          DiskError(delays ? writer->file_->Truncate(bytes) : writer->file_->Allocate(bytes)));
    }
  }
  return writer;
}

absl::Status ChunkStore::CreateZeroChunk(ChunkHandle handle, uint64_t length_bytes) {
  if (length_bytes == 0 || length_bytes > kChunkBytesMax) {
    return InvalidArgument(absl::StrCat("invalid chunk length: ", length_bytes, " bytes"));
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<ChunkWriter> writer, StartWrite(handle, 0));
  RETURN_IF_ERROR(writer->StopPacking());
  const uint64_t bytes = ChunkFileBytesOnDisk(length_bytes);
  RETURN_IF_ERROR(Reserve(bytes, Backing::kNone));
  writer->reserved_bytes_ = bytes;
  RETURN_IF_ERROR(writer->AppendZeros(length_bytes));
  return writer->Finish(length_bytes, CombineBlocks(writer->blocks_, length_bytes));
}

absl::StatusOr<ReplicaFacts> ChunkStore::Stat(ChunkHandle handle) {
  if (!serving()) {
    return NotServing();
  }
  absl::MutexLock lock(&mu_);
  const std::optional<ReplicaFacts> facts = index_.Find(handle);
  if (!facts.has_value() || deleting_.contains(handle)) {
    return ChunkNotFoundError(handle);
  }
  return *facts;
}

absl::StatusOr<std::shared_ptr<const OpenChunk>> ChunkStore::OpenOwnFile(ChunkHandle handle,
                                                                         const ReplicaFacts& facts,
                                                                         bool from_disk) {
  const uint64_t deletes = deletes_.load();
  absl::ReleasableMutexLock lock(&mu_);
  const std::optional<ChunkHandle> origin = index_.OriginOf(handle);
  lock.Release();
  ASSIGN_OR_RETURN(
      std::unique_ptr<File> file,
      fs_.Open(origin.has_value() ? layout_.LinkFile(handle) : layout_.ChunkFile(handle),
               OpenMode::kRead));
  if (from_disk) {
    file->DropCached();
    // One request. The kernel's own read-ahead takes five, between which other readers move a hard disk's head.
    if (facts.length_bytes <= MiB(4)) file->StartRead(0, kChunkPrefixBytes + facts.length_bytes);
  }
  ASSIGN_OR_RETURN(const uint64_t file_bytes, file->Size());
  std::string prefix(kChunkPrefixBytes, '\0');
  ASSIGN_OR_RETURN(const size_t got, file->ReadAt(0, prefix.size(), prefix.data()));
  prefix.resize(got);
  ASSIGN_OR_RETURN(ChunkHeader header, DecodeChunkPrefix(prefix, file_bytes));
  if (header.handle != origin.value_or(handle) || header.cluster_id != options_.cluster_id ||
      header.length_bytes != facts.length_bytes || header.crc32c != facts.crc32c) {
    return MakeError(
        v1::REASON_CHECKSUM_MISMATCH,
        absl::StrCat("the file of chunk ", handle.ToString(), " holds something else"));
  }
  header.handle = handle;
  return std::make_shared<OpenChunk>(OpenChunk{std::move(header), std::move(file), deletes});
}

std::shared_ptr<const OpenChunk> ChunkStore::FindOpen(ChunkHandle handle) {
  const absl::StatusOr<ReplicaFacts> facts = Stat(handle);
  if (!facts.ok() || facts->state == ReplicaState::kCorrupt) {
    return nullptr;
  }
  absl::MutexLock lock(&mu_);
  if (const ChunkPlace place = index_.PlaceOf(handle);
      place.packed() && !IsLargeRecord(facts->length_bytes)) {
    std::shared_ptr<File> file = containers_->FindOpen(place.container);
    return file == nullptr ? nullptr
                           : MakePacked({handle, *facts, place}, std::move(file), deletes_.load());
  }
  const auto it = open_by_handle_.find(handle);
  if (it == open_by_handle_.end()) {
    return nullptr;
  }
  open_.splice(open_.begin(), open_, it->second);
  return open_.front();
}

absl::StatusOr<std::shared_ptr<const OpenChunk>> ChunkStore::Open(ChunkHandle handle) {
  if (auto open = FindOpen(handle)) {
    return open;
  }
  const uint64_t deletes = deletes_.load();
  ASSIGN_OR_RETURN(const ReplicaFacts facts, Stat(handle));
  if (facts.state == ReplicaState::kCorrupt) {
    return ChunkDamagedError(handle);
  }
  const ChunkPlace place = PlaceOf(handle);
  absl::StatusOr<std::shared_ptr<const OpenChunk>> opened = OpenFile(handle, facts);
  if (!opened.ok()) {
    return ReadError(handle, opened.status(), deletes);
  }
  std::shared_ptr<const OpenChunk> evicted;  // closed outside the lock
  absl::MutexLock lock(&mu_);
  if (deleting_.contains(handle) || !index_.Find(handle).has_value()) {
    return ChunkNotFoundError(handle);
  }
  // A small packed chunk needs no entry. One that was moved meanwhile would keep a removed file open.
  const bool keep = (*opened)->packed
                        ? IsLargeRecord(facts.length_bytes) && index_.PlaceOf(handle) == place
                        : !index_.PlaceOf(handle).packed();
  if (keep && !open_by_handle_.contains(handle)) {
    open_.push_front(*opened);
    open_by_handle_[handle] = open_.begin();
    if (open_.size() > options_.open_files_max) {
      evicted = std::move(open_.back());
      open_by_handle_.erase(evicted->header.handle);
      open_.pop_back();
    }
  }
  return *std::move(opened);
}

absl::StatusOr<size_t> ChunkStore::ReadBlocks(const OpenChunk& chunk, uint64_t first,
                                              uint64_t count, char* out) {
  const ChunkHeader& header = chunk.header;
  CHECK(count > 0 && first + count <= header.blocks.size());
  const uint64_t begin = first * kBlockBytes;
  const uint64_t bytes = std::min(count * kBlockBytes, header.length_bytes - begin);
  absl::Status status = ReadAndVerify(chunk, first, bytes, out);
  if (!status.ok() && (chunk.packed || deletes_.load() != chunk.deletes)) {
    const absl::Status again = ReadFromSuccessor(chunk, first, bytes, out);
    // A deleted record may have become a hole.
    if (chunk.packed && ReasonOf(again) == v1::REASON_CHUNK_NOT_FOUND) return again;
    if (again.ok()) status = absl::OkStatus();
  }
  if (!status.ok()) {
    MarkCorrupt(header.handle, status);
    return ChunkDamagedError(header.handle);
  }
  return bytes;
}

absl::Status ChunkStore::ReadAndVerify(const OpenChunk& chunk, uint64_t first, uint64_t bytes,
                                       char* out) {
  const absl::StatusOr<size_t> got =
      chunk.file->ReadAt(chunk.data_offset_bytes + first * kBlockBytes, bytes, out);
  RETURN_IF_ERROR(got.status());
  if (*got != bytes) {
    return ChunkDamagedError(chunk.header.handle);
  }
  return VerifyBlocks(chunk.header, first, absl::string_view(out, bytes));
}

absl::Status ChunkStore::ReadFromSuccessor(const OpenChunk& chunk, uint64_t first, uint64_t bytes,
                                           char* out) {
  const ChunkHandle handle = chunk.header.handle;
  ASSIGN_OR_RETURN(const ReplicaFacts facts, Stat(handle));
  ASSIGN_OR_RETURN(const std::shared_ptr<const OpenChunk> successor, OpenFile(handle, facts));
  if (successor->header.length_bytes != chunk.header.length_bytes ||
      successor->header.blocks != chunk.header.blocks) {
    return ChunkDamagedError(handle);
  }
  RETURN_IF_ERROR(ReadAndVerify(*successor, first, bytes, out));
  std::shared_ptr<const OpenChunk> dropped;  // closed outside the lock
  absl::MutexLock lock(&mu_);
  // An Open that lasted longer than the delete may have put the old one there.
  dropped = TakeOpenLocked(handle);
  return absl::OkStatus();
}

absl::StatusOr<ReplicaFacts> ChunkStore::Verify(ChunkHandle handle, bool keeps_cached) {
  ASSIGN_OR_RETURN(const std::unique_ptr<ChunkVerification> verification,
                   ChunkVerification::Start(*this, handle));
  if (keeps_cached) verification->KeepCached();
  bool done = false;
  while (!done) {
    ASSIGN_OR_RETURN(done, verification->Step(kVerifyBytes));
  }
  return verification->facts();
}

std::shared_ptr<const OpenChunk> ChunkStore::TakeOpenLocked(ChunkHandle handle) {
  std::shared_ptr<const OpenChunk> taken;
  const auto it = open_by_handle_.find(handle);
  if (it != open_by_handle_.end()) {
    taken = std::move(*it->second);
    open_.erase(it->second);
    open_by_handle_.erase(it);
  }
  return taken;
}

absl::StatusOr<ChunkIndex::Chunk> ChunkStore::BeginRemoval(const Deletion& deletion) {
  const ChunkHandle handle = deletion.handle;
  const uint32_t length_bytes = deletion.length_bytes;
  ASSIGN_OR_RETURN(const ReplicaFacts facts, Stat(handle));
  const bool corrupt = facts.state == ReplicaState::kCorrupt;
  if (length_bytes != 0 && length_bytes != facts.length_bytes && !corrupt) {
    return absl::FailedPreconditionError(absl::StrCat(
        "chunk ", handle.ToString(), " has ", facts.length_bytes, " bytes, not ", length_bytes));
  }
  std::shared_ptr<const OpenChunk> dropped;  // closed outside the lock
  absl::MutexLock lock(&mu_);
  // During a move the disk has two copies, and one would outlive the delete.
  const auto settled = [&]()
                           ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return !moving_.contains(handle); };
  mu_.Await(absl::Condition(&settled));
  if (!index_.Find(handle).has_value() || !deleting_.insert(handle).second) {
    return ChunkNotFoundError(handle);
  }
  dropped = TakeOpenLocked(handle);
  return ChunkIndex::Chunk{handle, *index_.Find(handle), index_.PlaceOf(handle)};
}

StoreUsage ChunkStore::UsageLocked(const std::optional<SpaceInfo>& space) const {
  StoreUsage usage;
  usage.capacity_bytes = space.has_value() ? CapacityBytes(*space) : options_.capacity_bytes;
  usage.used_bytes = usage.chunk_bytes = index_.bytes_on_disk() + containers_->bytes();
  if (space.has_value() && options_.capacity_bytes == 0) {
    // The file system is ours to fill, and whatever else is on it is not free.
    usage.used_bytes = std::max(usage.used_bytes, space->capacity_bytes - space->free_bytes);
  }
  if (space.has_value()) {
    const uint64_t ours = usage.chunk_bytes + space->free_bytes;
    usage.chunk_bytes_max =
        std::min(usage.capacity_bytes, ours - std::min(ours, BytesLeftFree(*space)));
    if (IsOutOfInodes(*space))
      usage.chunk_bytes_max = std::min(usage.chunk_bytes_max, usage.chunk_bytes);
  }
  usage.incoming_bytes = reserved_bytes_;
  usage.chunk_count = index_.size();
  usage.corrupt_count = index_.corrupt_count();
  usage.space = space;
  usage.net_written_bytes = net_written_bytes_ + containers_->net_written_bytes();
  return usage;
}

StoreUsage ChunkStore::Usage() {
  const absl::StatusOr<SpaceInfo> space = UnsharedSpace();
  absl::MutexLock lock(&mu_);
  return UsageLocked(space.ok() ? std::optional(*space) : std::nullopt);
}

StoreUsage ChunkStore::UsageSince(const StoreUsage& seen) {
  absl::MutexLock lock(&mu_);
  std::optional<SpaceInfo> space = seen.space;
  if (space.has_value()) {
    const int64_t written =
        net_written_bytes_ + containers_->net_written_bytes() - seen.net_written_bytes;
    const auto bytes = static_cast<uint64_t>(std::abs(written));
    space->free_bytes = written > 0 ? space->free_bytes - std::min(space->free_bytes, bytes)
                                    : std::min(space->capacity_bytes, space->free_bytes + bytes);
  }
  return UsageLocked(space);
}

}  // namespace ballast::chunkserver
