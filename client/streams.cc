// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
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

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/public/cancellation.h"
#include "client/public/sink.h"
#include "client/public/source.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/cli/descriptors.h"

namespace ballast::client {
namespace {

// How soon a blocked read notices that it is no longer wanted.
constexpr int kPollMilliseconds = 100;

constexpr char kAsItIs[] =
    "To store a file that is changing, use a pipe: cat FILE | ballast put - KEY";

absl::Status ReadError(const std::string& name, int error) {
  return absl::ErrnoToStatus(error, absl::StrCat("reading ", name));
}

// Owns the descriptor if asked to.
class OwnedFd {
 public:
  OwnedFd(int fd, bool owned) : fd_(fd), owned_(owned) {}
  ~OwnedFd() {
    if (owned_) {
      ::close(fd_);
    }
  }
  OwnedFd(const OwnedFd&) = delete;
  OwnedFd& operator=(const OwnedFd&) = delete;
  int get() const { return fd_; }

 private:
  const int fd_;
  const bool owned_;
};

class RegularFileSource final : public Source {
 public:
  RegularFileSource(std::unique_ptr<OwnedFd> fd, std::string name, const struct stat& facts)
      : fd_(std::move(fd)), name_(std::move(name)), facts_(facts) {}

  bool rereadable() const override { return true; }
  std::optional<uint64_t> size_bytes() const override {
    return static_cast<uint64_t>(facts_.st_size);
  }

  absl::StatusOr<size_t> ReadAt(uint64_t offset, char* out, size_t bytes,
                                const Cancellation& stop) override {
    size_t done = 0;
    while (done < bytes) {
      if (stop.cancelled()) {
        return absl::CancelledError("cancelled");
      }
      const ssize_t n =
          ::pread(fd_->get(), out + done, bytes - done, static_cast<off_t>(offset + done));
      if (n < 0 && errno == EINTR) {
        continue;
      }
      if (n < 0) {
        return ReadError(name_, errno);
      }
      if (n == 0) {
        break;
      }
      done += static_cast<size_t>(n);
    }
    return done;
  }

  absl::Status CheckUnchanged() override {
    struct stat now;
    if (::fstat(fd_->get(), &now) != 0) {
      return ReadError(name_, errno);
    }
    if (now.st_size != facts_.st_size) {
      return absl::FailedPreconditionError(
          absl::StrCat(name_, " changed while it was being stored: it had ", facts_.st_size,
                       " bytes and has ", now.st_size, " now; nothing was stored. ", kAsItIs));
    }
    if (now.st_mtim.tv_sec != facts_.st_mtim.tv_sec ||
        now.st_mtim.tv_nsec != facts_.st_mtim.tv_nsec) {
      return absl::FailedPreconditionError(absl::StrCat(
          name_, " was modified while it was being stored; nothing was stored. ", kAsItIs));
    }
    return absl::OkStatus();
  }

 private:
  const std::unique_ptr<OwnedFd> fd_;
  const std::string name_;
  const struct stat facts_;
};

class PipeSource final : public Source {
 public:
  PipeSource(std::unique_ptr<OwnedFd> fd, std::string name)
      : fd_(std::move(fd)), name_(std::move(name)) {}

  bool rereadable() const override { return false; }
  std::optional<uint64_t> size_bytes() const override { return std::nullopt; }

  absl::StatusOr<size_t> ReadAt(uint64_t, char* out, size_t bytes,
                                const Cancellation& stop) override {
    size_t done = 0;
    while (done < bytes && !ended_) {
      pollfd ready = {fd_->get(), POLLIN, 0};
      const int polled = ::poll(&ready, 1, kPollMilliseconds);
      if (stop.cancelled()) {
        return absl::CancelledError("cancelled");
      }
      if (polled == 0 || (polled < 0 && errno == EINTR)) {
        continue;
      }
      const ssize_t n = ::read(fd_->get(), out + done, bytes - done);
      if (n < 0 && (errno == EINTR || errno == EAGAIN)) {
        continue;
      }
      if (n < 0) {
        return ReadError(name_, errno);
      }
      ended_ = n == 0;
      done += static_cast<size_t>(n);
    }
    return done;
  }

 private:
  const std::unique_ptr<OwnedFd> fd_;
  const std::string name_;
  bool ended_ = false;
};

class StringSource final : public Source {
 public:
  explicit StringSource(absl::string_view bytes) : bytes_(bytes) {}
  bool rereadable() const override { return true; }
  std::optional<uint64_t> size_bytes() const override { return bytes_.size(); }
  absl::StatusOr<size_t> ReadAt(uint64_t offset, char* out, size_t bytes,
                                const Cancellation&) override {
    return bytes_.copy(out, bytes, std::min<uint64_t>(offset, bytes_.size()));
  }

 private:
  const absl::string_view bytes_;
};

class CallbackSource final : public Source {
 public:
  explicit CallbackSource(ReadFunction read) : read_(std::move(read)) {}
  bool rereadable() const override { return false; }
  std::optional<uint64_t> size_bytes() const override { return std::nullopt; }
  absl::StatusOr<size_t> ReadAt(uint64_t, char* out, size_t bytes,
                                const Cancellation& stop) override {
    if (stop.cancelled()) {
      return absl::CancelledError("cancelled");
    }
    if (ended_) {
      return 0;
    }
    ASSIGN_OR_RETURN(const size_t n, read_(out, bytes));
    ended_ = n < bytes;
    return n;
  }

