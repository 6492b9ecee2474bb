// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/container_set.h"

#include <iterator>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::chunkserver {

ContainerSet::ContainerSet(FileSystem& fs, const ChunkStoreOptions& options)
    : fs_(fs), options_(options), rng_(options.packing.seed) {
  CHECK_LE(options.packing.chunk_bytes_max, kPackedChunkBytesMax);
  CHECK(options.packing.container_bytes > kContainerPrefixBytes &&
        options.packing.container_bytes <= kContainerBytesMax);
}

void ContainerSet::Append(absl::Span<NewRecord> records) {
  Waiter self;
  self.records = records;
  std::vector<Waiter*> group;
  {
    absl::MutexLock lock(&mu_);
    waiters_.push_back(&self);
    while (appending_ && !self.done) self.wake.Wait(&mu_);
    if (self.done) return;
    appending_ = true;
    group.swap(waiters_);
  }
  std::vector<NewRecord*> all;
  for (Waiter* const waiter : group) {
    for (NewRecord& record : waiter->records) all.push_back(&record);
  }
  WriteGroup(all);
  absl::MutexLock lock(&mu_);
  EndAppendingLocked();
  for (Waiter* const waiter : group) {
    waiter->done = true;
    waiter->wake.Signal();
  }
}

void ContainerSet::EndAppendingLocked() {
  appending_ = false;
  if (!waiters_.empty()) waiters_.front()->wake.Signal();
}

void ContainerSet::WriteGroup(absl::Span<NewRecord* const> records) {
  absl::Status status;
  while (!records.empty()) {
    if (!active_.has_value()) status = CreateActive();
    if (!status.ok()) break;
    size_t count = 0;
    for (uint64_t end = active_->end_bytes; count < records.size(); ++count) {
      end += RecordBytes(records[count]->data.size());
      const bool is_first = count == 0 && active_->records.empty();
      if (end > options_.packing.container_bytes && !is_first) break;
    }
    if (count == 0) {
      SealActive();
      continue;
    }
    status = WriteToActive(records.first(count));
    if (!status.ok()) break;
    records.remove_prefix(count);
  }
  for (NewRecord* const record : records) record->place = status;
}

absl::Status ContainerSet::WriteToActive(absl::Span<NewRecord* const> records) {
  const ContainerKey key = KeyOf(active_->id);
  std::vector<ContainerRecord> written;
  uint64_t total_bytes = 0;
  for (const NewRecord* const record : records) total_bytes += RecordBytes(record->data.size());
  std::string bytes;
  bytes.reserve(total_bytes);
  for (const NewRecord* const record : records) {
    written.push_back({.handle = record->handle,
                       .offset_bytes = static_cast<uint32_t>(active_->end_bytes + bytes.size()),
                       .length_bytes = static_cast<uint32_t>(record->data.size()),
                       .crc32c = record->crc32c});
    AppendRecord(key, written.back(), record->data, bytes);
  }
  const uint32_t number = active_->number;
  {
    // Counted in advance, or compaction would take the write in flight for garbage.
    absl::MutexLock lock(&mu_);
    for (const ContainerRecord& record : written) {
      containers_.at(number).usage.live_bytes += LiveBytes(record.length_bytes);
    }
  }
  absl::Status durable = Extend(bytes);
  if (durable.ok()) {
    durable = active_->file->Sync();
    // An open file accepts writes even after its name has been removed.
    if (durable.ok()) durable = fs_.FileSize(ContainerPath(options_.folder, key.id)).status();
    if (!durable.ok()) CloseActive(/*indexed=*/false);
  }
  if (!durable.ok()) {
    for (const ContainerRecord& record : written) Release(number, record.length_bytes);
    return durable;
  }
  for (size_t i = 0; i < records.size(); ++i) {
    records[i]->place = ChunkPlace{number, written[i].offset_bytes};
  }
  active_->records.insert(active_->records.end(), written.begin(), written.end());
  // The commit record only tells later damage from a torn write, so it needs no sync of its own.
  Extend(EncodeCommitRecord(key, active_->end_bytes)).IgnoreError();
  return absl::OkStatus();
}

// After a failure the container either has its former length, or is no longer active.
absl::Status ContainerSet::Extend(absl::string_view bytes) {
  const absl::Status written = active_->file->WriteAt(active_->end_bytes, bytes);
  if (!written.ok()) {
    if (!absl::IsResourceExhausted(written) || !active_->file->Truncate(active_->end_bytes).ok()) {
      CloseActive(/*indexed=*/false);
    }
    return written;
  }
  active_->end_bytes += static_cast<uint32_t>(bytes.size());
  bytes_ += bytes.size();
  net_written_bytes_ += static_cast<int64_t>(bytes.size());
  absl::MutexLock lock(&mu_);
  containers_.at(active_->number).usage.file_bytes += bytes.size();
  return absl::OkStatus();
}

