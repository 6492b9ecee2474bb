// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/mirrored_file_system.h"

#include <sys/stat.h>

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/env/files/forwarding_file_system.h"
#include "common/raft/storage/member_folder.h"

namespace ballast::mirror {
namespace {

constexpr size_t kDeferredBytesMax = MiB(4);
constexpr uint64_t kSmallRequestBytes = KiB(64);

// An open file keeps accepting writes after its directory was deleted, moved or unmounted.
absl::Status CheckReachable(FileSystem& fs, const File& file, const std::string& path) {
  struct stat by_name;
  struct stat by_descriptor;
  const bool reachable =
      file.descriptor() < 0
          ? fs.Exists(path).value_or(false)
          : stat(path.c_str(), &by_name) == 0 && fstat(file.descriptor(), &by_descriptor) == 0 &&
                by_name.st_dev == by_descriptor.st_dev && by_name.st_ino == by_descriptor.st_ino;
  return reachable ? absl::OkStatus() : DiskGone();
}

}  // namespace

// The copies of one open file. A disk that becomes a member later opens its copy on first use.
struct MirroredFileSystem::Handles {
  Handles(DiskSet& set, std::string relative, OpenMode open_mode)
      : disks(set),
        mode(open_mode == OpenMode::kRead ? open_mode : OpenMode::kReadWrite),
        name(std::move(relative)) {}

  std::string Name() {
    absl::MutexLock lock(&mu);
    return name;
  }
  std::string PathOn(size_t disk) { return JoinPath(disks.path(disk), Name()); }

  absl::StatusOr<std::shared_ptr<File>> On(size_t disk, OpenMode how) {
    {
      absl::MutexLock lock(&mu);
      if (const auto found = files.find(disk); found != files.end()) return found->second;
    }
    ASSIGN_OR_RETURN(std::shared_ptr<File> file, disks.fs().Open(PathOn(disk), how));
    absl::MutexLock lock(&mu);
    return files.emplace(disk, std::move(file)).first->second;
  }

  DiskSet& disks;
  const OpenMode mode;
  absl::Mutex mu;
  std::string name ABSL_GUARDED_BY(mu);
  std::map<size_t, std::shared_ptr<File>> files ABSL_GUARDED_BY(mu);
};

class MirroredFileSystem::MirroredFile final : public File {
 public:
  MirroredFile(MirroredFileSystem& owner, std::shared_ptr<Handles> handles)
      : owner_(owner), handles_(std::move(handles)) {
    absl::MutexLock lock(&owner_.mu_);
    owner_.open_.insert(handles_);
  }

  ~MirroredFile() override {
    Flush().IgnoreError();  // nothing was promised of unsynced writes
    absl::MutexLock lock(&owner_.mu_);
    owner_.open_.erase(handles_);
  }

