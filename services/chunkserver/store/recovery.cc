// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/recovery.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "services/chunkserver/store/stored_index.h"

namespace ballast::chunkserver {
namespace {

constexpr uint64_t kProblemsLogged = 20;
constexpr size_t kPageChunks = 4096;
// A store of this size is scanned in some milliseconds if it is cached or on an SSD.
constexpr uint64_t kSmallStoreFiles = 2048;
constexpr uint64_t kSmallStoreUnsealedBytes = MiB(16);

// What the threads of one scan share. Thread-safe; kept by each of them.
class SharedScan {
 public:
  SharedScan(ChunkStore& store_in, const std::atomic<bool>* stop) : store(store_in), stop_(stop) {}

  ChunkStore& store;
  std::vector<ChunkHandle> damaged;  // known to be, ascending; set before the threads begin
  std::function<bool()> is_late;     // likewise; may be null

  // What is wrong with single files: the first few are logged.
  void Problem(const std::string& path, absl::string_view what) {
    if (problems_.fetch_add(1) < kProblemsLogged) {
      LogWarning("recovery.problem", {{"file", path}, {"what", what}});
    }
  }

  bool stopped() const { return (stop_ != nullptr && stop_->load()) || (is_late && is_late()); }

  void SetFolders(std::vector<std::string> folders) ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    folders_ = std::move(folders);
  }
  // Begins or goes on: the next folder; none if all are given out or the scan has failed. Who gets
  // one must say Finished.
  std::optional<std::string> Next() ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    if (next_ == folders_.size() || !status_.ok()) {
      return std::nullopt;
    }
    ++running_;
    return folders_[next_++];
  }
  void Finished(const absl::Status& status, const RecoveryReport& found) ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    --running_;
    status_.Update(status);
    report_.chunks += found.chunks;
    report_.corrupt += found.corrupt;
    report_.quarantined += found.quarantined;
    report_.unknown_version += found.unknown_version;
    report_.unopened += found.unopened;
    report_.folders += found.folders;
    report_.folders_unlisted += found.folders_unlisted;
    report_.strays += found.strays;
  }
  // Blocks until all folders that were given out are finished. No others are given out then.
  absl::StatusOr<RecoveryReport> Await() ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    const auto idle = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return running_ == 0; };
    mu_.Await(absl::Condition(&idle));
    next_ = folders_.size();
    RETURN_IF_ERROR(status_);
    return report_;
  }

 private:
  const std::atomic<bool>* const stop_;
  std::atomic<uint64_t> problems_{0};
  absl::Mutex mu_;
  std::vector<std::string> folders_ ABSL_GUARDED_BY(mu_);
  size_t next_ ABSL_GUARDED_BY(mu_) = 0;
  size_t running_ ABSL_GUARDED_BY(mu_) = 0;
  absl::Status status_ ABSL_GUARDED_BY(mu_);  // the first failure
  RecoveryReport report_ ABSL_GUARDED_BY(mu_);
};

// One folder, or what is beside the folders; one thread.
class Scan {
 public:
  explicit Scan(SharedScan& shared)
      : shared_(shared),
        store_(shared.store),
        fs_(shared.store.file_system()),
        layout_(shared.store.layout()) {}

  const RecoveryReport& report() const { return report_; }

  absl::Status ScanFolder(const std::string& digits) {
    const std::string folder = JoinPath(layout_.ChunksFolder(), digits);
    uint64_t number = 0;
    if (!absl::SimpleHexAtoi(digits, &number) ||
        layout_.ChunkFolder(ChunkHandle(number)) != folder) {
      ++report_.strays;
      Problem(folder, "invalid chunk directory name");
      return absl::OkStatus();
    }
    if (shared_.stopped()) return absl::CancelledError("the start-up scan was stopped");
    ++report_.folders;
    const absl::StatusOr<std::vector<std::string>> names = fs_.List(folder);
    if (!names.ok()) {
      ++report_.folders_unlisted;
      Problem(folder, names.status().message());
      return absl::OkStatus();
    }
    SyncNames(folder);
    for (const std::string& name : *names) {
      if (shared_.stopped()) {
        return absl::CancelledError("the start-up scan was stopped");
      }
      ScanFile(folder, name);
    }
    return absl::OkStatus();
  }

