// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/public/sink.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"

// Sinks for what a path names.

namespace ballast::client {
namespace {

constexpr int kLinksMax = 40;  // as the kernel's

absl::Status OpenError(const std::string& path) {
  return absl::ErrnoToStatus(errno, absl::StrCat("opening ", path));
}

// "a/b" -> "a/", "b" -> "".
std::string FolderOf(const std::string& path) { return path.substr(0, path.rfind('/') + 1); }

// A regular file that is written in any order: a new one beside `path` that takes its name in the
// end or, if `partial` is empty, `path` itself.
class FileSink final : public Sink {
 public:
  FileSink(int fd, std::string partial, std::string path)
      : fd_(fd), partial_(std::move(partial)), path_(std::move(path)) {}

  ~FileSink() override {
    if (fd_ >= 0) {
      ::close(fd_);
      RemovePartial();
    }
  }

  bool unordered() const override { return true; }

  absl::Status WriteAt(uint64_t offset, absl::string_view bytes) override {
    while (!bytes.empty()) {
      const ssize_t n = ::pwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
      if (n < 0 && errno == EINTR) {
        continue;
      }
      if (n < 0) {
        return WriteError(path_, errno);
      }
      bytes.remove_prefix(static_cast<size_t>(n));
      offset += static_cast<uint64_t>(n);
    }
    uint64_t end = end_;
    while (end < offset && !end_.compare_exchange_weak(end, offset)) {
    }
    return absl::OkStatus();
  }

  absl::Status Finish() override {
    // A file that was there may have been longer.
    const bool cut = !partial_.empty() || ::ftruncate(fd_, static_cast<off_t>(end_)) == 0;
    // A crash must not leave an empty file in the place of one that was there.
    const bool synced = partial_.empty() || ::access(path_.c_str(), F_OK) != 0 || ::fsync(fd_) == 0;
    const bool closed =
        ::close(std::exchange(fd_, -1)) == 0;  // where some file systems say "disk full"
    if (!cut || !synced || !closed ||
        (!partial_.empty() && std::rename(partial_.c_str(), path_.c_str()) != 0)) {
      const int error = errno;
      RemovePartial();
      return WriteError(path_, error);
    }
    return absl::OkStatus();
  }

 private:
  void RemovePartial() {
    if (!partial_.empty()) {
      ::unlink(partial_.c_str());
    }
  }

  int fd_;  // -1 once finished
  const std::string partial_;
  const std::string path_;
  std::atomic<uint64_t> end_{0};  // of the bytes written
};

// A descriptor of its own to write to in order.
class OwningSink final : public Sink {
 public:
  OwningSink(int fd, const std::string& name) : fd_(fd), sink_(MakeDescriptorSink(fd, name)) {}
  ~OwningSink() override { ::close(fd_); }
  bool unordered() const override { return false; }
  absl::Status WriteAt(uint64_t offset, absl::string_view bytes) override {
    return sink_->WriteAt(offset, bytes);
  }

 private:
  const int fd_;
  const std::unique_ptr<Sink> sink_;
};

// The names of open descriptors, /proc/PID/fd/N, look like links, and are none: they lead to what
// is open, not to what has its name now.
struct DescriptorName {
  pid_t pid;
  int fd;
};
std::optional<DescriptorName> ParseDescriptorName(const std::string& path) {
  const std::string folder = FolderOf(path);
  char real[PATH_MAX];
  DescriptorName name = {};
  if (!absl::SimpleAtoi(path.substr(folder.size()), &name.fd) ||
      ::realpath(folder.empty() ? "." : folder.c_str(), real) == nullptr) {
    return std::nullopt;
  }
  const std::vector<absl::string_view> parts = absl::StrSplit(real, '/', absl::SkipEmpty());
  if (parts.size() < 3 || parts.front() != "proc" || parts.back() != "fd" ||
      !absl::SimpleAtoi(parts[1], &name.pid)) {
    return std::nullopt;
  }
  return name;
}

// Where `path` leads: no link, perhaps nothing yet, perhaps the name of a descriptor.
absl::StatusOr<std::string> Follow(std::string path) {
  for (int links = 0; links < kLinksMax; ++links) {
    char target[PATH_MAX];
    const ssize_t length = ParseDescriptorName(path).has_value()
                               ? -1
                               : ::readlink(path.c_str(), target, sizeof target);
    if (length < 0) {
      return path;
    }
    const std::string next(target, static_cast<size_t>(length));
    path = absl::StartsWith(next, "/") ? next : FolderOf(path) + next;
  }
  errno = ELOOP;
  return OpenError(path);
}

int ConnectSocket(const std::string& path) {
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) {
    errno = ENAMETOOLONG;
    return -1;
  }
  std::memcpy(address.sun_path, path.data(), path.size());
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd >= 0 && ::connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) {
    const int error = errno;
    ::close(fd);
    errno = error;
    return -1;
  }
  return fd;
}

