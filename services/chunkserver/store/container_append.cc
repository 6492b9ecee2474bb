// SPDX-License-Identifier: Apache-2.0
// How a ContainerSet appends records.
#include <algorithm>
#include <deque>

#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/held_files.h"
#include "services/chunkserver/store/container_set.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::chunkserver {
namespace {

// Zeros are written ahead after so many syncs in a row that were slow, and of one short record each.
constexpr uint32_t kLoneSyncsMin = 2;
constexpr absl::Duration kSlowSync = absl::Milliseconds(3);
constexpr uint64_t kLoneRecordBytesMax = KiB(512);
constexpr uint64_t kZeroedRecords = 8;
constexpr uint64_t kZeroedBytesMin = KiB(256);
constexpr uint64_t kZeroedBytesMax = MiB(16);
constexpr uint32_t kIdleIntervalsMin = 4;  // before preallocated space is freed
constexpr uint64_t kFreeBytesForZerosMin = GiB(2);

uint64_t EndOf(const ContainerRecord& record) {
  return record.offset_bytes + RecordBytes(record.length_bytes);
}

}  // namespace

void ContainerSet::Append(absl::Span<NewRecord> records) {
  for (Lane& lane : lanes_) {
    std::vector<NewRecord*> own;
    for (NewRecord& record : records) {
      if (IsLargeRecord(record.data.size()) == lane.large && record.moved == lane.moved) {
        own.push_back(&record);
      }
    }
    if (!own.empty()) AppendTo(lane, own);
  }
}

void ContainerSet::AppendTo(Lane& lane, absl::Span<NewRecord* const> records) {
  Waiter self;
  self.records = records;
  std::vector<Waiter*> group;
  {
    absl::MutexLock lock(&mu_);
    lane.waiters.push_back(&self);
    while (lane.appending && !self.done) self.wake.Wait(&mu_);
    if (self.done) return;
    lane.appending = true;
    group.swap(lane.waiters);
  }
  std::vector<NewRecord*> all;
  for (Waiter* const waiter : group) {
    all.insert(all.end(), waiter->records.begin(), waiter->records.end());
  }
  WriteGroup(lane, all);
  absl::MutexLock lock(&mu_);
  if (!lane.waiters.empty()) lane.slow_lone_syncs = 0;
  EndAppendingLocked(lane);
  for (Waiter* const waiter : group) {
    waiter->done = true;
    waiter->wake.Signal();
  }
}

void ContainerSet::EndAppendingLocked(Lane& lane) {
  lane.appending = false;
  if (!lane.waiters.empty()) lane.waiters.front()->wake.Signal();
}

void ContainerSet::WriteGroup(Lane& lane, absl::Span<NewRecord* const> records) {
  absl::Status status;
  while (!records.empty()) {
    if (!lane.active.has_value()) status = CreateActive(lane);
    if (!status.ok()) break;
    size_t count = 0;
    for (uint64_t end = lane.active->end_bytes; count < records.size(); ++count) {
      const uint64_t length = records[count]->data.size();
      end = NextRecordOffset(end, length) + RecordBytes(length);
      const bool is_first = count == 0 && lane.active->records.empty();
      if (end > lane.active->bytes_max && !is_first) break;
    }
    if (count == 0) {
      SealActive(lane);
      continue;
    }
    status = WriteToActive(lane, records.first(count));
    if (!status.ok()) break;
    records.remove_prefix(count);
  }
  for (NewRecord* const record : records) record->place = status;
}