  // A write into allocated space travels with the next call, normally Sync, so that a write to a log
  // wakes each disk's thread once. Not when space is low: a copy-on-write file system may then
  // refuse it, which the caller can retry only if it is told now.
  absl::Status WriteAt(uint64_t offset, absl::string_view data) override {
    const uint64_t end = offset + data.size();
    if (end <= allocated_bytes_ && deferred_bytes_ + data.size() <= kDeferredBytesMax &&
        owner_.ample_members_ > 1) {
      deferred_.emplace_back(offset, data);
      deferred_bytes_ += data.size();
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(Flush());
    return Change(ByteRange{offset, end}, owner_.AgreementFor(data.size()),
                  [offset, bytes = std::string(data)](File& file, size_t) {
                    return file.WriteAt(offset, bytes);
                  });
  }

  absl::Status Sync() override {
    return Change(std::nullopt, Agreement::kStrict,
                  [handles = handles_](File& file, size_t disk) -> absl::Status {
                    RETURN_IF_ERROR(file.Sync());
                    return CheckReachable(handles->disks.fs(), file, handles->PathOn(disk));
                  });
  }

  absl::Status Truncate(uint64_t bytes) override {
    allocated_bytes_ = std::min(allocated_bytes_, bytes);
    return Change(ByteRange{.begin = bytes}, Agreement::kStrict,
                  [bytes](File& file, size_t) { return file.Truncate(bytes); });
  }

  absl::Status Allocate(uint64_t bytes) override {
    RETURN_IF_ERROR(Flush());
    RETURN_IF_ERROR(
        Change(ByteRange{0, 0}, owner_.AgreementFor(bytes), [bytes](File& file, size_t) {
          return bytes == 0 ? absl::OkStatus() : file.Allocate(bytes);
        }));
    allocated_bytes_ = std::max(allocated_bytes_, bytes);
    return absl::OkStatus();
  }

  absl::StatusOr<size_t> ReadAt(uint64_t offset, size_t bytes, char* out) override {
    RETURN_IF_ERROR(Flush());
    std::map<size_t, absl::StatusOr<std::shared_ptr<File>>> files;
    {
      absl::ReaderMutexLock gate(&owner_.gate_);  // not during the read, which has no timeout
      for (const size_t disk : owner_.disks_.members()) {
        files[disk] = handles_->On(disk, handles_->mode);
      }
    }
    absl::StatusOr<size_t> read;
    std::vector<std::pair<size_t, absl::Status>> failed;
    for (const auto& [disk, file] : files) {
      read = file.ok() ? (*file)->ReadAt(offset, bytes, out) : file.status();
      if (read.ok()) {
        for (const auto& [other, problem] : failed) owner_.disks_.Drop(other, problem);
        break;
      }
      failed.emplace_back(disk, read.status());
    }
    return read;
  }

  absl::StatusOr<uint64_t> Size() override {
    RETURN_IF_ERROR(Flush());
    return owner_.FileSize(JoinPath(owner_.root_, handles_->Name()));
  }

  void StartWriteback(uint64_t, uint64_t) override {}

 private:
  using Writes = std::vector<std::pair<uint64_t, std::string>>;
  using FileJob = std::function<absl::Status(File&, size_t disk)>;

  absl::Status Flush() {
    return deferred_.empty() ? absl::OkStatus()
                             : Change(std::nullopt, Agreement::kStrict,
                                      [](File&, size_t) { return absl::OkStatus(); });
  }

  // Runs the deferred writes and then `job` on every member.
  absl::Status Change(std::optional<ByteRange> range, Agreement agreement, FileJob job) {
    const auto work = std::make_shared<const std::pair<Writes, FileJob>>(
        std::exchange(deferred_, {}), std::move(job));
    deferred_bytes_ = 0;
    absl::ReaderMutexLock gate(&owner_.gate_);
    absl::Status status = owner_.disks_.RunOnMembers(
        [handles = handles_, work](size_t disk) -> absl::Status {
          ASSIGN_OR_RETURN(const auto file, handles->On(disk, handles->mode));
          for (const auto& [offset, data] : work->first) {
            RETURN_IF_ERROR(file->WriteAt(offset, data));
          }
          return work->second(*file, disk);
        },
        agreement);
    const std::string name = handles_->Name();
    for (const auto& [offset, data] : work->first) {
      owner_.NoteChange(name, {offset, offset + data.size()});
    }
    if (range.has_value()) owner_.NoteChange(name, *range);
    // Deferred writes were reported as done, so no later Sync may succeed without them.
    if (!work->first.empty()) lost_writes_.Update(status);
    status.Update(lost_writes_);
    return status;
  }

  MirroredFileSystem& owner_;
  const std::shared_ptr<Handles> handles_;
  uint64_t allocated_bytes_ = 0;
  Writes deferred_;
  size_t deferred_bytes_ = 0;
  absl::Status lost_writes_;
};

std::string MirroredFileSystem::Relative(const std::string& path) const {
  CHECK(absl::StartsWith(path, root_)) << path;
  return std::string(absl::StripPrefix(absl::StripPrefix(path, root_), "/"));
}

Agreement MirroredFileSystem::AgreementFor(uint64_t bytes) const {
  return bytes <= kSmallRequestBytes && ample_members_ > 0 ? Agreement::kStrict
                                                           : Agreement::kRetryable;
}

void MirroredFileSystem::NoteChange(const std::string& name, ByteRange range) {
  absl::MutexLock lock(&mu_);
  if (!changes_.has_value()) return;
  ByteRange& known = changes_->emplace(name, range).first->second;
  known = {std::min(known.begin, range.begin), std::max(known.end, range.end)};
}

Changes MirroredFileSystem::TakeChanges(bool keep_tracking) {
  absl::MutexLock lock(&mu_);
  Changes changes = std::exchange(changes_, std::nullopt).value_or(Changes());
  if (keep_tracking) changes_.emplace();
  return changes;
}

std::vector<std::string> MirroredFileSystem::OpenSegments() {
  std::vector<std::string> names;
  absl::MutexLock lock(&mu_);
  for (const auto& handles : open_) {
    std::string name = handles->Name();
    if (absl::StrContains(name, "/log/wal/") && !absl::EndsWith(name, ".tmp")) {
      names.push_back(std::move(name));
    }
  }
  return names;
}

void MirroredFileSystem::CloseFiles(size_t disk) {
  std::vector<std::shared_ptr<File>> closed;  // after the locks are released
  absl::MutexLock lock(&mu_);
  for (const auto& handles : open_) {
    absl::MutexLock own(&handles->mu);
    if (auto node = handles->files.extract(disk)) closed.push_back(std::move(node.mapped()));
  }
}

absl::Status MirroredFileSystem::RunOnPath(const std::string& path, PathJob<absl::Status> job,
                                           Agreement agreement) {
  absl::ReaderMutexLock gate(&gate_);
  return disks_.RunOnMembers(
      [&disks = disks_, name = Relative(path), job = std::move(job)](size_t disk) {
        return job(disks.fs(), name.empty() ? disks.path(disk) : JoinPath(disks.path(disk), name));
      },
      agreement);
}

template <typename Value>
absl::StatusOr<std::vector<Value>> MirroredFileSystem::Ask(const std::string& path,
                                                           PathJob<absl::StatusOr<Value>> job) {
  const auto shared = std::make_shared<std::pair<absl::Mutex, std::vector<Value>>>();
  RETURN_IF_ERROR(RunOnPath(
      path,
      [shared, job = std::move(job)](FileSystem& fs, const std::string& real) -> absl::Status {
        ASSIGN_OR_RETURN(Value value, job(fs, real));
        absl::MutexLock lock(&shared->first);
        shared->second.push_back(std::move(value));
        return absl::OkStatus();
      },
      Agreement::kIfPresent));
  absl::MutexLock lock(&shared->first);
  return shared->second;
}

absl::StatusOr<std::unique_ptr<File>> MirroredFileSystem::Open(const std::string& path,
                                                               OpenMode mode) {
  const auto handles = std::make_shared<Handles>(disks_, Relative(path), mode);
  absl::ReaderMutexLock gate(&gate_);
  RETURN_IF_ERROR(disks_.RunOnMembers(
      [handles, mode](size_t disk) { return handles->On(disk, mode).status(); }, AgreementFor(0)));
  return std::make_unique<MirroredFile>(*this, handles);
}

absl::Status MirroredFileSystem::Move(const std::string& from, const std::string& to,
                                      bool exclusive) {
  const std::string source = Relative(from);
  const std::string target = Relative(to);
  absl::ReaderMutexLock gate(&gate_);
  const absl::Status moved = disks_.RunOnMembers(
      [&disks = disks_, source, target, exclusive](size_t disk) {
        return std::invoke(exclusive ? &FileSystem::RenameExclusive : &FileSystem::Rename,
                           disks.fs(), JoinPath(disks.path(disk), source),
                           JoinPath(disks.path(disk), target));
      },
      Agreement::kStrict);
  NoteChange(source, {});
  NoteChange(target, {});
  RETURN_IF_ERROR(moved);
  absl::MutexLock lock(&mu_);
  for (const auto& handles : open_) {
    absl::MutexLock own(&handles->mu);
    if (handles->name == source) handles->name = target;
  }
  return absl::OkStatus();
}

absl::Status MirroredFileSystem::Rename(const std::string& from, const std::string& to) {
  return Move(from, to, /*exclusive=*/false);
}

absl::Status MirroredFileSystem::RenameExclusive(const std::string& from, const std::string& to) {
  return Move(from, to, /*exclusive=*/true);
}

absl::Status MirroredFileSystem::Remove(const std::string& path) {
  absl::Status removed = RunOnPath(path, &FileSystem::Remove, Agreement::kIfPresent);
  NoteChange(Relative(path), {});  // the name may be used again before the next pass
  return removed;
}

absl::Status MirroredFileSystem::CreateDir(const std::string& path) {
  return RunOnPath(path, &FileSystem::CreateDir, Agreement::kRetryable);
}

absl::Status MirroredFileSystem::SyncDir(const std::string& path) {
  return RunOnPath(path, &FileSystem::SyncDir, Agreement::kStrict);
}

absl::StatusOr<std::vector<std::string>> MirroredFileSystem::List(const std::string& path) {
  ASSIGN_OR_RETURN(const auto lists, Ask<std::vector<std::string>>(path, &FileSystem::List));
  std::set<std::string> names;
  for (const auto& list : lists) names.insert(list.begin(), list.end());
  names.erase(kMirroredMarker);
  return std::vector<std::string>(names.begin(), names.end());
}

absl::StatusOr<bool> MirroredFileSystem::Exists(const std::string& path) {
  if (path == JoinPath(ParentPath(path), kMirroredMarker)) return false;
  ASSIGN_OR_RETURN(const auto answers, Ask<bool>(path, &FileSystem::Exists));
  return absl::c_linear_search(answers, true);
}

// The longest: after a write that met a full disk, the caller must see that there is a remainder.
absl::StatusOr<uint64_t> MirroredFileSystem::FileSize(const std::string& path) {
  ASSIGN_OR_RETURN(const auto sizes, Ask<uint64_t>(path, &FileSystem::FileSize));
  return *absl::c_max_element(sizes);
}

absl::StatusOr<std::unique_ptr<FileLock>> MirroredFileSystem::Lock(const std::string&) {
  return std::make_unique<FileLock>();
}

absl::StatusOr<SpaceInfo> MirroredFileSystem::Space(const std::string& path) {
  ASSIGN_OR_RETURN(const auto spaces, Ask<SpaceInfo>(path, &FileSystem::Space));
  ample_members_ = absl::c_count_if(spaces, HasAmpleSpace);
  SpaceInfo least = spaces.front();
  for (const SpaceInfo& space : spaces) {
    least.capacity_bytes = std::min(least.capacity_bytes, space.capacity_bytes);
    least.free_bytes = std::min(least.free_bytes, space.free_bytes);
  }
  return least;
}

namespace {

class TimedCaller {
 public:
  explicit TimedCaller(DiskSet& disks) : disks_(disks) {}

