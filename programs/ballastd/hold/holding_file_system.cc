// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/hold/holding_file_system.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "programs/ballastd/hold/hold_files.h"
#include "services/chunkserver/core/container_format.h"

namespace ballast::hold {
namespace {

constexpr absl::string_view kServerDirectory = "/chunkserver/";
// Beyond this many hidden files, only those with data are kept.
constexpr size_t kHiddenTransientMax = 100'000;

enum class Kind { kOther, kChunk, kContainer, kTransient };

Kind KindOf(absl::string_view path) {
  const size_t at = path.rfind(kServerDirectory);
  if (at == absl::string_view::npos) return Kind::kOther;
  path.remove_prefix(at + kServerDirectory.size());
  if (absl::ConsumePrefix(&path, "chunks/") && path.rfind('/') == 2) return Kind::kChunk;
  const absl::string_view parent = path.substr(0, path.rfind('/') + 1);
  if (parent == "containers/") return Kind::kContainer;
  return parent == "staging/" || parent == "changes/" ? Kind::kTransient : Kind::kOther;
}

bool HasData(Kind kind) { return kind == Kind::kChunk || kind == Kind::kContainer; }

std::string DiskOf(const std::string& path) {
  return path.substr(0, absl::string_view(path).rfind(kServerDirectory));
}

absl::Status WasRemoved(const std::string& path) {
  return absl::NotFoundError(path + ": No such file or directory");
}

}  // namespace

// One change in flight. It waits for the end of a pause. Changes of a hidden name take turns, so that
// RemoveHidden never removes a new file of that name.
class HoldingFileSystem::Change {
 public:
  Change(HoldingFileSystem& fs, const std::string& path) : fs_(fs), path_(path) {
    absl::MutexLock lock(&fs_.mu_);
    const auto resumed = [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return !fs_.paused_; };
    const auto is_free = [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return !fs_.hidden_.contains(path) ||
             absl::c_none_of(fs_.changing_, [&](const std::string* one) { return *one == path; });
    };
    while (!resumed() || !is_free()) {
      fs_.changed_.WaitFor(fs_.mu_, fs_.pause_end_ - RealClock().SteadyNow(), resumed);
      fs_.paused_ = false;
      fs_.mu_.Await(absl::Condition(&is_free));
    }
    fs_.changing_.push_back(&path_);
    record = fs_.record_.lock();
  }
  Change(const Change&) = delete;
  ~Change() {
    absl::MutexLock lock(&fs_.mu_);
    fs_.changing_.erase(absl::c_find(fs_.changing_, &path_));
    if (fs_.paused_) fs_.changed_.NotifyAll();
  }

  std::shared_ptr<ChangeRecord> record;  // may be null

 private:
  HoldingFileSystem& fs_;
  const std::string& path_;
};

class HoldingFileSystem::WritableFile final : public File {
 public:
  WritableFile(HoldingFileSystem& fs, std::string path, std::unique_ptr<File> file)
      : fs_(fs), path_(std::move(path)), kind_(KindOf(path_)), file_(std::move(file)) {}
  ~WritableFile() override {
    if (!appending_) return;
    absl::MutexLock lock(&fs_.mu_);
    fs_.appending_.erase(path_);
  }

  absl::Status WriteAt(uint64_t offset, absl::string_view data) override {
    const Change change(fs_, path_);
    BeforeWrite(change, offset, offset + data.size());
    return file_->WriteAt(offset, data);
  }
  absl::Status Truncate(uint64_t bytes) override {
    const Change change(fs_, path_);
    BeforeWrite(change, bytes, UINT64_MAX);
    return file_->Truncate(bytes);
  }
  absl::StatusOr<size_t> ReadAt(uint64_t offset, size_t bytes, char* out) override {
    return file_->ReadAt(offset, bytes, out);
  }
  absl::Status Sync() override { return file_->Sync(); }
  void StartWriteback(uint64_t at, uint64_t bytes) override { file_->StartWriteback(at, bytes); }
  absl::StatusOr<bool> AwaitWriteback() override { return file_->AwaitWriteback(); }
  absl::Status Allocate(uint64_t bytes) override { return file_->Allocate(bytes); }
  void ReleaseZeros(uint64_t at, uint64_t bytes) override { file_->ReleaseZeros(at, bytes); }
  absl::StatusOr<uint64_t> Size() override { return file_->Size(); }
  void DropCached() override { file_->DropCached(); }
  void StartRead(uint64_t at, uint64_t bytes) override { file_->StartRead(at, bytes); }
  int descriptor() const override { return file_->descriptor(); }