  // What is reported must still be there after a power loss. Where the disk refuses it, chunks are
  // adopted all the same: what was ever acknowledged was synced then.
  void SyncNames(const std::string& folder) {
    if (const absl::Status synced = fs_.SyncDir(folder); !synced.ok()) {
      Problem(folder, synced.message());
    }
  }

  // Whatever is there was never acknowledged. Writes may still be running if the disk has just returned.
  absl::Status RemoveStaging() {
    RETURN_IF_ERROR(fs_.CreateDir(layout_.StagingFolder()));
    ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(layout_.StagingFolder()));
    for (const std::string& name : names) {
      uint64_t handle = 0;
      if (absl::SimpleHexAtoi(name.substr(0, name.find('.')), &handle) &&
          store_.IsWriting(ChunkHandle(handle))) {
        continue;
      }
      const std::string path = JoinPath(layout_.StagingFolder(), name);
      if (const absl::Status removed = fs_.Remove(path); !removed.ok()) {
        Problem(path, removed.message());
      } else {
        ++report_.staging_removed;
      }
    }
    return absl::OkStatus();
  }

  void ScanFile(const std::string& folder, const std::string& name) {
    const std::string path = JoinPath(folder, name);
    const std::optional<ChunkHandle> named = StoreLayout::HandleOfName(name);
    if (!named.has_value()) {
      ++report_.strays;
      Problem(path, "invalid chunk file name");
      return;
    }
    const ChunkHandle handle = *named;
    is_link_ = path == layout_.LinkFile(handle);
    deletes_ = store_.deletes();
    const absl::StatusOr<std::string> prefix = ReadPrefix(path);
    if (absl::IsNotFound(prefix.status())) {
      return;  // deleted meanwhile
    }
    if (absl::IsUnavailable(prefix.status())) {
      ++report_.unopened;
      Problem(path, prefix.status().message());
      return;
    }
    const absl::StatusOr<ChunkHeader> header =
        prefix.ok() ? DecodeChunkPrefix(*prefix, file_bytes_) : prefix.status();
    if (absl::IsFailedPrecondition(header.status())) {
      ++report_.unknown_version;
      Problem(path, header.status().message());
    } else if (!header.ok()) {
      AdoptCorrupt(handle, path, header.status().message());
    } else if (header->cluster_id != store_.cluster_id()) {
      Quarantine(path, name, absl::StrCat("it belongs to cluster ", header->cluster_id));
    } else if (!is_link_ && (header->handle != handle || layout_.ChunkFile(handle) != path)) {
      Quarantine(path, name,
                 absl::StrCat("it is chunk ", header->handle.ToString(), " under a wrong name"));
    } else {
      const bool damaged = std::ranges::binary_search(shared_.damaged, handle);
      report_.corrupt += damaged ? 1 : 0;
      Adopt(handle, header->handle,
            ReplicaFacts{.length_bytes = header->length_bytes,
                         .crc32c = header->crc32c,
                         .state = damaged ? ReplicaState::kCorrupt : ReplicaState::kUnverified});
    }
  }

  // Whichever name the chunk has.
  void ScanChunk(ChunkHandle handle) {
    const std::string folder = layout_.ChunkFolder(handle);
    SyncNames(folder);
    ScanFile(folder, handle.ToString());
    const std::string link = layout_.LinkFile(handle);
    if (fs_.Exists(link).value_or(true)) ScanFile(folder, link.substr(folder.size() + 1));
  }

 private:
  absl::StatusOr<std::string> ReadPrefix(const std::string& path) {
    file_bytes_ = 0;
    ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs_.Open(path, OpenMode::kRead));
    ASSIGN_OR_RETURN(file_bytes_, file->Size());
    std::string prefix(kChunkPrefixBytes, '\0');
    ASSIGN_OR_RETURN(const size_t got, file->ReadAt(0, prefix.size(), prefix.data()));
    prefix.resize(got);
    return prefix;
  }

  // Reported, so that the masters repair it from elsewhere. Its true length and checksum are lost.
  void AdoptCorrupt(ChunkHandle handle, const std::string& path, absl::string_view why) {
    if (!is_link_ && layout_.ChunkFile(handle) != path) {
      ++report_.strays;
      Problem(path, why);
      return;
    }
    const uint64_t data = file_bytes_ > kChunkPrefixBytes ? file_bytes_ - kChunkPrefixBytes : 0;
    ++report_.corrupt;
    Adopt(handle, handle,
          ReplicaFacts{.length_bytes = static_cast<uint32_t>(std::min(data, kChunkBytesMax)),
                       .crc32c = Crc32c{},
                       .state = ReplicaState::kCorrupt});
    Problem(path, why);
  }

  void Adopt(ChunkHandle handle, ChunkHandle origin, const ReplicaFacts& facts) {
    if (store_.Adopt(handle, facts, deletes_, is_link_ ? std::optional(origin) : std::nullopt)) {
      ++report_.chunks;
    }
  }

  void Quarantine(const std::string& path, const std::string& name, absl::string_view why) {
    ++report_.quarantined;
    Problem(path, why);
    const std::string to = JoinPath(layout_.QuarantineFolder(), name);
    if (const absl::Status moved = fs_.RenameExclusive(path, to); !moved.ok()) {
      Problem(path, moved.message());
    }
  }

  void Problem(const std::string& path, absl::string_view what) { shared_.Problem(path, what); }

  SharedScan& shared_;
  ChunkStore& store_;
  FileSystem& fs_;
  const StoreLayout& layout_;
  RecoveryReport report_;
  uint64_t file_bytes_ = 0;  // of the file whose prefix was read last; 0: not known
  bool is_link_ = false;     // of that file
  uint64_t deletes_ = 0;     // of the store, before that
};

