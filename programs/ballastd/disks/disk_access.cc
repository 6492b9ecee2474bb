// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/disks/disk_access.h"

#include <fcntl.h>
#include <grp.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <filesystem>
#include <sstream>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/env/files/private_files.h"
#include "common/raft/storage/member_folder.h"

namespace ballast::standalone {
namespace {

constexpr std::array kOwnDirectories = {"chunkserver", "master", "shardctl", "security"};

std::vector<std::string> EntriesOf(const std::string& directory) {
  return PosixFileSystem().List(directory).value_or(std::vector<std::string>());
}

bool HasType(const std::string& path, mode_t type) {
  struct stat info = {};
  return stat(path.c_str(), &info) == 0 && (info.st_mode & S_IFMT) == type;
}

// Any one of these shows that a directory is Ballast's, also if it is damaged or half made.
bool IsOwnEntry(const std::string& directory, const std::string& name) {
  const std::array<absl::string_view, 12> files = {
      "identity", "lock",   "registry",    "fences",        "state",         "key.pem",
      "cert.pem", "ca.pem", "sealing.key", kMirroredMarker, kDetachedMarker, kClosedMarker};
  const std::string path = JoinPath(directory, name);
  if (name == "log") return HasType(JoinPath(path, "wal"), S_IFDIR) || EntriesOf(path).empty();
  if (name == "chunks" || name == "staging") return absl::EndsWith(directory, "/chunkserver");
  const bool is_named_key = absl::StartsWith(name, "sealing-") && absl::EndsWith(name, ".key");
  return (absl::c_linear_search(files, name) || is_named_key || absl::EndsWith(name, ".tmp")) &&
         !HasType(path, S_IFDIR);
}

struct Owners {
  std::map<uid_t, gid_t> users;
  std::string denied;  // the first entry of another user that this process cannot use
  uid_t denied_owner = 0;

  // Chunks are too many to visit, and whoever wrote one has also replaced the boot epoch.
  void Visit(const std::string& path, int depth) {
    struct stat info = {};
    if (lstat(path.c_str(), &info) != 0) return;
    users.emplace(info.st_uid, info.st_gid);
    if (denied.empty() && info.st_uid != geteuid() && access(path.c_str(), R_OK | W_OK) != 0 &&
        errno == EACCES) {
      denied = path;
      denied_owner = info.st_uid;
    }
    if (!S_ISDIR(info.st_mode) || depth == 0) return;
    for (const std::string& name : EntriesOf(path)) Visit(JoinPath(path, name), depth - 1);
  }
};

}  // namespace

absl::Status CheckNotForeign(const std::string& disk) {
  std::string foreign = HasType(JoinPath(disk, "mirror"), S_IFDIR) ? "mirror" : "";
  for (const char* name : kOwnDirectories) {
    const std::string directory = JoinPath(disk, name);
    const std::vector<std::string> entries = EntriesOf(directory);
    const auto is_own = [&](const std::string& entry) { return IsOwnEntry(directory, entry); };
    if (!entries.empty() && absl::c_none_of(entries, is_own)) foreign = name;
  }
  if (foreign.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(JoinPath(disk, foreign),
                   " was not created by Ballast, which needs that name; move it, or use an empty "
                   "directory"));
}

absl::Status CheckMayWrite(const std::string& disk) {
  std::string path = disk;
  while (access(path.c_str(), W_OK | X_OK) != 0) {
    if (errno == EACCES) {
      if (struct stat found = {}; stat(path.c_str(), &found) == 0 && !S_ISDIR(found.st_mode)) {
        return absl::FailedPreconditionError(absl::StrCat(path, " is not a directory"));
      }
      return absl::FailedPreconditionError(absl::StrCat(
          "permission denied: ballastd runs as user ", geteuid(), ", who cannot write to ", path,
          "; run as root: install -d -o ", geteuid(), " ", ShellWord(disk)));
    }
    if (errno != ENOENT || path == ParentPath(path)) break;
    path = ParentPath(path);
  }
  return absl::OkStatus();
}

absl::Status CheckDeviceIsNew(FileSystem& fs, const std::string& path,
                              const std::map<uint64_t, std::string>& disks) {
  std::string existing = path;
  while (!fs.Exists(existing).value_or(true)) existing = ParentPath(existing);
  if (!fs.List(existing).ok()) return absl::OkStatus();  // adding it says what is wrong
  const auto device_of = [&fs](const std::string& directory) {
    return fs.Space(directory).value_or(SpaceInfo()).device;
  };
  const uint64_t device = device_of(existing);
  const auto same = disks.find(device);
  std::string doubt;
  if (same != disks.end() && disks.size() > 1) {
    doubt = absl::StrCat("the same device as ", same->second, ", so one failure would lose both");
  } else if (same == disks.end() && device == device_of("/")) {
    doubt = "the root file system, unlike the other disks";
  }
  if (device == 0 || doubt.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      path, " is on ", doubt, "; check the path and the mount, or use --force to add it anyway"));
}