absl::Status ContainerSet::WriteToActive(Lane& lane, absl::Span<NewRecord* const> records) {
  const uint32_t number = lane.active->number;
  std::vector<ContainerRecord> written;
  uint64_t end = lane.active->end_bytes;
  for (const NewRecord* const record : records) {
    const auto length = static_cast<uint32_t>(record->data.size());
    const auto offset = static_cast<uint32_t>(NextRecordOffset(end, length));
    end = EndOf(
        written.emplace_back(ContainerRecord{record->handle, offset, length, record->crc32c}));
    Retain(number, length);  // in advance, or compaction would take the write in flight for garbage
  }
  absl::Status durable = WriteRecords(lane, records, written);
  if (durable.ok()) durable = SyncActive(lane, written);
  if (!durable.ok()) {
    for (const ContainerRecord& record : written) Release(number, record.length_bytes);
    return durable;
  }
  for (size_t i = 0; i < records.size(); ++i) {
    records[i]->place = ChunkPlace{number, written[i].offset_bytes};
  }
  Active& active = *lane.active;
  active.records.insert(active.records.end(), written.begin(), written.end());
  // The commit record only tells later damage from a torn write, so it needs no sync of its own.
  Extend(lane, {EncodeCommitRecord(KeyOf(active.id), active.end_bytes)}).IgnoreError();
  return absl::OkStatus();
}

// Small records are gathered into one write. The data of large ones is not copied.
absl::Status ContainerSet::WriteRecords(Lane& lane, absl::Span<NewRecord* const> records,
                                        absl::Span<const ContainerRecord> places) {
  const ContainerKey key = KeyOf(lane.active->id);
  uint64_t end = lane.active->end_bytes;
  if (!lane.large) {
    std::string bytes;
    bytes.reserve(EndOf(places.back()) - end);
    for (size_t i = 0; i < records.size(); ++i)
      AppendRecord(key, places[i], records[i]->data, bytes);
    return Extend(lane, {bytes});
  }
  std::deque<std::string> framing;
  std::vector<absl::string_view> pieces;
  for (size_t i = 0; i < records.size(); ++i) {
    std::string& head = framing.emplace_back(places[i].offset_bytes - end, '\0');
    head += EncodeRecordHead(key, places[i], records[i]->blocks);
    pieces.insert(pieces.end(), {head, records[i]->data});
    end += head.size() + records[i]->data.size();
  }
  if (end < EndOf(places.back())) {
    pieces.emplace_back(framing.emplace_back(EndOf(places.back()) - end, '\0'));
  }
  return Extend(lane, pieces);
}

absl::Status ContainerSet::SyncActive(Lane& lane, absl::Span<const ContainerRecord> written) {
  Active& active = *lane.active;
  Clock* const clock = options_.packing.clock;
  const bool lone = clock != nullptr && !lane.moved && written.size() == 1 &&
                    written[0].length_bytes <= kLoneRecordBytesMax;
  if (lone && lane.slow_lone_syncs >= kLoneSyncsMin &&
      active.end_bytes + kRecordHeaderBytes > active.zeroed_bytes) {
    ZeroAhead(active, std::max(kZeroedRecords * written[0].length_bytes, kZeroedBytesMin));
  }
  const SteadyTime begin = lone ? clock->SteadyNow() : SteadyTime();
  absl::Status durable = active.file->Sync();
  const bool slow = lone && clock->SteadyNow() - begin >= kSlowSync;
  lane.slow_lone_syncs = slow ? std::min(lane.slow_lone_syncs + 1, kLoneSyncsMin) : 0;
  // An open file accepts writes even after its name has been removed.
  if (durable.ok()) durable = fs_.FileSize(ContainerPath(options_.folder, active.id)).status();
  if (!durable.ok()) CloseActive(lane, /*indexed=*/false);
  return durable;
}

// A sync that lengthens the file also writes the file system's journal: a second seek and a second
// flush. Records that overwrite zeros leave that to one in many, but write each byte twice.
bool ContainerSet::ZeroAhead(Active& active, uint64_t wanted_bytes) {
  const uint64_t begin = std::max<uint64_t>(active.end_bytes, active.zeroed_bytes);
  const uint64_t end = std::min(active.end_bytes + wanted_bytes, active.bytes_max);
  if (end <= begin ||
      fs_.Space(options_.folder).value_or(SpaceInfo()).free_bytes < kFreeBytesForZerosMin) {
    return false;
  }
  const std::string zeros(kZeroedBytesMin, '\0');
  for (uint64_t at = begin; at < end; at += zeros.size()) {
    // The sync tells of a bad disk.
    active.file->WriteAt(at, absl::string_view(zeros).substr(0, end - at)).IgnoreError();
  }
  active.zeroed_bytes = end;
  return true;
}