// A folder a task, so that other work of the same threads comes in between.
void Help(const std::shared_ptr<SharedScan>& shared, const std::function<void(Task)>& post) {
  const std::optional<std::string> folder = shared->Next();
  if (!folder.has_value()) {
    return;
  }
  Scan scan(*shared);
  const absl::Status status = scan.ScanFolder(*folder);
  // Before Finished: nothing is posted after the scan has ended.
  post([shared, post] { Help(shared, post); });
  shared->Finished(status, scan.report());
}

void ScanFolders(SharedScan& shared) {
  while (const std::optional<std::string> folder = shared.Next()) {
    Scan scan(shared);
    const absl::Status status = scan.ScanFolder(*folder);
    shared.Finished(status, scan.report());
  }
}

void LogDone(const RecoveryReport& report) {
  LogInfo("recovery.done", {{"chunks", report.chunks},
                            {"corrupt", report.corrupt},
                            {"quarantined", report.quarantined},
                            {"unknown_version", report.unknown_version},
                            {"unopened", report.unopened},
                            {"folders_unlisted", report.folders_unlisted},
                            {"strays", report.strays},
                            {"staging_removed", report.staging_removed},
                            {"from_index", report.from_index}});
}

absl::StatusOr<RecoveryReport> ScanAll(ChunkStore& store, const std::atomic<bool>* stop,
                                       const std::function<bool()>& is_late, size_t helpers,
                                       const std::function<void(Task)>& post) {
  const auto shared = std::make_shared<SharedScan>(store, stop);
  shared->is_late = is_late;
  Scan staging(*shared);
  RETURN_IF_ERROR(staging.RemoveStaging());
  ASSIGN_OR_RETURN(shared->damaged, store.BeginScan());
  ASSIGN_OR_RETURN(std::vector<std::string> folders,
                   store.file_system().List(store.layout().ChunksFolder()));
  staging.SyncNames(store.layout().ChunksFolder());
  shared->SetFolders(std::move(folders));
  for (size_t i = 0; i < helpers; ++i) {
    post([shared, post] { Help(shared, post); });
  }
  ScanFolders(*shared);
  ASSIGN_OR_RETURN(RecoveryReport report, shared->Await());
  if (shared->stopped()) return absl::CancelledError("the start-up scan was stopped");
  const auto packed = store.ScanContainers(shared->damaged, stop);
  if (absl::IsCancelled(packed.status())) {
    return packed.status();
  }
  if (packed.ok()) {
    report.chunks += packed->chunks;
    report.corrupt += packed->corrupt;
    report.quarantined += packed->quarantined;
    report.unknown_version += packed->unknown_version;
  } else {
    ++report.folders;
    ++report.folders_unlisted;
    shared->Problem("containers", packed.status().message());
  }
  if (report.chunks == 0 && report.folders > 0 && report.folders_unlisted == report.folders) {
    return absl::DataLossError(
        absl::StrCat("no directory in ", store.layout().ChunksFolder(), " can be listed"));
  }
  report.staging_removed = staging.report().staging_removed;
  store.Serve();
  LogDone(report);
  return report;
}