// True if `path` can only be written in place: the file is mounted by itself, as containers do it.
bool IsMount(const std::string& path, const struct stat& facts) {
  struct stat folder = {};
  const std::string name = FolderOf(path);
  return ::stat(name.empty() ? "." : name.c_str(), &folder) == 0 && folder.st_dev != facts.st_dev;
}

// `old`: the facts of the file that is there; null if there is none.
absl::StatusOr<std::unique_ptr<Sink>> CreateBeside(const std::string& path,
                                                   const struct stat* old) {
  const std::string folder = FolderOf(path);
  // Cut, so that a name at the file system's limit still has room for the suffix.
  const std::string partial = absl::StrCat(folder, ".", path.substr(folder.size(), 180), ".",
                                           MakeUuid().substr(0, 8), ".partial");
  const int fd = ::open(partial.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                        old == nullptr ? 0666 : 0600);
  if (fd < 0) {
    return absl::ErrnoToStatus(errno, absl::StrCat("creating ", path));
  }
  if (old != nullptr) {
    // As far as allowed: only root may give a file away. The mode last, since that clears some
    // bits.
    if (::fchown(fd, old->st_uid, old->st_gid) != 0) {
      (void)!::fchown(fd, static_cast<uid_t>(-1), old->st_gid);
    }
    (void)!::fchmod(fd, old->st_mode & 0777);
  }
  return std::unique_ptr<Sink>(std::make_unique<FileSink>(fd, partial, path));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Sink>> CreateFileSink(const std::string& path) {
  ASSIGN_OR_RETURN(const std::string place, Follow(path));
  const std::optional<DescriptorName> descriptor = ParseDescriptorName(place);
  if (descriptor.has_value() && descriptor->pid == ::getpid()) {
    // Opening it anew would begin at the front of a file, and is not possible for sockets.
    const int fd = ::fcntl(descriptor->fd, F_DUPFD_CLOEXEC, 3);
    return fd < 0 ? absl::StatusOr<std::unique_ptr<Sink>>(OpenError(path))
                  : std::make_unique<OwningSink>(fd, path);
  }
  struct stat facts;
  if (::stat(place.c_str(), &facts) != 0) {
    return CreateBeside(place, nullptr);
  }
  if (S_ISDIR(facts.st_mode)) {
    return absl::InvalidArgumentError(absl::StrCat(path, " is a directory; specify a file in it"));
  }
  const bool is_file = S_ISREG(facts.st_mode) && !descriptor.has_value();
  if (is_file && !IsMount(place, facts)) {
    auto beside = CreateBeside(place, &facts);
    if (beside.ok() || !absl::IsPermissionDenied(beside.status())) {
      return beside;
    }
  }
  const int fd =
      S_ISSOCK(facts.st_mode) ? ConnectSocket(place) : ::open(place.c_str(), O_WRONLY | O_CLOEXEC);
  if (fd < 0) {
    return OpenError(path);
  }
  if (is_file) {
    return std::unique_ptr<Sink>(std::make_unique<FileSink>(fd, "", place));
  }
  return std::unique_ptr<Sink>(std::make_unique<OwningSink>(fd, path));
}

}  // namespace ballast::client