  // Invokes the function with copies of the arguments, because the call may be abandoned.
  template <typename Function, typename... Arguments>
  auto Call(size_t disk, const Function& function, const Arguments&... arguments) {
    using Result = std::invoke_result_t<Function, const Arguments&...>;
    const auto result = std::make_shared<Result>();
    if (timeouts_[disk].ok() || !disks_.busy(disk)) {
      const DiskSet::Job job = [=](size_t) {
        *result = std::invoke(function, arguments...);
        return absl::OkStatus();
      };
      timeouts_[disk] = disks_.Run({disk}, job).front();
    }
    if (timeouts_[disk].ok()) return std::move(*result);
    disks_.Drop(disk, timeouts_[disk]);
    return Result(timeouts_[disk]);
  }

 private:
  DiskSet& disks_;
  std::map<size_t, absl::Status> timeouts_;  // by disk
};

class TimedFile final : public File {
 public:
  TimedFile(TimedCaller& caller, size_t disk, std::shared_ptr<File> file)
      : caller_(caller), disk_(disk), file_(std::move(file)) {}

  absl::Status WriteAt(uint64_t offset, absl::string_view data) override {
    return caller_.Call(disk_, &File::WriteAt, file_, offset, std::string(data));
  }
  absl::StatusOr<size_t> ReadAt(uint64_t offset, size_t bytes, char* out) override {
    const auto buffer = std::make_shared<std::string>(bytes, '\0');
    ASSIGN_OR_RETURN(const size_t read, caller_.Call(disk_, [file = file_, buffer, offset] {
      return file->ReadAt(offset, buffer->size(), buffer->data());
    }));
    return buffer->copy(out, read);
  }
  absl::Status Sync() override { return caller_.Call(disk_, &File::Sync, file_); }
  absl::Status Truncate(uint64_t bytes) override {
    return caller_.Call(disk_, &File::Truncate, file_, bytes);
  }
  absl::Status Allocate(uint64_t bytes) override {
    return caller_.Call(disk_, &File::Allocate, file_, bytes);
  }
  absl::StatusOr<uint64_t> Size() override { return caller_.Call(disk_, &File::Size, file_); }
  void StartWriteback(uint64_t, uint64_t) override {}
  void DropCached() override {
    const auto drop = [file = file_] {
      file->DropCached();
      return absl::OkStatus();
    };
    caller_.Call(disk_, drop).IgnoreError();
  }

