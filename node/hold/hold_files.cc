// SPDX-License-Identifier: Apache-2.0
#include "node/hold/hold_files.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/directory_replacement.h"
#include "node/hold/hardware_mark.h"

namespace ballast::hold {
namespace {

constexpr char kActiveName[] = "active";
constexpr char kRunMarkPath[] = "chunkserver/lock";
constexpr char kStartMarkPath[] = "chunkserver/origin";
constexpr char kHardwareMarkPath[] = "chunkserver/hardware";

bool IsHexName(const std::string& name, size_t digits = 16) {
  return name.size() == digits && name.find_first_not_of("0123456789abcdef") == std::string::npos;
}

absl::StatusOr<std::vector<std::string>> ListHexNames(const std::string& path, size_t digits = 16) {
  auto names = PosixFileSystem().List(path);
  if (absl::IsNotFound(names.status())) return std::vector<std::string>();
  if (names.ok()) std::erase_if(*names, [&](const auto& name) { return !IsHexName(name, digits); });
  return names;
}

uint64_t Nanoseconds(const struct statx_timestamp& time) {
  return static_cast<uint64_t>(time.tv_sec) * 1'000'000'000 + time.tv_nsec;
}

std::string OpenMarkPath(const std::string& host, const std::string& name) {
  return JoinPath(host, "hold-" + name);
}

RunMark ReadMark(const std::string& path) {
  const auto recorded = DecodeIdentity(ReadFile(PosixFileSystem(), path, KiB(1)).value_or(""));
  const auto found = IdentityOf(path);
  struct stat info = {};
  if (!recorded.has_value() || !found.ok() || stat(path.c_str(), &info) != 0) return RunMark::kNone;
  // Writing the mark has advanced the change time, together with the modification time.
  if (found->born_ns == 0 && info.st_ctime == info.st_mtime) return RunMark::kOwn;
  return JudgeOrigin(*recorded, *found) == Origin::kCopy ? RunMark::kCopied : RunMark::kOwn;
}

// A chunk server is formatted only in an empty directory.
bool HasChunkServer(const std::string& directory) {
  return PosixFileSystem().Exists(JoinPath(directory, "chunkserver/identity")).value_or(false);
}

// A new file each time, so that a copy is also found when it is written over the original.
absl::Status ReplaceMark(FileSystem& fs, const std::string& path) {
  const std::string next = path + ".tmp";
  fs.Remove(next).IgnoreError();
  ASSIGN_OR_RETURN(const auto file, fs.Open(next, OpenMode::kCreate));
  ASSIGN_OR_RETURN(const FileIdentity identity, IdentityOf(next));
  RETURN_IF_ERROR(file->WriteAt(0, EncodeIdentity(identity)));
  RETURN_IF_ERROR(file->Sync());
  return fs.Rename(next, path);
}

}  // namespace

std::string HoldName(uint64_t id) { return absl::StrFormat("%016x", id); }

std::string HoldPath(const std::string& directory, const std::string& name) {
  return JoinPath(JoinPath(directory, kHoldsName), name);
}

std::vector<std::string> ReadActiveHolds(const std::string& directory) {
  std::vector<std::string> names = absl::StrSplit(
      ReadFile(PosixFileSystem(), HoldPath(directory, kActiveName), KiB(4)).value_or(""), '\n');
  std::erase_if(names, [](const std::string& name) { return !IsHexName(name); });
  return names;
}

absl::Status WriteActiveHolds(const std::string& directory, const std::vector<std::string>& names) {
  FileSystem& fs = PosixFileSystem();
  const std::string path = HoldPath(directory, kActiveName);
  if (!names.empty()) return WriteFileAtomically(fs, path, absl::StrJoin(names, "\n") + "\n");
  // The file stays, so that a later rsync without --delete overwrites the list in an earlier copy.
  const absl::StatusOr<uint64_t> bytes = fs.FileSize(path);
  if (absl::IsNotFound(bytes.status()) || bytes.value_or(1) == 0) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kReadWrite));
  RETURN_IF_ERROR(file->Truncate(0));
  return file->Sync();
}