 private:
  void BeforeWrite(const Change& change, uint64_t begin, uint64_t end) {
    if (change.record != nullptr) change.record->BeforeOverwrite(*file_, begin, end);
    if (kind_ != Kind::kContainer || appending_ || begin < chunkserver::kContainerPrefixBytes) {
      return;
    }
    appending_ = true;
    if (change.record != nullptr) change.record->Exclude(path_);
    absl::MutexLock lock(&fs_.mu_);
    fs_.appending_.insert(path_);
  }

  HoldingFileSystem& fs_;
  const std::string path_;
  const Kind kind_;
  const std::unique_ptr<File> file_;
  bool appending_ = false;
};

void HoldingFileSystem::SetHeld(bool held) {
  absl::MutexLock lock(&mu_);
  if (!files_are_held.exchange(held)) violation_.clear();
}

std::string HoldingFileSystem::TakeViolation() {
  absl::MutexLock lock(&mu_);
  return std::exchange(violation_, "");
}

uint64_t HoldingFileSystem::HiddenBytes(const std::string& directory) const {
  absl::MutexLock lock(&mu_);
  const auto it = hidden_bytes_.find(directory);
  return it == hidden_bytes_.end() ? 0 : it->second;
}

bool HoldingFileSystem::IsHidden(const std::string& path) const {
  if (!any_hidden_) return false;
  absl::MutexLock lock(&mu_);
  return hidden_.contains(path);
}

bool HoldingFileSystem::Hide(const std::string& path, uint64_t bytes) {
  absl::MutexLock lock(&mu_);
  if (!files_are_held) return false;
  if (hidden_.size() >= kHiddenTransientMax && !HasData(KindOf(path))) return false;
  if (hidden_.emplace(path, bytes).second) hidden_bytes_[DiskOf(path)] += bytes;
  any_hidden_ = true;
  return true;
}

void HoldingFileSystem::Unhide(const std::string& path) {
  absl::MutexLock lock(&mu_);
  if (const auto entry = hidden_.extract(path)) hidden_bytes_[DiskOf(path)] -= entry.mapped();
  any_hidden_ = !hidden_.empty();
}

void HoldingFileSystem::RemoveHidden() {
  for (std::string path;;) {
    {
      absl::MutexLock lock(&mu_);
      if (files_are_held || hidden_.empty()) return;
      path = hidden_.begin()->first;
    }
    const Change change(*this, path);
    if (!IsHidden(path)) continue;
    base_.Remove(path).IgnoreError();  // as after a crash
    Unhide(path);
  }
}

absl::Status HoldingFileSystem::Pause(
    const std::vector<std::string>& directories, absl::Duration limit,
    const std::shared_ptr<ChangeRecord>& record,
    absl::FunctionRef<absl::Status(const std::set<std::string>&)> look) {
  // A change on a failed disk may never end.
  const auto is_quiet = [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return absl::c_none_of(changing_, [&](const std::string* path) {
      return absl::c_any_of(directories, [&](const std::string& directory) {
        return absl::StartsWith(*path, JoinPath(directory, ""));
      });
    });
  };
  absl::ReleasableMutexLock beginning(&mu_);
  paused_ = true;
  pause_end_ = RealClock().SteadyNow() + limit;
  const bool quiet = changed_.WaitFor(mu_, limit, is_quiet);
  const std::set<std::string> appending = appending_;
  for (const std::string& path : appending) record->Exclude(path);
  for (const auto& [path, bytes] : hidden_) {
    if (HasData(KindOf(path))) record->Exclude(path);
  }
  record_ = record;
  beginning.Release();

  absl::Status status = quiet ? look(appending) : absl::OkStatus();

  absl::MutexLock lock(&mu_);
  changed_.NotifyAll();
  if (std::exchange(paused_, false) && quiet) return status;
  return absl::DeadlineExceededError("the disks are too busy or too slow; try again later");
}

absl::StatusOr<std::unique_ptr<File>> HoldingFileSystem::Open(const std::string& path,
                                                              OpenMode mode) {
  if (mode == OpenMode::kRead) {
    if (IsHidden(path)) return WasRemoved(path);
    return base_.Open(path, mode);
  }
  const Change change(*this, path);
  const bool hidden = IsHidden(path);
  const bool transient = KindOf(path) == Kind::kTransient;
  // Files with data get their names only by a rename or a link.
  if (hidden && (mode == OpenMode::kReadWrite || !transient)) return WasRemoved(path);
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, base_.Open(path, hidden ? OpenMode::kCreate : mode));
  if (hidden) {
    RETURN_IF_ERROR(file->Truncate(0));
    Unhide(path);
  }
  if (transient) return file;
  return std::make_unique<WritableFile>(*this, path, std::move(file));
}