 private:
  TimedCaller& caller_;
  const size_t disk_;
  const std::shared_ptr<File> file_;
};

class TimedFileSystem final : public ForwardingFileSystem<TimedFileSystem> {
 public:
  explicit TimedFileSystem(DiskSet& disks) : disks_(disks), caller_(disks) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    ASSIGN_OR_RETURN(std::unique_ptr<File> file, Call(&FileSystem::Open, path, mode));
    return std::make_unique<TimedFile>(caller_, DiskOf(path), std::move(file));
  }

 private:
  friend ForwardingFileSystem;

  template <typename Result, typename... Parameters, typename... Arguments>
  Result Call(Result (FileSystem::*method)(Parameters...), const std::string& path,
              const Arguments&... arguments) {
    return caller_.Call(DiskOf(path), method, &disks_.fs(), path, arguments...);
  }

  // The innermost, since one disk may be mounted below another.
  size_t DiskOf(std::string path) const {
    for (;; path = ParentPath(path)) {
      for (size_t disk = 0; disk < disks_.size(); ++disk) {
        if (disks_.path(disk) == path) return disk;
      }
      CHECK(path != ParentPath(path));
    }
  }

  DiskSet& disks_;
  TimedCaller caller_;
};

}  // namespace

std::unique_ptr<FileSystem> MakeTimedFileSystem(DiskSet& disks) {
  return std::make_unique<TimedFileSystem>(disks);
}

namespace {

// Above the point where a log refuses to grow, and below what chunk servers leave free.
uint64_t LowWater(const SpaceInfo& space, uint64_t copy_bytes) {
  return std::max(std::min(MiB(16), space.capacity_bytes / 64), copy_bytes / 16);
}

bool CanTakeCopy(const Candidate& disk, uint64_t copy_bytes) {
  return disk.usable && disk.intent == Intent::kUse &&
         disk.space.free_bytes >= SpaceForCopy(disk.space, copy_bytes);
}

// A disk with this intent is needed while better ones have fewer copies.
uint32_t CopiesWanted(Intent intent, uint32_t replicas) {
  if (intent == Intent::kVacate) return 1;
  return std::max(replicas, intent == Intent::kUse ? 2U : 1U);
}

std::vector<size_t> ChooseDisks(const std::vector<Candidate>& disks, uint32_t replicas,
                                uint64_t copy_bytes, size_t dedicated_count) {
  std::vector<size_t> left;
  for (size_t i = 0; i < disks.size(); ++i) {
    if (disks[i].member || CanTakeCopy(disks[i], copy_bytes)) left.push_back(i);
  }
  const auto full = [&](size_t i) {
    return disks[i].space.free_bytes < LowWater(disks[i].space, copy_bytes);
  };
  std::vector<size_t> chosen;
  const auto rank = [&](size_t i) {
    const bool shares_device = absl::c_any_of(
        chosen, [&](size_t other) { return disks[other].space.device == disks[i].space.device; });
    return std::tuple(disks[i].intent, full(i), !disks[i].dedicated, shares_device,
                      !disks[i].member, i);
  };
  while (!left.empty()) {
    const auto best =
        absl::c_min_element(left, [&](size_t a, size_t b) { return rank(a) < rank(b); });
    if (chosen.size() >= CopiesWanted(disks[*best].intent, replicas)) break;
    chosen.push_back(*best);
    left.erase(best);
    if (chosen.size() == dedicated_count &&
        absl::c_all_of(chosen, [&](size_t i) { return disks[i].dedicated; })) {
      break;
    }
  }
  const auto tight = [&](size_t i) { return full(i) || !HasAmpleSpace(disks[i].space); };
  if (chosen.size() >= std::max(replicas, 2U) && absl::c_count_if(chosen, tight) == 1) {
    std::erase_if(chosen, full);
  }
  return chosen;
}

}  // namespace

bool HasAmpleSpace(const SpaceInfo& space) { return space.free_bytes >= 8 * LowWater(space, 0); }

uint64_t SpaceForCopy(const SpaceInfo& space, uint64_t copy_bytes) {
  return copy_bytes + 2 * LowWater(space, copy_bytes);
}

bool IsReplaced(const std::vector<Candidate>& disks, size_t disk, uint32_t replicas,
                size_t dedicated_count) {
  size_t copies = 0;
  size_t dedicated = 0;
  for (size_t i = 0; i < disks.size(); ++i) {
    if (i == disk || !disks[i].member) continue;
    ++copies;
    if (disks[i].dedicated) ++dedicated;
  }
  if (copies == 0) return false;
  return copies >= CopiesWanted(disks[disk].intent, replicas) ||
         (dedicated > 0 && dedicated == dedicated_count);
}

std::optional<Step> PlanStep(const std::vector<Candidate>& disks, uint32_t replicas,
                             uint64_t copy_bytes, size_t dedicated_count) {
  const std::vector<size_t> chosen = ChooseDisks(disks, replicas, copy_bytes, dedicated_count);
  for (const size_t i : chosen) {
    if (!disks[i].member) return Step{.add = true, .disk = i};
  }
  for (size_t i = 0; i < disks.size(); ++i) {
    if (disks[i].member && !absl::c_linear_search(chosen, i)) return Step{.add = false, .disk = i};
  }
  return std::nullopt;
}

}  // namespace ballast::mirror