absl::Status ContainerSet::CreateActive() {
  const std::string folder = ContainersFolder(options_.folder);
  RETURN_IF_ERROR(RaiseFormatForContainers(fs_, options_.folder));
  RETURN_IF_ERROR(fs_.CreateDir(folder));
  RETURN_IF_ERROR(fs_.SyncDir(options_.folder));
  uint64_t id = 0;
  for (bool taken = true; taken;) {
    id = rng_.Next();
    ASSIGN_OR_RETURN(taken, fs_.Exists(ContainerPath(options_.folder, id)));
  }
  const std::string path = ContainerPath(options_.folder, id);
  const std::string staged =
      JoinPath(StoreLayout(options_.folder).StagingFolder(), "container." + ContainerName(id));
  // Registered before it has its name, so that an audit does not take it for a newly found file.
  uint32_t number = 0;
  {
    absl::MutexLock lock(&mu_);
    number = AddLocked({.id = id, .usage = {.file_bytes = kContainerPrefixBytes, .active = true}});
  }
  net_written_bytes_ += static_cast<int64_t>(kContainerPrefixBytes);
  active_ = Active{number, id, nullptr, kContainerPrefixBytes, {}};
  const auto create = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs_.Open(staged, OpenMode::kCreate));
    // The marks are written as zeros, so that a delete needs no free space.
    RETURN_IF_ERROR(file->WriteAt(0, EncodeContainerPrefix(KeyOf(id))));
    RETURN_IF_ERROR(file->Sync());
    RETURN_IF_ERROR(fs_.RenameExclusive(staged, path));
    RETURN_IF_ERROR(fs_.SyncDir(folder));
    ASSIGN_OR_RETURN(active_->file, fs_.Open(path, OpenMode::kReadWrite));
    return absl::OkStatus();
  };
  const absl::Status created = create();
  if (!created.ok()) {
    fs_.Remove(staged).IgnoreError();
    CloseActive(/*indexed=*/false);
    RemoveIfEmpty(number).IgnoreError();
  }
  return created;
}

// A container whose index cannot be written stays readable, and compaction replaces it.
void ContainerSet::SealActive() {
  absl::Status sealed = Extend(EncodeContainerIndex(KeyOf(active_->id), active_->records));
  if (sealed.ok()) sealed = active_->file->Sync();
  if (!sealed.ok()) LogWarning("containers.not_sealed", {{"error", sealed.ToString()}});
  if (active_.has_value()) CloseActive(sealed.ok());
}

void ContainerSet::CloseActive(bool indexed) {
  const uint32_t number = active_->number;
  active_.reset();
  absl::MutexLock lock(&mu_);
  ContainerUsage& usage = containers_.at(number).usage;
  usage.active = false;
  usage.indexed = indexed;
}

void ContainerSet::Deactivate(uint32_t number) {
  {
    absl::MutexLock lock(&mu_);
    const auto is_active = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      const auto it = containers_.find(number);
      return it != containers_.end() && it->second.usage.active;
    };
    const auto ready = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return !appending_ || !is_active();
    };
    mu_.Await(absl::Condition(&ready));
    if (!is_active()) return;
    appending_ = true;
  }
  CloseActive(/*indexed=*/false);
  absl::MutexLock lock(&mu_);
  EndAppendingLocked();
}

uint32_t ContainerSet::AddLocked(Container container) {
  CHECK_LT(containers_.size(), ChunkPlace::kContainerMax);
  do {
    last_number_ = last_number_ % ChunkPlace::kContainerMax + 1;
  } while (containers_.contains(last_number_));
  container.usage.number = last_number_;
  bytes_ += container.usage.file_bytes;
  containers_.emplace(last_number_, container);
  return last_number_;
}

uint32_t ContainerSet::Add(uint64_t id, const ContainerContents& contents) {
  Container container{
      .id = id,
      .usage = {.file_bytes = contents.file_bytes,
                .indexed = contents.indexed && contents.header == ContainerHeader::kIntact},
      .incomplete = contents.incomplete && !contents.indexed,
      .unidentified = contents.unidentified_bytes > 0};
  for (const ScannedRecord& found : contents.records) {
    container.usage.live_bytes += LiveBytes(found.record.length_bytes);
  }
  absl::MutexLock lock(&mu_);
  return AddLocked(container);
}

absl::Status ContainerSet::MarkDeleted(uint32_t number, absl::Span<const ContainerRecord> records,
                                       bool& changed) {
  ASSIGN_OR_RETURN(const uint64_t id, IdOf(number));
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   fs_.Open(ContainerPath(options_.folder, id), OpenMode::kReadWrite));
  changed = true;
  for (const ContainerRecord& record : records) {
    RETURN_IF_ERROR(file->WriteAt(MarkOffset(record), EncodeMark(KeyOf(id), record)));
  }
  const absl::Status synced = file->Sync();
  if (!synced.ok()) Deactivate(number);
  return synced;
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

absl::StatusOr<bool> ContainerSet::RemoveIfEmpty(uint32_t number) {
  Container container;
  {
    absl::MutexLock lock(&mu_);
    const auto it = containers_.find(number);
    if (it == containers_.end()) return false;
    container = it->second;
  }
  if (container.usage.live_bytes > 0 || container.usage.active || container.missing ||
      container.incomplete) {
    return false;
  }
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