// A write waits for its slowest replica, so zeros cost least if all disks write them at the same time.
bool ContainerSet::AdjustPreallocation() {
  bool lone_writes = false;
  for (Lane& lane : lanes_) {
    {
      absl::MutexLock lock(&mu_);
      const auto decided = [&lane] { return !lane.appending || !lane.waiters.empty(); };
      mu_.Await(absl::Condition(&decided));
      if (!lane.waiters.empty()) continue;  // concurrent writes share their journal commits
      lane.appending = true;
    }
    if (lane.active.has_value()) lone_writes |= AdjustActive(lane);
    absl::MutexLock lock(&mu_);
    EndAppendingLocked(lane);
  }
  return lone_writes;
}

bool ContainerSet::AdjustActive(Lane& lane) {
  Active& active = *lane.active;
  const uint64_t appended = active.end_bytes - active.adjusted_end_bytes;
  active.adjusted_end_bytes = active.end_bytes;
  if (appended == 0) {
    // A backup may be copying the file.
    if (!files_are_held && ++active.idle_intervals == kIdleIntervalsMin) {
      lane.slow_lone_syncs = 0;
      ReleasePreallocation(active);
    }
    return false;
  }
  active.idle_intervals = 0;
  if (lane.slow_lone_syncs < kLoneSyncsMin) return false;
  if (ZeroAhead(active, std::min(appended + appended / 2, kZeroedBytesMax)) &&
      !active.file->Sync().ok()) {
    CloseActive(lane, /*indexed=*/false);
  }
  return true;
}

// Also without zeros: XFS allocates beyond the end of a growing file, up to as much as the file has.
void ContainerSet::ReleasePreallocation(Active& active) {
  if (active.file->Size().value_or(0) >= active.end_bytes &&
      active.file->Truncate(active.end_bytes).ok()) {
    active.zeroed_bytes = 0;
  }
}

// After a failure the container either has its former length, or is no longer active.
absl::Status ContainerSet::Extend(Lane& lane, absl::Span<const absl::string_view> pieces) {
  Active& active = *lane.active;
  uint64_t bytes = 0;
  for (const absl::string_view piece : pieces) {
    const absl::Status written = active.file->WriteAt(active.end_bytes + bytes, piece);
    if (!written.ok()) {
      active.zeroed_bytes = 0;
      if (!absl::IsResourceExhausted(written) || !active.file->Truncate(active.end_bytes).ok()) {
        CloseActive(lane, /*indexed=*/false);
      }
      return written;
    }
    bytes += piece.size();
  }
  active.end_bytes += static_cast<uint32_t>(bytes);
  bytes_ += bytes;
  net_written_bytes_ += static_cast<int64_t>(bytes);
  absl::MutexLock lock(&mu_);
  containers_.at(active.number).usage.file_bytes += bytes;
  NoteChangeLocked(active.number);
  return absl::OkStatus();
}