 private:
  const ReadFunction read_;
  bool ended_ = false;
};

absl::StatusOr<std::unique_ptr<Source>> Classify(std::unique_ptr<OwnedFd> fd,
                                                 const std::string& name) {
  struct stat facts;
  if (::fstat(fd->get(), &facts) != 0) {
    return ReadError(name, errno);
  }
  if (S_ISDIR(facts.st_mode)) {
    return absl::InvalidArgumentError(absl::StrCat(name, " is a directory, not a file"));
  }
  // A descriptor that was handed over in the middle of a file continues there: only a file read
  // from its front can be read in any order. Files of length 0 may be generated as they are read
  // (those of /proc are).
  if (S_ISREG(facts.st_mode) && facts.st_size > 0 && ::lseek(fd->get(), 0, SEEK_CUR) == 0) {
    return std::unique_ptr<Source>(std::make_unique<RegularFileSource>(std::move(fd), name, facts));
  }
  return std::unique_ptr<Source>(std::make_unique<PipeSource>(std::move(fd), name));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Source>> OpenFileSource(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) {
    return absl::ErrnoToStatus(errno, absl::StrCat("opening ", path));
  }
  return Classify(std::make_unique<OwnedFd>(fd, true), path);
}

absl::StatusOr<std::unique_ptr<Source>> MakeDescriptorSource(int fd, const std::string& name) {
  return Classify(std::make_unique<OwnedFd>(fd, false), name);
}

std::unique_ptr<Source> MakeStringSource(absl::string_view bytes) {
  return std::make_unique<StringSource>(bytes);
}

std::unique_ptr<Source> MakeCallbackSource(ReadFunction read) {
  return std::make_unique<CallbackSource>(std::move(read));
}

namespace {

constexpr char kReaderGone[] = "ballast/reader-gone";

class DescriptorSink final : public Sink {
 public:
  DescriptorSink(int fd, bool owned, std::string name) : fd_(fd, owned), name_(std::move(name)) {}
  bool unordered() const override { return false; }
  absl::Status WriteAt(uint64_t, absl::string_view bytes) override {
    const int error = WriteAll(fd_.get(), bytes);
    return error == 0 ? absl::OkStatus() : WriteError(name_, error);
  }

 private:
  const OwnedFd fd_;
  const std::string name_;
};

class StringSink final : public Sink {
 public:
  StringSink(std::string* out, uint64_t bytes_max) : out_(out), bytes_max_(bytes_max) {}
  bool unordered() const override { return false; }
  absl::Status WriteAt(uint64_t, absl::string_view bytes) override {
    if (out_->size() + bytes.size() > bytes_max_) {
      return absl::ResourceExhaustedError(absl::StrCat("more than ", bytes_max_, " bytes"));
    }
    out_->append(bytes.data(), bytes.size());
    return absl::OkStatus();
  }

 private:
  std::string* const out_;
  const uint64_t bytes_max_;
};

class CallbackSink final : public Sink {
 public:
  explicit CallbackSink(WriteFunction write) : write_(std::move(write)) {}
  bool unordered() const override { return false; }
  absl::Status WriteAt(uint64_t, absl::string_view bytes) override { return write_(bytes); }

 private:
  const WriteFunction write_;
};

}  // namespace

absl::Status WriteError(const std::string& name, int error) {
  absl::Status status = absl::ErrnoToStatus(error, absl::StrCat("writing ", name));
  if (error == EPIPE) {
    status.SetPayload(kReaderGone, absl::Cord());
  }
  return status;
}

bool IsReaderGone(const absl::Status& status) { return status.GetPayload(kReaderGone).has_value(); }

std::unique_ptr<Sink> MakeDescriptorSink(int fd, const std::string& name) {
  return std::make_unique<DescriptorSink>(fd, /*owned=*/false, name);
}

std::unique_ptr<Sink> MakeStringSink(std::string* out, uint64_t bytes_max) {
  return std::make_unique<StringSink>(out, bytes_max);
}

std::unique_ptr<Sink> MakeCallbackSink(WriteFunction write) {
  return std::make_unique<CallbackSink>(std::move(write));
}

// Sinks for what a path names.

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
                  : std::make_unique<DescriptorSink>(fd, /*owned=*/true, path);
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
  return std::unique_ptr<Sink>(std::make_unique<DescriptorSink>(fd, /*owned=*/true, path));
}

void Cancellation::Cancel() {
  absl::MutexLock lock(&mu_);
  if (cancelled_) {
    return;
  }
  cancelled_ = true;
  changed_.NotifyAll();
  for (auto& [id, action] : hooks_) {
    action();
  }
}

bool Cancellation::cancelled() const {
  absl::MutexLock lock(&mu_);
  return cancelled_;
}

bool Cancellation::WaitFor(absl::Duration duration) const {
  absl::MutexLock lock(&mu_);
  return changed_.WaitFor(mu_, duration,
                          [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return cancelled_; });
}

Cancellation::Hook::Hook(Cancellation* token, std::function<void()> action) : token_(token) {
  if (token_ == nullptr) {
    return;
  }
  absl::MutexLock lock(&token_->mu_);
  if (token_->cancelled_) {
    action();
    token_ = nullptr;
    return;
  }
  id_ = token_->next_hook_++;
  token_->hooks_.emplace(id_, std::move(action));
}

Cancellation::Hook::~Hook() {
  if (token_ != nullptr) {
    absl::MutexLock lock(&token_->mu_);
    token_->hooks_.erase(id_);
  }
}

namespace {

class SystemPacer final : public Pacer {
 public:
  SteadyTime Now() override { return RealClock().SteadyNow(); }

  void Wait(absl::Duration duration, const Cancellation* cancel) override {
    if (cancel != nullptr) {
      cancel->WaitFor(duration);
      return;
    }
    static const Cancellation* const kNever = new Cancellation;
    kNever->WaitFor(duration);
  }
};

}  // namespace

Pacer& RealPacer() {
  static SystemPacer* const pacer = new SystemPacer;
  return *pacer;
}

}  // namespace ballast::client