absl::StatusOr<std::string> AssumeOwnership(const std::vector<std::string>& disks) {
  constexpr int kDepth = 3;
  Owners owners;
  for (const std::string& disk : disks) {
    owners.Visit(JoinPath(disk, "mirror"), 0);
    for (const absl::string_view name : kOwnDirectories) {
      owners.Visit(JoinPath(disk, name), name == "chunkserver" ? 1 : kDepth);
    }
    if (!owners.denied.empty()) {
      return absl::FailedPreconditionError(
          absl::StrCat("permission denied: ", owners.denied, " belongs to user ",
                       owners.denied_owner, ", and ballastd runs as user ", geteuid(),
                       "; nothing is damaged. Start it as the owner, ", "or run as root: chown -R ",
                       geteuid(), " ", disk));
    }
  }
  if (geteuid() != 0 || owners.users.size() != 1 || owners.users.contains(0)) return "";
  const auto [user, group] = *owners.users.begin();
  if (setgroups(0, nullptr) != 0 || setgid(group) != 0 || setuid(user) != 0) {
    return absl::StrCat("the store belongs to user ", user, ", but new files will belong to root");
  }
  return absl::StrCat("started as root, and switched to the owner of the store, user ", user);
}

namespace {

constexpr std::array kCallsOnDescriptor = {
    SYS_read,      SYS_pread64,   SYS_write,     SYS_pwrite64,       SYS_fsync,
    SYS_fdatasync, SYS_ftruncate, SYS_fallocate, SYS_getdents64,     SYS_fstat,
    SYS_flock,     SYS_lseek,     SYS_fadvise64, SYS_sync_file_range};
constexpr std::array kCallsOnDescriptorAndPath = {
    SYS_openat,    SYS_newfstatat, SYS_statx,      SYS_mkdirat,   SYS_unlinkat, SYS_renameat,
    SYS_renameat2, SYS_linkat,     SYS_readlinkat, SYS_faccessat, SYS_fchmodat};
#ifdef SYS_open
constexpr std::array kCallsOnPath = {SYS_statfs, SYS_open,     SYS_stat,   SYS_lstat,
                                     SYS_mkdir,  SYS_rmdir,    SYS_unlink, SYS_rename,
                                     SYS_link,   SYS_readlink, SYS_access, SYS_chmod};
#else
constexpr std::array kCallsOnPath = {SYS_statfs};
#endif

// Up to the first NUL. Empty if it cannot be read.
std::string ReadProcText(const std::string& path, uint64_t offset = 0) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return "";
  std::array<char, PATH_MAX + 1> text = {};
  const ssize_t bytes = pread(file, text.data(), PATH_MAX, static_cast<off_t>(offset));
  close(file);
  return bytes > 0 ? text.data() : "";
}

std::string PathOfDescriptor(uint64_t descriptor) {
  std::error_code error;
  const std::string path =
      std::filesystem::read_symlink(absl::StrCat("/proc/self/fd/", descriptor), error).string();
  return path.starts_with('/') ? path : "";
}

// `line` is as in /proc/PID/syscall.
std::string PathOfCall(const std::string& line) {
  int number = 0;
  uint64_t first = 0;
  uint64_t second = 0;
  if (!(std::istringstream(line) >> number >> std::hex >> first >> second)) return "";
  if (absl::c_linear_search(kCallsOnDescriptor, number)) return PathOfDescriptor(first);
  if (absl::c_linear_search(kCallsOnPath, number)) return ReadProcText("/proc/self/mem", first);
  if (!absl::c_linear_search(kCallsOnDescriptorAndPath, number)) return "";
  return static_cast<int>(first) == AT_FDCWD ? ReadProcText("/proc/self/mem", second)
                                             : PathOfDescriptor(first);
}

}  // namespace

std::map<pid_t, BlockedCall> FindBlockedCalls() {
  std::map<pid_t, BlockedCall> calls;
  std::error_code error;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task", error)) {
    const std::string status = ReadProcText(task.path() / "status");
    const size_t switches = status.find("voluntary_ctxt_switches");
    if (switches == std::string::npos || absl::StrContains(status, "State:\tR")) continue;
    calls[std::atoi(task.path().filename().c_str())] = {
        status.substr(switches), PathOfCall(ReadProcText(task.path() / "syscall"))};
  }
  return calls;
}

}  // namespace ballast::standalone