absl::Status ContainerSet::CreateActive(Lane& lane) {
  const std::string folder = ContainersFolder(options_.folder);
  {
    absl::MutexLock raising(&format_mu_);
    RETURN_IF_ERROR(lane.large ? RaiseFormatForLargeRecords(fs_, options_.folder)
                               : RaiseFormatForContainers(fs_, options_.folder));
  }
  RETURN_IF_ERROR(fs_.CreateDir(folder));
  RETURN_IF_ERROR(fs_.SyncDir(options_.folder));
  ASSIGN_OR_RETURN(const SpaceInfo space, fs_.Space(options_.folder));
  const uint64_t bytes_max = PlanContainerBytes(
      options_.capacity_bytes == 0 ? space.capacity_bytes : options_.capacity_bytes,
      options_.packing.container_bytes, lane.large);
  uint64_t id = 0;
  for (bool taken = true; taken;) {
    {
      absl::MutexLock lock(&mu_);
      id = rng_.Next();
    }
    ASSIGN_OR_RETURN(taken, fs_.Exists(ContainerPath(options_.folder, id)));
  }
  const std::string path = ContainerPath(options_.folder, id);
  const std::string staged =
      JoinPath(StoreLayout(options_.folder).StagingFolder(), "container." + ContainerName(id));
  // Registered before it has its name, so that an audit does not take it for a newly found file.
  uint32_t number = 0;
  {
    absl::MutexLock lock(&mu_);
    number = AddLocked(
        {.id = id,
         .usage = {.file_bytes = kContainerPrefixBytes, .active = true, .large = lane.large},
         .lane = &lane});
  }
  net_written_bytes_ += static_cast<int64_t>(kContainerPrefixBytes);
  lane.active = Active{number, id, nullptr, kContainerPrefixBytes, {}, bytes_max};
  const auto create = [&]() -> absl::Status {
    if (markers_ != nullptr) RETURN_IF_ERROR(markers_->Mark({.container = true, .id = id}));
    ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs_.Open(staged, OpenMode::kCreate));
    // The marks are written as zeros, so that a delete needs no free space.
    RETURN_IF_ERROR(file->WriteAt(
        0, lane.large ? EncodeLargeContainerPrefix(KeyOf(id)) : EncodeContainerPrefix(KeyOf(id))));
    RETURN_IF_ERROR(file->Sync());
    RETURN_IF_ERROR(fs_.RenameExclusive(staged, path));
    RETURN_IF_ERROR(fs_.SyncDir(folder));
    RETURN_IF_ERROR(Announce(id));
    ASSIGN_OR_RETURN(lane.active->file, fs_.Open(path, OpenMode::kReadWrite));
    return absl::OkStatus();
  };
  const absl::Status created = create();
  if (!created.ok()) {
    fs_.Remove(staged).IgnoreError();
    CloseActive(lane, /*indexed=*/false);
    RemoveIfEmpty(number).IgnoreError();
  }
  return created;
}

// A container whose index cannot be written stays readable.
void ContainerSet::SealActive(Lane& lane) {
  Active& active = *lane.active;
  absl::Status sealed;
  if (active.zeroed_bytes > active.end_bytes) sealed = active.file->Truncate(active.end_bytes);
  if (sealed.ok()) sealed = Extend(lane, {EncodeContainerIndex(KeyOf(active.id), active.records)});
  if (sealed.ok()) ReleasePreallocation(active);
  if (sealed.ok()) sealed = active.file->Sync();
  if (!sealed.ok()) LogWarning("containers.not_sealed", {{"error", sealed.ToString()}});
  if (lane.active.has_value()) CloseActive(lane, sealed.ok());
}

void ContainerSet::CloseActive(Lane& lane, bool indexed) {
  const uint32_t number = lane.active->number;
  lane.active.reset();
  absl::MutexLock lock(&mu_);
  ContainerUsage& usage = containers_.at(number).usage;
  usage.active = false;
  usage.indexed = indexed;
  NoteChangeLocked(number);
}

void ContainerSet::Deactivate(uint32_t number) {
  Lane* lane = nullptr;
  {
    absl::MutexLock lock(&mu_);
    const auto is_active = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      const auto it = containers_.find(number);
      return it != containers_.end() && it->second.usage.active;
    };
    if (!is_active()) return;
    lane = containers_.at(number).lane;
    const auto ready = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return !lane->appending || !is_active();
    };
    mu_.Await(absl::Condition(&ready));
    if (!is_active()) return;
    lane->appending = true;
  }
  CloseActive(*lane, /*indexed=*/false);
  absl::MutexLock lock(&mu_);
  EndAppendingLocked(*lane);
}

}  // namespace ballast::chunkserver
