// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/container_set.h"

#include <algorithm>
#include <deque>
#include <iterator>

#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"

namespace ballast::chunkserver {
namespace {

// So many containers are open at once for their marks.
constexpr size_t kMarkedTogetherMax = 64;

}  // namespace

ContainerSet::ContainerSet(FileSystem& fs, const ChunkStoreOptions& options, ChangeMarkers& markers)
    : fs_(fs), options_(options), markers_(markers), rng_(options.packing.seed) {
  CHECK_LE(options.packing.chunk_bytes_max, kLargeChunkBytesMax);
  CHECK(options.packing.container_bytes > kContainerPrefixBytes &&
        options.packing.container_bytes <= kContainerBytesMax);
}

absl::Status ContainerSet::Announce(uint64_t id) {
  RETURN_IF_ERROR(markers_.Mark({.container = true, .id = id}));
  return markers_.Sync();
}

void ContainerSet::NoteChangeLocked(uint32_t number) {
  if (options_.keeps_index) changed_.insert(number);
}

uint32_t ContainerSet::AddLocked(Container container) {
  CHECK_LT(containers_.size(), ChunkPlace::kContainerMax);
  do {
    last_number_ = last_number_ % ChunkPlace::kContainerMax + 1;
  } while (containers_.contains(last_number_));
  container.usage.number = last_number_;
  bytes_ += container.usage.disk_bytes();
  containers_.emplace(last_number_, container);
  NoteChangeLocked(last_number_);
  return last_number_;
}

void ContainerSet::Describe(const ContainerContents& contents, Container& container) {
  container.usage.file_bytes = contents.file_bytes;
  container.usage.hole_bytes = contents.hole_bytes;
  if (container.usage.holes == Holes::kCurrent) container.usage.holes = Holes::kUnknown;
  container.usage.indexed = contents.indexed && contents.header == ContainerHeader::kIntact;
  if (!contents.records.empty()) {
    container.usage.large = IsLargeRecord(contents.records.front().record.length_bytes);
  }
  container.incomplete = contents.incomplete && !contents.indexed;
  container.unidentified = contents.unidentified_bytes > 0;
}

uint32_t ContainerSet::Add(uint64_t id, const ContainerContents& contents) {
  Container container{.id = id, .usage = {}};
  Describe(contents, container);
  for (const ScannedRecord& found : contents.records) {
    container.usage.live_bytes += LiveBytes(found.record.length_bytes);
  }
  absl::MutexLock lock(&mu_);
  return AddLocked(container);
}

void ContainerSet::Restore(const std::map<uint32_t, IndexedContainer>& containers,
                           uint32_t last_number) {
  absl::MutexLock lock(&mu_);
  CHECK(containers_.empty());
  for (const auto& [number, indexed] : containers) {
    containers_[number] = {.id = indexed.id,
                           .usage = {.number = number,
                                     .file_bytes = indexed.file_bytes,
                                     .indexed = indexed.sealed,
                                     .large = indexed.large,
                                     .holes = Holes::kUnknown,
                                     .hole_bytes = indexed.hole_bytes},
                           .confirmed = false};
    bytes_ += indexed.file_bytes - indexed.hole_bytes;
  }
  last_number_ = last_number;
  changed_.clear();
}

void ContainerSet::Retain(uint32_t number, uint32_t length_bytes) {
  absl::MutexLock lock(&mu_);
  containers_.at(number).usage.live_bytes += LiveBytes(length_bytes);
}

void ContainerSet::Confirm(uint32_t number, const ContainerContents& contents) {
  absl::MutexLock lock(&mu_);
  const auto it = containers_.find(number);
  if (it == containers_.end()) return;
  Container& container = it->second;
  bytes_ += contents.file_bytes - contents.hole_bytes - container.usage.disk_bytes();
  Describe(contents, container);
  container.confirmed = !contents.partial;
  NoteChangeLocked(number);
}

void ContainerSet::Unconfirm(uint32_t number) {
  absl::MutexLock lock(&mu_);
  if (const auto it = containers_.find(number); it != containers_.end()) {
    it->second.confirmed = false;
  }
}

bool ContainerSet::IsUnconfirmed(uint32_t number) {
  absl::MutexLock lock(&mu_);
  const auto it = containers_.find(number);
  return it != containers_.end() && !it->second.confirmed;
}

uint32_t ContainerSet::NextUnconfirmed(uint32_t after) {
  absl::MutexLock lock(&mu_);
  for (auto it = containers_.upper_bound(after); it != containers_.end(); ++it) {
    if (!it->second.confirmed) return it->first;
  }
  return 0;
}

std::vector<IndexEntry> ContainerSet::TakeEntries(bool all) {
  std::vector<IndexEntry> entries;
  absl::MutexLock lock(&mu_);
  const auto add = [&](uint32_t number, const Container& container) {
    const ContainerUsage& usage = container.usage;
    const uint64_t bytes = std::min<uint64_t>(usage.file_bytes, UINT32_MAX);
    entries.emplace_back(IndexedContainer{
        number, container.id, static_cast<uint32_t>(bytes), usage.active, usage.indexed,
        usage.large, static_cast<uint32_t>(std::min(usage.hole_bytes, bytes))});
  };
  const std::set<uint32_t> changed = std::exchange(changed_, {});
  if (all) {
    for (const auto& [number, container] : containers_) add(number, container);
    return entries;
  }
  for (const uint32_t number : changed) {
    if (const auto it = containers_.find(number); it != containers_.end()) {
      add(number, it->second);
    } else {
      entries.emplace_back(RemovedContainer{number});
    }
  }
  return entries;
}

absl::StatusOr<std::unique_ptr<File>> ContainerSet::WriteMarks(Marks& marks) {
  ASSIGN_OR_RETURN(const uint64_t id, IdOf(marks.number));
  ASSIGN_OR_RETURN(std::unique_ptr<File> file,
                   fs_.Open(ContainerPath(options_.folder, id), OpenMode::kReadWrite));
  // First, or after a crash the index could list a record that no scan would find.
  RETURN_IF_ERROR(Announce(id));
  marks.changed = true;
  for (const ContainerRecord& record : marks.records) {
    RETURN_IF_ERROR(file->WriteAt(MarkOffset(record), EncodeMark(KeyOf(id), record)));
  }
  return file;
}

// The device gets all marks at once, and may order its seeks. Marks change no extents, so the first sync
// leaves the others nothing to flush.
void ContainerSet::MarkAllDeleted(absl::Span<Marks> all) {
  for (size_t first = 0; first < all.size(); first += kMarkedTogetherMax) {
    std::vector<std::pair<Marks*, std::unique_ptr<File>>> written;
    for (Marks& marks : all.subspan(first, kMarkedTogetherMax)) {
      absl::StatusOr<std::unique_ptr<File>> file = WriteMarks(marks);
      marks.outcome = file.status();
      if (file.ok()) written.emplace_back(&marks, *std::move(file));
    }
    for (const auto& [marks, file] : written) file->StartWriteback(0, kContainerPrefixBytes);
    for (const auto& [marks, file] : written) marks->outcome = file->AwaitWriteback().status();
    for (const auto& [marks, file] : written) {
      if (marks->outcome.ok()) marks->outcome = file->Sync();
      if (!marks->outcome.ok()) Deactivate(marks->number);
    }
  }
}

void ContainerSet::Release(uint32_t number, uint32_t length_bytes) {
  absl::MutexLock lock(&mu_);
  const auto it = containers_.find(number);
  if (it == containers_.end()) return;
  CHECK_GE(it->second.usage.live_bytes, LiveBytes(length_bytes));
  it->second.usage.live_bytes -= LiveBytes(length_bytes);
  if (length_bytes >= kPunchedBytesMin) it->second.usage.holes = Holes::kOutdated;
}

absl::StatusOr<PunchedHoles> ContainerSet::Punch(
    uint32_t number, absl::FunctionRef<bool(const ContainerRecord&)> is_used) {
  Deactivate(number, Seal::kYes);
  ASSIGN_OR_RETURN(const uint64_t id, IdOf(number));
  const auto update = [&](absl::FunctionRef<void(ContainerUsage&)> change) {
    absl::MutexLock lock(&mu_);
    const auto it = containers_.find(number);
    if (it == containers_.end()) return;
    change(it->second.usage);
    NoteChangeLocked(number);
  };
  // First, so that a concurrent delete is not forgotten.
  update([](ContainerUsage& usage) { usage.holes = Holes::kCurrent; });
  ASSIGN_OR_RETURN(const PunchedHoles punched,
                   PunchHoles(fs_, options_.folder, KeyOf(id), is_used));
  update([&](ContainerUsage& usage) {
    const uint64_t before =
        std::exchange(usage.hole_bytes, std::min(punched.hole_bytes, usage.file_bytes));
    bytes_ += before - usage.hole_bytes;
    net_written_bytes_ += static_cast<int64_t>(before - usage.hole_bytes);
  });
  return punched;
}

std::shared_ptr<File> ContainerSet::FindOpen(uint32_t number) {
  absl::MutexLock lock(&mu_);
  const auto it = containers_.find(number);
  if (it == containers_.end() || !it->second.open.has_value()) return nullptr;
  open_.splice(open_.begin(), open_, *it->second.open);
  return open_.front().second;
}

absl::StatusOr<std::shared_ptr<File>> ContainerSet::Open(uint32_t number) {
  if (std::shared_ptr<File> file = FindOpen(number)) return file;
  ASSIGN_OR_RETURN(const uint64_t id, IdOf(number));
  ASSIGN_OR_RETURN(std::shared_ptr<File> file,
                   fs_.Open(ContainerPath(options_.folder, id), OpenMode::kRead));
  OpenFiles evicted;  // closed outside the lock
  absl::MutexLock lock(&mu_);
  const auto it = containers_.find(number);
  if (it != containers_.end() && !it->second.open.has_value()) {
    it->second.open = open_.emplace(open_.begin(), number, file);
    if (open_.size() > options_.open_files_max) {
      containers_.at(open_.back().first).open.reset();
      evicted.splice(evicted.end(), open_, std::prev(open_.end()));
    }
  }
  return file;
}

void ContainerSet::CloseFiles() {
  OpenFiles closed;  // outside the lock
  absl::MutexLock lock(&mu_);
  closed.swap(open_);
  for (const auto& [number, file] : closed) containers_.at(number).open.reset();
}

std::optional<ContainerSet::Container> ContainerSet::FindRemovable(uint32_t number,
                                                                   uint64_t live_bytes) {
  absl::MutexLock lock(&mu_);
  const auto it = containers_.find(number);
  if (it == containers_.end()) return std::nullopt;
  const Container& container = it->second;
  if (container.usage.live_bytes != live_bytes || container.missing || container.incomplete ||
      !container.confirmed) {
    return std::nullopt;
  }
  return container;
}

bool ContainerSet::UnlinkIfLast(uint32_t number, absl::Span<const ContainerRecord> records) {
  uint64_t live_bytes = 0;
  for (const ContainerRecord& record : records) live_bytes += LiveBytes(record.length_bytes);
  const std::optional<Container> before = FindRemovable(number, live_bytes);
  if (!before.has_value()) return false;
  // The next write would wait for a new container, and little space would be freed.
  if (before->usage.active && before->usage.file_bytes < options_.packing.container_bytes / 8)
    return false;
  Deactivate(number);
  // Again, because a record may have been appended in between.
  const std::optional<Container> container = FindRemovable(number, live_bytes);
  if (!container.has_value() || container->unidentified || !Announce(container->id).ok() ||
      !fs_.Remove(ContainerPath(options_.folder, container->id)).ok()) {
    return false;
  }
  Forget(number);
  net_written_bytes_ -= static_cast<int64_t>(container->usage.disk_bytes());
  return true;
}

absl::StatusOr<bool> ContainerSet::RemoveIfEmpty(uint32_t number) {
  const std::optional<Container> empty = FindRemovable(number, 0);
  if (!empty.has_value() || empty->usage.active) return false;
  const Container& container = *empty;
  RETURN_IF_ERROR(Announce(container.id));
  const std::string path = ContainerPath(options_.folder, container.id);
  const absl::Status removed =
      container.unidentified
          ? fs_.Rename(path, JoinPath(StoreLayout(options_.folder).QuarantineFolder(),
                                      "container." + ContainerName(container.id)))
          : fs_.Remove(path);
  if (!removed.ok()) {
    ASSIGN_OR_RETURN(const bool exists, fs_.Exists(path));
    if (exists) return removed;
  }
  Forget(number);
  net_written_bytes_ -= static_cast<int64_t>(container.usage.disk_bytes());
  if (removed.ok()) RETURN_IF_ERROR(fs_.SyncDir(ContainersFolder(options_.folder)));
  return true;
}

void ContainerSet::SetMissing(uint32_t number) {
  absl::MutexLock lock(&mu_);
  if (const auto it = containers_.find(number); it != containers_.end()) it->second.missing = true;
}

void ContainerSet::Forget(uint32_t number) {
  Deactivate(number);
  OpenFiles closed;  // outside the lock
  absl::MutexLock lock(&mu_);
  const auto it = containers_.find(number);
  if (it == containers_.end()) return;
  if (it->second.open.has_value()) closed.splice(closed.end(), open_, *it->second.open);
  bytes_ -= it->second.usage.disk_bytes();
  containers_.erase(it);
  NoteChangeLocked(number);
}

void ContainerSet::Reset() {
  for (const auto& [id, known] : ById()) Forget(known.number);
}

std::map<uint64_t, ContainerSet::Known> ContainerSet::ById() {
  std::map<uint64_t, Known> known;
  absl::MutexLock lock(&mu_);
  for (const auto& [number, container] : containers_) {
    known[container.id] = {number, container.missing};
  }
  return known;
}

absl::StatusOr<uint64_t> ContainerSet::IdOf(uint32_t number) {
  absl::MutexLock lock(&mu_);
  const auto it = containers_.find(number);
  if (it == containers_.end()) return absl::NotFoundError("the container has been removed");
  return it->second.id;
}

std::vector<ContainerUsage> ContainerSet::Usage() {
  std::vector<ContainerUsage> usage;
  absl::MutexLock lock(&mu_);
  for (const auto& [number, container] : containers_) {
    if (!container.missing && !(container.incomplete && container.usage.live_bytes == 0)) {
      usage.push_back(container.usage);
    }
  }
  return usage;
}

// How a ContainerSet appends records.

namespace {

// Zeros are written ahead after so many syncs in a row that were slow, and of one short record each.
// Most later syncs then do not change the file's length, which makes them faster.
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

absl::Status ContainerSet::RaiseFormat(DirectoryFormat format) {
  absl::MutexLock raising(&format_mu_);
  return RaiseDirectoryFormat(fs_, options_.folder, format);
}

absl::Status ContainerSet::CreateActive(Lane& lane) {
  const std::string folder = ContainersFolder(options_.folder);
  RETURN_IF_ERROR(
      RaiseFormat(lane.large ? DirectoryFormat::kLargeRecords : DirectoryFormat::kContainers));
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
    RETURN_IF_ERROR(markers_.Mark({.container = true, .id = id}));
    ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs_.Open(staged, OpenMode::kCreate));
    // The marks are written as zeros, so that a delete needs no free space.
    RETURN_IF_ERROR(file->WriteAt(0, EncodeContainerPrefix(KeyOf(id), lane.large)));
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

void ContainerSet::Deactivate(uint32_t number, Seal seal) {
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
  if (seal == Seal::kYes) {
    SealActive(*lane);
  } else {
    CloseActive(*lane, /*indexed=*/false);
  }
  absl::MutexLock lock(&mu_);
  EndAppendingLocked(*lane);
}

}  // namespace ballast::chunkserver