absl::StatusOr<RecoveryReport> Resume(ChunkStore& store, const std::atomic<bool>* stop,
                                      IndexContents index) {
  SharedScan shared(store, stop);
  Scan scan(shared);
  RETURN_IF_ERROR(scan.RemoveStaging());
  ASSIGN_OR_RETURN(shared.damaged, store.BeginScan());
  const auto examine = [&](ChunkHandle handle) {
    if (!shared.stopped()) scan.ScanChunk(handle);
  };
  RETURN_IF_ERROR(store.stored_index().Install(std::move(index), shared.damaged, examine));
  if (shared.stopped()) return absl::CancelledError("the start-up scan was stopped");
  RecoveryReport report = scan.report();
  const StoreUsage usage = store.Usage();
  report.chunks = usage.chunk_count;
  report.corrupt = usage.corrupt_count;
  report.from_index = true;
  store.Serve();
  LogDone(report);
  return report;
}

}  // namespace

absl::StatusOr<RecoveryReport> RecoverChunks(ChunkStore& store, const std::atomic<bool>* stop,
                                             size_t helpers,
                                             const std::function<void(Task)>& post) {
  store.stored_index().BeforeScan();
  return ScanAll(store, stop, nullptr, helpers, post);
}

absl::StatusOr<RecoveryReport> RecoverFromIndex(ChunkStore& store, const std::atomic<bool>* stop,
                                                const std::function<bool()>& is_late,
                                                size_t helpers,
                                                const std::function<void(Task)>& post) {
  absl::StatusOr<IndexContents> index = store.stored_index().Read();
  if (index.ok()) {
    uint64_t unsealed_bytes = 0;
    for (const auto& [number, container] : index->containers) {
      if (!container.sealed) unsealed_bytes += container.file_bytes;
    }
    if (index->chunks.file_count() + 32 * index->containers.size() <= kSmallStoreFiles &&
        unsealed_bytes <= kSmallStoreUnsealedBytes && !is_late()) {
      auto scanned = ScanAll(store, stop, is_late, helpers, post);
      if (!absl::IsCancelled(scanned.status())) return scanned;
    }
    auto resumed = Resume(store, stop, *std::move(index));
    if (resumed.ok() || absl::IsCancelled(resumed.status())) return resumed;
    index = resumed.status();
  }
  if (!absl::IsNotFound(index.status())) {
    LogWarning("recovery.index_unusable", {{"error", index.status().message()}});
  }
  return RecoverChunks(store, stop, helpers, post);
}

bool FolderAudit::Step(const std::atomic<bool>& stop) {
  const absl::Status status = stop.load() ? absl::CancelledError() : Advance(stop);
  if (status.ok() && pass_.phase != Phase::kDone) return false;
  if (!status.ok() && !stop.load()) {
    LogWarning("folder_audit.not_listed", {{"error", status.ToString()}});
  }
  if (pass_.lost > 0 || pass_.found > 0) {
    LogWarning("folder_audit.changed", {{"missing", pass_.lost}, {"found", pass_.found}});
  }
  pass_ = Pass();
  return true;
}