absl::Status HoldingFileSystem::Move(const std::string& from, const std::string& to,
                                     bool exclusive) {
  const Change change(*this, to);
  if (IsHidden(from)) return WasRemoved(from);
  if (change.record != nullptr && HasData(KindOf(to)) && !base_.Exists(to).value_or(true)) {
    change.record->Exclude(to);
  }
  if (files_are_held && (HasData(KindOf(from)) || absl::EndsWith(to, kBootEpochPath))) {
    absl::MutexLock lock(&mu_);
    violation_ = HasData(KindOf(from))
                     ? absl::StrCat(from, " was moved to quarantine")
                     : absl::StrCat("the disk ", DiskOf(to), " was added or has returned");
  }
  // A chunk that returns has the same content as the hidden file that it replaces.
  const bool hidden = IsHidden(to);
  RETURN_IF_ERROR(exclusive && !hidden ? base_.RenameExclusive(from, to) : base_.Rename(from, to));
  if (hidden) Unhide(to);
  if (files_are_held && KindOf(from) == Kind::kTransient &&
      base_.Open(from, OpenMode::kCreateExclusive).ok() && !Hide(from, 0)) {
    base_.Remove(from).IgnoreError();
  }
  return absl::OkStatus();
}

absl::Status HoldingFileSystem::Link(const std::string& from, const std::string& to) {
  const Change change(*this, to);
  if (IsHidden(from)) return WasRemoved(from);
  if (change.record != nullptr && !base_.Exists(to).value_or(true)) change.record->Exclude(to);
  return base_.Link(from, to);
}

absl::Status HoldingFileSystem::Remove(const std::string& path) {
  const Change change(*this, path);
  if (IsHidden(path)) return WasRemoved(path);
  if (files_are_held && KindOf(path) != Kind::kOther) {
    ASSIGN_OR_RETURN(const uint64_t bytes, base_.FileSize(path));
    if (Hide(path, bytes)) return absl::OkStatus();
  }
  return base_.Remove(path);
}

absl::Status HoldingFileSystem::CreateDir(const std::string& path) {
  const Change change(*this, path);
  return base_.CreateDir(path);
}

absl::StatusOr<std::vector<std::string>> HoldingFileSystem::List(const std::string& path) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, base_.List(path));
  if (any_hidden_) {
    std::erase_if(names, [&](const std::string& name) { return IsHidden(JoinPath(path, name)); });
  }
  return names;
}

absl::StatusOr<bool> HoldingFileSystem::Exists(const std::string& path) {
  if (IsHidden(path)) return false;
  return base_.Exists(path);
}

absl::StatusOr<uint64_t> HoldingFileSystem::FileSize(const std::string& path) {
  if (IsHidden(path)) return WasRemoved(path);
  return base_.FileSize(path);
}

absl::StatusOr<ChangeRecord::FileId> ChangeRecord::IdOf(const File& file) {
  struct stat info = {};
  if (fstat(file.descriptor(), &info) != 0) return absl::ErrnoToStatus(errno, "fstat");
  return FileId(info.st_dev, info.st_ino);
}

absl::Status ChangeRecord::Watch(const File& file, uint64_t bytes) {
  ASSIGN_OR_RETURN(const FileId id, IdOf(file));
  absl::MutexLock lock(&mu_);
  watched_[id].bytes = bytes;
  return absl::OkStatus();
}

void ChangeRecord::BeforeOverwrite(File& file, uint64_t begin, uint64_t end) {
  const FileId id = IdOf(file).value_or(FileId());
  {
    absl::MutexLock lock(&mu_);
    const auto it = watched_.find(id);
    end = it == watched_.end() ? 0 : std::min(end, it->second.bytes);
  }
  if (begin >= end) return;
  std::string data(end - begin, '\0');
  const absl::Status read = file.ReadAt(begin, data.size(), data.data()).status();
  absl::MutexLock lock(&mu_);
  if (const auto it = watched_.find(id); it != watched_.end()) {
    it->second.status.Update(read);
    it->second.overwritten.push_back({begin, std::move(data)});
  }
}

absl::StatusOr<std::vector<ChangeRecord::Overwritten>> ChangeRecord::EndWatch(const File& file) {
  ASSIGN_OR_RETURN(const FileId id, IdOf(file));
  absl::MutexLock lock(&mu_);
  Watched watched = std::move(watched_[id]);
  watched_.erase(id);
  RETURN_IF_ERROR(watched.status);
  return std::move(watched.overwritten);
}

void ChangeRecord::Exclude(const std::string& path) {
  absl::MutexLock lock(&mu_);
  excluded_.insert(path);
}

bool ChangeRecord::IsExcluded(const std::string& path) const {
  absl::MutexLock lock(&mu_);
  return excluded_.contains(path);
}

}  // namespace ballast::hold
