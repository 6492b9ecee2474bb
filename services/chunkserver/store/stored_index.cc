// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/stored_index.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "services/chunkserver/store/container_set.h"

namespace ballast::chunkserver {
namespace {

constexpr uint64_t kIndexReadBytes = MiB(8);
// The store is locked for this many chunks at a time.
constexpr size_t kIndexPageChunks = 4096;
// The file is written anew when it is twice as long as necessary, and by this much longer.
constexpr uint64_t kIndexSlackBytes = KiB(256);
// A store with more containers starts from its index, and the audit then finds what is missing.
constexpr size_t kContainersCheckedMax = 64;

constexpr absl::string_view kFileMarkerPrefix = "file.";
constexpr absl::string_view kContainerMarkerPrefix = "container.";

void AddEntries(const ChunkIndex& index, const ChunkIndex::Chunk& chunk,
                std::vector<IndexEntry>& entries) {
  entries.emplace_back(chunk);
  if (const std::optional<ChunkHandle> origin = index.OriginOf(chunk.handle)) {
    entries.emplace_back(IndexedLink{chunk.handle, *origin});
  }
}

// Each append is synced by itself, so that only the last frame can be torn.
absl::Status WriteFrames(File& file, absl::Span<const IndexEntry> entries, bool sync,
                         uint64_t& end_bytes) {
  for (size_t at = 0; at < entries.size(); at += kFrameEntriesMax) {
    const std::string frame = EncodeIndexFrame(end_bytes, entries.subspan(at, kFrameEntriesMax));
    RETURN_IF_ERROR(file.WriteAt(end_bytes, frame));
    if (sync) RETURN_IF_ERROR(file.Sync());
    end_bytes += frame.size();
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<IndexContents> StoredIndex::Read() {
  if (!store_.options_.keeps_index) return absl::NotFoundError("the store keeps no index");
  absl::MutexLock lock(&mu_);
  ASSIGN_OR_RETURN(const auto subjects, store_.markers_->Load());
  const std::string path = IndexPath(store_.options_.folder);
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, store_.fs_.Open(path, OpenMode::kRead));
  // A killed process may have left its last frame unsynced. On a disk that refuses, so does the next save.
  file->Sync().IgnoreError();
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  std::string buffer;
  uint64_t buffer_at = 0;
  // More than a frame from this offset on, or all that is left.
  const auto read_from = [&](uint64_t at) -> absl::StatusOr<absl::string_view> {
    if (buffer_at + buffer.size() < std::min(size, at + kFrameBytesMax + 1)) {
      buffer_at = at;
      buffer.assign(std::min(size - at, kIndexReadBytes), '\0');
      RETURN_IF_ERROR(file->ReadAt(at, buffer.size(), buffer.data()).status());
    }
    return absl::string_view(buffer).substr(at - buffer_at);
  };
  ASSIGN_OR_RETURN(const absl::string_view front, read_from(0));
  ASSIGN_OR_RETURN(
      const uint64_t snapshot_bytes,
      DecodeIndexFileHeader(store_.cluster_id(), front.substr(0, kIndexFileHeaderBytes)));
  IndexContents index;
  uint64_t& end = index.file_bytes = kIndexFileHeaderBytes;
  while (true) {
    ASSIGN_OR_RETURN(const absl::string_view rest, read_from(end));
    const std::optional<std::vector<IndexEntry>> entries = DecodeIndexFrame(end, rest);
    if (!entries.has_value()) {
      if (end < snapshot_bytes || !IsTornFrame(end, rest)) {
        return absl::DataLossError(absl::StrCat(path, " is damaged at byte ", end));
      }
      LogLosses(index, subjects);
      return index;
    }
    for (const IndexEntry& entry : *entries) index.Apply(entry);
    end += kFrameHeaderBytes + entries->size() * kFrameEntryBytes;
  }
}

void StoredIndex::LogLosses(const IndexContents& index,
                            absl::Span<const ChangeMarkers::Subject> subjects) {
  const std::set<ChangeMarkers::Subject> marked(subjects.begin(), subjects.end());
  for (const auto& [number, container] : index.containers) {
    // A marked one may have been removed on purpose.
    if (marked.contains({.container = true, .id = container.id})) continue;
    if (!container.active && index.containers.size() > kContainersCheckedMax) continue;
    const std::string path = ContainerPath(store_.options_.folder, container.id);
    const absl::StatusOr<uint64_t> bytes = store_.fs_.FileSize(path);
    if (absl::IsNotFound(bytes.status())) {
      LogError("containers.missing", {{"file", path}});
    } else if (bytes.ok() && *bytes + kRecordHeaderBytes < container.file_bytes) {
      LogError("containers.damaged",
               {{"file", path}, {"missing_bytes", container.file_bytes - *bytes}});
    }
  }
}

absl::Status StoredIndex::Install(IndexContents index, absl::Span<const ChunkHandle> damaged,
                                  absl::FunctionRef<void(ChunkHandle)> examine) {
  absl::MutexLock lock(&mu_);
  losses_ = store_.markers_->losses();
  file_bytes_ = index.file_bytes;
  const uint64_t deletes = store_.deletes();
  ASSIGN_OR_RETURN(const auto subjects, store_.markers_->Load());
  RETURN_IF_ERROR(store_.markers_->Sync());  // a killed process may have left them unsynced
  std::set<ChunkHandle> files;
  std::set<uint64_t> marked;
  for (const auto& [container, id] : subjects) {
    if (container) {
      marked.insert(id);
    } else {
      files.emplace(id);
    }
  }
  // The file of a corrupt chunk may have been replaced, and its length and checksum may be unknown.
  for (const ChunkHandle handle : index.chunks.Corrupt(SIZE_MAX)) {
    if (!index.chunks.PlaceOf(handle).packed()) files.insert(handle);
  }
  std::map<uint32_t, IndexedContainer> changed;
  for (const auto& [number, container] : index.containers) {
    if (marked.erase(container.id) > 0 || container.active) changed[number] = container;
  }
  store_.containers_->Restore(index.containers, index.last_number);
  std::map<uint32_t, std::vector<ContainerRecord>> known;
  std::vector<ChunkHandle> dropped;
  index.chunks.VisitChunks(ChunkHandle(0), [&](const ChunkIndex::Chunk& chunk) {
    const auto& [handle, facts, place, verified_s] = chunk;
    if (place.packed() ? !index.containers.contains(place.container) : files.contains(handle)) {
      dropped.push_back(handle);
    } else if (place.packed()) {
      store_.containers_->Retain(place.container, facts.length_bytes);
      if (changed.contains(place.container)) {
        known[place.container].push_back(RecordOf(chunk));
      }
    }
    return true;
  });
  for (const ChunkHandle handle : dropped) index.chunks.Erase(handle);
  for (const ChunkHandle handle : damaged) {
    if (index.chunks.SetState(handle, ReplicaState::kCorrupt)) dropped.push_back(handle);
  }
  {
    absl::MutexLock store_lock(&store_.mu_);
    // They may have marked their files after the markers were listed.
    if (!store_.writing_.empty() || !store_.deleting_.empty() || store_.index_.size() > 0 ||
        store_.deletes() != deletes) {
      return absl::AbortedError("changes from before the disk's absence were still in flight");
    }
    store_.index_ = std::move(index.chunks);
    store_.changed_ = std::move(dropped);
  }
  RefreshContainers(changed, known, {marked.begin(), marked.end()}, damaged, [&] {
    for (const ChunkHandle handle : files) examine(handle);
  });
  return absl::OkStatus();
}

// Deleted records go first, because a chunk may have been stored again elsewhere. Files come before
// records, which know how to resolve a duplicate.
void StoredIndex::RefreshContainers(const std::map<uint32_t, IndexedContainer>& changed,
                                    const std::map<uint32_t, std::vector<ContainerRecord>>& known,
                                    std::vector<uint64_t> added,
                                    absl::Span<const ChunkHandle> damaged,
                                    absl::FunctionRef<void()> adopt_files) {
  const std::string& folder = store_.options_.folder;
  std::map<uint32_t, ContainerContents> found;
  std::set<uint32_t> lost;
  for (const auto& [number, container] : changed) {
    const auto records = known.find(number);
    auto contents = ReadContainer(
        store_.fs_, folder, {store_.cluster_id(), container.id}, SyncFirst::kYes,
        records == known.end() ? absl::Span<const ContainerRecord>() : records->second,
        container.file_bytes);
    // The last commit record is not synced. Anything else that is amiss takes a scan of the file.
    if (!contents.ok() || contents->header != ContainerHeader::kIntact || contents->incomplete ||
        contents->unidentified_bytes > 0 ||
        contents->file_bytes + kRecordHeaderBytes < container.file_bytes) {
      lost.insert(number);
      added.push_back(container.id);
      continue;
    }
    store_.DropDeletedRecords(number, *contents);
    found[number] = *std::move(contents);
  }
  if (!lost.empty()) store_.DropContainers(lost);
  // Resolving a duplicate may delete a held record, which must then not look like a new one.
  for (auto& [number, contents] : found) {
    std::erase_if(contents.records, [&, at = number](const ScannedRecord& one) {
      return store_.PlaceOf(one.record.handle) == ChunkPlace{at, one.record.offset_bytes};
    });
  }
  adopt_files();
  // What is reported must survive a power loss. Acknowledged chunks do even if this fails.
  if (!added.empty()) store_.fs_.SyncDir(ContainersFolder(folder)).IgnoreError();
  for (const auto& [number, contents] : found) {
    store_.AdoptUnknownRecords(number, contents, damaged);
  }
  ChunkStore::ContainerReport report;
  // The audit tries again, and logs what is wrong.
  for (const uint64_t id : added) store_.LoadContainer(id, damaged, report).IgnoreError();
}

void StoredIndex::BeforeScan() {
  const std::string& folder = store_.options_.folder;
  absl::MutexLock lock(&mu_);
  if (store_.options_.keeps_index) {
    store_.markers_->Load().status().IgnoreError();  // Save tries again
  } else if (store_.fs_.Exists(IndexPath(folder)).value_or(false)) {
    RemoveIndexFile(store_.fs_, folder).IgnoreError();  // such a disk takes no changes either
  }
}

absl::Status StoredIndex::Save() {
  if (!store_.options_.keeps_index) return absl::OkStatus();
  absl::MutexLock lock(&mu_);
  ChangeMarkers& markers = *store_.markers_;
  bool anew = false;
  {
    absl::MutexLock store_lock(&store_.mu_);
    if (!store_.serving()) return absl::OkStatus();
    scan_ = store_.scans_;
    anew =
        !store_.changed_.has_value() || losses_ != markers.losses() ||
        file_bytes_ > 2 * kFrameEntryBytes * (store_.index_.size() + store_.index_.link_count()) +
                          kIndexSlackBytes;
  }
  if (anew) {
    RETURN_IF_ERROR(store_.CheckChunksFolder());  // else it would go to an empty mount point
    const absl::Status loaded = markers.Load().status();
    if (!absl::IsNotFound(loaded)) RETURN_IF_ERROR(loaded);
    losses_ = markers.losses();
    absl::MutexLock store_lock(&store_.mu_);
    store_.changed_.emplace();
  }
  // The markers to be removed belong to changes that ended before the containers are described, and the
  // records within the described lengths are in the store's memory before that is read.
  const uint64_t generation = markers.AwaitChanges();
  std::vector<IndexEntry> containers = store_.containers_->TakeEntries(anew);
  markers.AwaitChanges();
  absl::Status status =
      anew ? Rewrite(std::move(containers)) : AppendChanges(std::move(containers));
  if (!status.ok()) {
    absl::MutexLock store_lock(&store_.mu_);
    store_.changed_.reset();
  }
  // Markers must not pile up on a disk that has no room for the index.
  if (status.ok() || (absl::IsResourceExhausted(status) && markers.DropIndex().ok())) {
    markers.RemoveBefore(generation);
  }
  return status;
}

absl::Status StoredIndex::CheckSameScan() {
  absl::MutexLock lock(&store_.mu_);
  return store_.serving() && store_.scans_ == scan_
             ? absl::OkStatus()
             : absl::AbortedError("the disk has become unavailable");
}

absl::Status StoredIndex::Rewrite(std::vector<IndexEntry> containers) {
  const std::string path = IndexPath(store_.options_.folder) + ".tmp";
  uint64_t end = kIndexFileHeaderBytes;
  const auto write = [&]() -> absl::Status {
    mu_.AssertHeld();
    ASSIGN_OR_RETURN(const auto file, store_.fs_.Open(path, OpenMode::kCreate));
    RETURN_IF_ERROR(file->Truncate(0));
    for (auto page = store_.ListChunks(ChunkHandle(0), kIndexPageChunks); !page.empty();
         page = store_.ListChunks(page.back().handle, kIndexPageChunks)) {
      std::vector<IndexEntry> entries;
      absl::ReleasableMutexLock lock(&store_.mu_);
      for (const ChunkIndex::Chunk& chunk : page) AddEntries(store_.index_, chunk, entries);
      lock.Release();
      RETURN_IF_ERROR(WriteFrames(*file, entries, /*sync=*/false, end));
    }
    RETURN_IF_ERROR(WriteFrames(*file, containers, /*sync=*/false, end));
    RETURN_IF_ERROR(file->WriteAt(0, EncodeIndexFileHeader(store_.cluster_id(), end)));
    RETURN_IF_ERROR(file->Sync());
    RETURN_IF_ERROR(CheckSameScan());
    return store_.markers_->ReplaceIndex(path, losses_);
  };
  absl::Status status = write();
  if (!status.ok()) store_.fs_.Remove(path).IgnoreError();
  file_bytes_ = end;
  return status;
}

absl::Status StoredIndex::AppendChanges(std::vector<IndexEntry> containers) {
  std::vector<IndexEntry> entries;
  {
    absl::MutexLock lock(&store_.mu_);
    if (store_.changed_.has_value()) {
      for (const ChunkHandle handle : std::exchange(*store_.changed_, {})) {
        if (const std::optional<ReplicaFacts> facts = store_.index_.Find(handle)) {
          AddEntries(store_.index_, {handle, *facts, store_.index_.PlaceOf(handle)}, entries);
        } else {
          entries.emplace_back(RemovedChunk{handle});
        }
      }
    }
  }
  RETURN_IF_ERROR(CheckSameScan());
  // Last, so that after a crash no container claims records that the file lacks.
  entries.insert(entries.end(), containers.begin(), containers.end());
  if (entries.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto file,
                   store_.fs_.Open(IndexPath(store_.options_.folder), OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  if (size < file_bytes_) return absl::DataLossError("the index has been truncated");
  if (size > file_bytes_) RETURN_IF_ERROR(file->Truncate(file_bytes_));  // a torn frame
  return WriteFrames(*file, entries, /*sync=*/true, file_bytes_);
}

std::string IndexPath(absl::string_view folder) { return JoinPath(folder, "index"); }

absl::Status RemoveIndexFile(FileSystem& fs, const std::string& folder) {
  const absl::Status removed = fs.Remove(IndexPath(folder));
  // Also if it is gone: an earlier attempt may have failed after the removal.
  return removed.ok() || absl::IsNotFound(removed) ? fs.SyncDir(folder) : removed;
}

ChangeMarkers::Change::Change(ChangeMarkers& markers) : markers_(markers) {
  absl::MutexLock lock(&markers_.mu_);
  generation_ = markers_.generation_;
  ++markers_.changes_[generation_ % 2];
}

ChangeMarkers::Change::~Change() {
  absl::MutexLock lock(&markers_.mu_);
  --markers_.changes_[generation_ % 2];
}

ChangeMarkers::ChangeMarkers(FileSystem& fs, std::string folder, bool enabled)
    : fs_(fs),
      folder_(std::move(folder)),
      directory_(JoinPath(folder_, "changes")),
      enabled_(enabled) {}

std::string ChangeMarkers::PathOf(Subject subject) const {
  return JoinPath(directory_,
                  absl::StrCat(subject.container ? kContainerMarkerPrefix : kFileMarkerPrefix,
                               ContainerName(subject.id)));
}

absl::StatusOr<std::vector<ChangeMarkers::Subject>> ChangeMarkers::Load() {
  absl::MutexLock files(&files_mu_);
  const absl::StatusOr<std::vector<std::string>> names = fs_.List(directory_);
  if (absl::IsNotFound(names.status())) {
    marked_.clear();
    ++losses_;
    RETURN_IF_ERROR(RemoveIndexFile(fs_, folder_));
    RETURN_IF_ERROR(fs_.CreateDir(directory_));
    RETURN_IF_ERROR(fs_.SyncDir(folder_));
  }
  RETURN_IF_ERROR(names.status());
  std::vector<Subject> subjects;
  marked_.clear();
  absl::MutexLock lock(&mu_);
  for (absl::string_view name : *names) {
    const bool container = absl::ConsumePrefix(&name, kContainerMarkerPrefix);
    if (!container && !absl::ConsumePrefix(&name, kFileMarkerPrefix)) continue;
    if (const std::optional<uint64_t> id = ParseContainerName(name)) {
      marked_[subjects.emplace_back(Subject{container, *id})] = generation_;
    }
  }
  return subjects;
}

absl::Status ChangeMarkers::Mark(Subject subject) {
  if (!enabled_) return absl::OkStatus();
  absl::ReleasableMutexLock files(&files_mu_);
  if (!marked_.contains(subject)) {
    const absl::Status created = fs_.Open(PathOf(subject), OpenMode::kCreate).status();
    if (!created.ok()) {
      files.Release();
      return OnFailure(created);
    }
    ++created_;
  }
  absl::MutexLock lock(&mu_);
  marked_[subject] = generation_;
  return absl::OkStatus();
}

absl::Status ChangeMarkers::Sync() {
  if (!enabled_) return absl::OkStatus();
  const uint64_t wanted = created_.load();
  absl::MutexLock syncing(&sync_mu_);
  if (synced_ >= wanted) return absl::OkStatus();
  const uint64_t covered = created_.load();
  if (const absl::Status synced = fs_.SyncDir(directory_); !synced.ok()) {
    RETURN_IF_ERROR(OnFailure(synced));
  }
  synced_ = covered;
  return absl::OkStatus();
}

absl::Status ChangeMarkers::OnFailure(const absl::Status& status) {
  if (absl::IsUnavailable(status)) return status;  // out of descriptors: that passes
  return DropIndex();
}

absl::Status ChangeMarkers::DropIndex() {
  absl::MutexLock files(&files_mu_);
  ++losses_;
  return RemoveIndexFile(fs_, folder_);
}

absl::Status ChangeMarkers::ReplaceIndex(const std::string& path, uint64_t losses) {
  {
    absl::MutexLock files(&files_mu_);
    if (losses_.load() != losses) return absl::AbortedError("a change marker could not be stored");
    RETURN_IF_ERROR(fs_.Rename(path, IndexPath(folder_)));
  }
  return fs_.SyncDir(folder_);
}

uint64_t ChangeMarkers::AwaitChanges() {
  absl::MutexLock lock(&mu_);
  const uint64_t previous = generation_++;
  const auto ended = [&]()
                         ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return changes_[previous % 2] == 0; };
  mu_.Await(absl::Condition(&ended));
  return previous + 1;
}

// A marker that stays, or returns after a power loss, only makes a start open one more file.
void ChangeMarkers::RemoveBefore(uint64_t generation) {
  for (std::optional<Subject> last;;) {
    absl::MutexLock files(&files_mu_);  // for one at a time, so that writes go on
    const auto it = last.has_value() ? marked_.upper_bound(*last) : marked_.begin();
    if (it == marked_.end()) return;
    last = it->first;
    if (it->second >= generation) continue;
    fs_.Remove(PathOf(it->first)).IgnoreError();
    marked_.erase(it);
  }
}

}  // namespace ballast::chunkserver