absl::Status FolderAudit::Advance(const std::atomic<bool>& stop) {
  switch (pass_.phase) {
    case Phase::kContainers:
      if (const absl::Status scanned = store_.ScanContainers({}, &stop).status();
          !scanned.ok() && !stop.load()) {
        LogWarning("folder_audit.not_listed", {{"error", scanned.ToString()}});
      }
      if (sample_.empty()) TakeSample();  // the comparison may take hours
      pass_.phase = Phase::kFolders;
      break;
    case Phase::kFolders: {
      ASSIGN_OR_RETURN(pass_.folders, store_.file_system().List(store_.layout().ChunksFolder()));
      pass_.phase = Phase::kNames;
      break;
    }
    case Phase::kNames:
      if (pass_.folders.empty()) {
        pass_.phase = Phase::kCompare;
        break;
      }
      RETURN_IF_ERROR(ListFiles(pass_.folders.back()));
      pass_.folders.pop_back();
      break;
    case Phase::kCompare:
      TakeSample();
      Compare();
      pass_.phase = Phase::kDifferences;
      break;
    case Phase::kDifferences:
      SettleDifference();
      break;
    case Phase::kConfirm:
    case Phase::kDone:
      pass_.confirmed = store_.NextUnconfirmedContainer(pass_.confirmed);
      if (pass_.confirmed == 0) pass_.phase = Phase::kDone;
      store_.ConfirmContainer(pass_.confirmed).IgnoreError();  // the next comparison tries again
      break;
  }
  return absl::OkStatus();
}

absl::Status FolderAudit::ListFiles(const std::string& digits) {
  const StoreLayout& layout = store_.layout();
  uint64_t number = 0;
  const std::string folder = JoinPath(layout.ChunksFolder(), digits);
  if (!absl::SimpleHexAtoi(digits, &number) || layout.ChunkFolder(ChunkHandle(number)) != folder) {
    return absl::OkStatus();
  }
  const absl::StatusOr<std::vector<std::string>> names = store_.file_system().List(folder);
  if (absl::IsUnavailable(names.status())) {
    return names.status();
  }
  if (!names.ok()) {
    return absl::OkStatus();  // gone, or not to be read: its chunks are looked for one by one
  }
  for (const std::string& name : *names) {
    const std::optional<ChunkHandle> handle = StoreLayout::HandleOfName(name);
    if (handle.has_value() && (handle->value() & 0xff) == number) pass_.files.push_back(*handle);
  }
  return absl::OkStatus();
}

void FolderAudit::TakeSample() {
  const uint64_t count = store_.Usage().chunk_count;
  const uint64_t samples = std::min<uint64_t>(count, kSampleMax);
  uint64_t position = 0;
  sample_.clear();
  for (auto page = store_.ListChunks(ChunkHandle(0), kPageChunks); !page.empty();
       page = store_.ListChunks(page.back().handle, kPageChunks)) {
    for (const ChunkIndex::Chunk& chunk : page) {
      if (sample_.size() < samples && position++ == sample_.size() * count / samples) {
        sample_.push_back(chunk.handle);
      }
    }
  }
}

void FolderAudit::Compare() {
  std::vector<ChunkHandle> files = std::exchange(pass_.files, {});
  std::sort(files.begin(), files.end());
  auto file = files.begin();
  for (auto page = store_.ListChunks(ChunkHandle(0), kPageChunks); !page.empty();
       page = store_.ListChunks(page.back().handle, kPageChunks)) {
    for (const auto& [handle, facts, place, verified_s] : page) {
      if (place.packed()) {
        continue;
      }
      for (; file != files.end() && *file < handle; ++file) {
        pass_.unknown.push_back(*file);
      }
      if (file != files.end() && *file == handle) {
        ++file;
      } else {
        pass_.missing.push_back(handle);
      }
    }
  }
  pass_.unknown.insert(pass_.unknown.end(), file, files.end());
}

// It may have been written, or deleted, since its folder was listed, so it is looked at once more.
void FolderAudit::SettleDifference() {
  if (!pass_.missing.empty()) {
    pass_.lost += store_.DropIfMissing(pass_.missing.back()) ? 1 : 0;
    pass_.missing.pop_back();
    return;
  }
  if (pass_.unknown.empty()) {
    pass_.phase = Phase::kConfirm;
    return;
  }
  const ChunkHandle handle = pass_.unknown.back();
  pass_.unknown.pop_back();
  if (left_alone_.contains(handle) || store_.Stat(handle).ok()) return;
  SharedScan shared(store_, nullptr);
  Scan scan(shared);
  scan.ScanChunk(handle);
  const RecoveryReport& report = scan.report();
  pass_.found += report.chunks;
  if (report.unknown_version > 0 || report.quarantined > 0) {
    left_alone_.insert(handle);
  }
}

}  // namespace ballast::chunkserver
