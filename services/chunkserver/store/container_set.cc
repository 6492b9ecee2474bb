// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/container_set.h"

#include <algorithm>
#include <iterator>

#include "common/base/check.h"
#include "common/base/status_macros.h"

namespace ballast::chunkserver {
namespace {

// So many containers are open at once for their marks.
constexpr size_t kMarkedTogetherMax = 64;

}  // namespace

ContainerSet::ContainerSet(FileSystem& fs, const ChunkStoreOptions& options, ChangeMarkers* markers)
    : fs_(fs), options_(options), markers_(markers), rng_(options.packing.seed) {
  CHECK_LE(options.packing.chunk_bytes_max, kLargeChunkBytesMax);
  CHECK(options.packing.container_bytes > kContainerPrefixBytes &&
        options.packing.container_bytes <= kContainerBytesMax);
}

absl::Status ContainerSet::Announce(uint64_t id) {
  if (markers_ == nullptr) return absl::OkStatus();
  RETURN_IF_ERROR(markers_->Mark({.container = true, .id = id}));
  return markers_->Sync();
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
  bytes_ += container.usage.file_bytes;
  containers_.emplace(last_number_, container);
  NoteChangeLocked(last_number_);
  return last_number_;
}

void ContainerSet::Describe(const ContainerContents& contents, Container& container) {
  container.usage.file_bytes = contents.file_bytes;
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
                                     .large = indexed.large},
                           .confirmed = false};
    bytes_ += indexed.file_bytes;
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
  bytes_ += contents.file_bytes - container.usage.file_bytes;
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
    entries.emplace_back(IndexedContainer{number, container.id, static_cast<uint32_t>(bytes),
                                          usage.active, usage.indexed, usage.large});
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

absl::Status ContainerSet::MarkDeleted(uint32_t number, absl::Span<const ContainerRecord> records,
                                       bool& changed) {
  Marks marks{number, {records.begin(), records.end()}};
  MarkAllDeleted(absl::MakeSpan(&marks, 1));
  changed |= marks.changed;
  return marks.outcome;
}

void ContainerSet::Release(uint32_t number, uint32_t length_bytes) {
  absl::MutexLock lock(&mu_);
  const auto it = containers_.find(number);
  if (it == containers_.end()) return;
  CHECK_GE(it->second.usage.live_bytes, LiveBytes(length_bytes));
  it->second.usage.live_bytes -= LiveBytes(length_bytes);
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
  net_written_bytes_ -= static_cast<int64_t>(container->usage.file_bytes);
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
  net_written_bytes_ -= static_cast<int64_t>(container.usage.file_bytes);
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
  bytes_ -= it->second.usage.file_bytes;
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

}  // namespace ballast::chunkserver