absl::Status DiscardHolds(const std::string& directory) {
  RETURN_IF_ERROR(WriteActiveHolds(directory, {}));
  ASSIGN_OR_RETURN(const auto names, ListHexNames(JoinPath(directory, kHoldsName)));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(RemoveTree(PosixFileSystem(), HoldPath(directory, name)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> ListDataFiles(const std::string& directory) {
  constexpr char kChunks[] = "chunkserver/chunks";
  ASSIGN_OR_RETURN(auto parents, ListHexNames(JoinPath(directory, kChunks), 2));
  for (std::string& parent : parents) parent = JoinPath(kChunks, parent);
  parents.emplace_back(kContainersPath);
  std::vector<std::string> paths;
  for (const std::string& parent : parents) {
    ASSIGN_OR_RETURN(const auto names, ListHexNames(JoinPath(directory, parent)));
    for (const std::string& name : names) paths.push_back(JoinPath(parent, name));
  }
  return paths;
}

absl::Status CreateDirectories(const std::string& path) {
  absl::Status created = PosixFileSystem().CreateDir(path);
  if (!absl::IsNotFound(created) || ParentPath(path) == path) return created;
  RETURN_IF_ERROR(CreateDirectories(ParentPath(path)));
  return PosixFileSystem().CreateDir(path);
}

absl::StatusOr<FileIdentity> IdentityOf(const std::string& path) {
  struct statx info = {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_BASIC_STATS | STATX_BTIME, &info) != 0) {
    return absl::ErrnoToStatus(errno, "stat " + path);
  }
  return FileIdentity{
      .inode = info.stx_ino,
      .born_ns = (info.stx_mask & STATX_BTIME) != 0 ? Nanoseconds(info.stx_btime) : 0,
      .changed_ns = Nanoseconds(info.stx_ctime)};
}

void MarkRunning(const std::string& directory, bool running) {
  const std::string path = JoinPath(directory, kRunMarkPath);
  const auto file = PosixFileSystem().Open(path, OpenMode::kReadWrite);
  const auto identity = IdentityOf(path);
  if (file.ok() && (*file)->Truncate(0).ok() && running && identity.ok()) {
    (*file)->WriteAt(0, EncodeIdentity(*identity)).IgnoreError();
  }
}

RunMark ReadRunMark(const std::string& directory) {
  return ReadMark(JoinPath(directory, kRunMarkPath));
}

void RenewStartMark(const std::string& directory) {
  if (!HasChunkServer(directory)) return;
  FileSystem& fs = PosixFileSystem();
  const std::string path = JoinPath(directory, kStartMarkPath);
  RenewHardwareMark(JoinPath(directory, kHardwareMarkPath));
  // Or a full disk would end the sessions at every start.
  if (!ReplaceMark(fs, path).ok() && HasLostStartMark(directory)) fs.Remove(path).IgnoreError();
  fs.SyncDir(ParentPath(path)).IgnoreError();
}

void ClearStartMark(const std::string& directory) {
  if (!HasChunkServer(directory)) return;
  FileSystem& fs = PosixFileSystem();
  const std::string path = JoinPath(directory, kStartMarkPath);
  const auto file = fs.Open(path, OpenMode::kCreate);
  if (file.ok() && (*file)->Truncate(0).ok()) (*file)->Sync().IgnoreError();
  fs.SyncDir(ParentPath(path)).IgnoreError();
}

bool HasLostStartMark(const std::string& directory) {
  const std::string path = JoinPath(directory, kStartMarkPath);
  return IsMarkOfOtherHardware(JoinPath(directory, kHardwareMarkPath)) ||
         (PosixFileSystem().Exists(path).value_or(false) && ReadMark(path) != RunMark::kOwn);
}

absl::StatusOr<std::unique_ptr<FileLock>> MarkOpen(const std::string& host,
                                                   const std::string& name) {
  if (host.empty()) return std::unique_ptr<FileLock>();
  FileSystem& fs = PosixFileSystem();
  const std::string path = OpenMarkPath(host, name);
  ASSIGN_OR_RETURN(std::unique_ptr<FileLock> lock, fs.Lock(path));
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(const FileIdentity identity, IdentityOf(path));
  RETURN_IF_ERROR(file->WriteAt(0, EncodeIdentity(identity)));
  RETURN_IF_ERROR(file->Sync());
  RETURN_IF_ERROR(fs.SyncDir(host));
  return lock;
}

absl::Status MarkEnded(const std::string& host, const std::string& name) {
  FileSystem& fs = PosixFileSystem();
  const std::string path = OpenMarkPath(host, name);
  if (host.empty() || !fs.Exists(path).value_or(false)) return absl::OkStatus();
  RETURN_IF_ERROR(RemoveTree(fs, path));
  return fs.SyncDir(host);
}

// A backup of the whole machine has a copy of the mark, which does not count.
bool WasInterrupted(const std::string& host, const std::string& name) {
  const std::string path = OpenMarkPath(host, name);
  return !host.empty() && ReadMark(path) == RunMark::kOwn && PosixFileSystem().Lock(path).ok();
}

}  // namespace ballast::hold
