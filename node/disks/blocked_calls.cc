// SPDX-License-Identifier: Apache-2.0
#include "node/disks/blocked_calls.h"

#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <climits>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <sstream>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ballast::standalone {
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
