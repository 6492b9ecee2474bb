// SPDX-License-Identifier: Apache-2.0
#include "common/env/files/file_system.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/rng.h"
#include "common/base/status_macros.h"

namespace ballast {

absl::StatusOr<std::string> ReadFile(FileSystem& fs, const std::string& path, uint64_t bytes_max) {
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
  if (bytes > bytes_max) {
    return absl::ResourceExhaustedError(
        absl::StrCat(path, ": ", bytes, " bytes, more than the ", bytes_max, " expected at most"));
  }
  std::string data(bytes, '\0');
  ASSIGN_OR_RETURN(const size_t got, file->ReadAt(0, data.size(), data.data()));
  data.resize(got);
  return data;
}

absl::Status RemoveInSteps(FileSystem& fs, const std::string& path) {
  constexpr uint64_t kStepBytes = uint64_t{8} << 20;
  const absl::StatusOr<uint64_t> size = fs.FileSize(path);
  if (size.ok() && *size > kStepBytes) {
    ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kReadWrite));
    for (uint64_t left = *size; left > kStepBytes && !files_are_held;) {
      left -= kStepBytes;
      RETURN_IF_ERROR(file->Truncate(left));
      RETURN_IF_ERROR(file->Sync());
    }
  }
  return fs.Remove(path);
}

absl::Status WriteFileAtomically(FileSystem& fs, const std::string& path, absl::string_view data) {
  const std::string temporary = absl::StrCat(path, ".tmp");
  const auto write = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const auto file, fs.Open(temporary, OpenMode::kCreate));
    RETURN_IF_ERROR(file->Truncate(0));
    RETURN_IF_ERROR(file->WriteAt(0, data));
    return file->Sync();
  };
  absl::Status status = write();
  if (status.ok()) {
    status = fs.Rename(temporary, path);
  }
  if (!status.ok()) {
    fs.Remove(temporary).IgnoreError();  // on a full disk it would be in the way
    return status;
  }
  return fs.SyncDir(ParentPath(path));
}

std::string JoinPath(absl::string_view folder, absl::string_view name) {
  return absl::StrCat(folder, absl::EndsWith(folder, "/") ? "" : "/", name);
}

std::string ParentPath(absl::string_view path) {
  const size_t slash = path.rfind('/');
  if (slash == absl::string_view::npos) {
    return ".";
  }
  return slash == 0 ? "/" : std::string(path.substr(0, slash));
}

// Linux implementation of the disk seam.

namespace {

absl::Status ErrnoStatus(int error, absl::string_view verb, absl::string_view path) {
  const std::string text = absl::StrCat(verb, " ", path, ": ", std::strerror(error));
  switch (error) {
    case ENOENT:
      return absl::NotFoundError(text);
    case EEXIST:
    case ENOTEMPTY:
      return absl::AlreadyExistsError(text);
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
      return absl::ResourceExhaustedError(text);
    case EMFILE:
    case ENFILE:
    case ENOMEM:
      return absl::UnavailableError(text);
    case EACCES:
    case EPERM:
    case EROFS:
      return absl::PermissionDeniedError(text);
    case EWOULDBLOCK:
      return absl::FailedPreconditionError(text);
    case EIO:
      return absl::DataLossError(text);
    default:
      return absl::InternalError(text);
  }
}

// Assumed for a file system that reports no size, such as ramfs and FUSE without statfs.
constexpr uint64_t kUnreportedCapacityBytes = uint64_t{1} << 40;

bool IsUnsupported(int error) { return error == EINVAL || error == ENOSYS || error == EOPNOTSUPP; }

// Exclusive only among this process's callers; a server's directory is locked against other
// processes. Unlike link and unlink, it needs no hard links and no crash leaves both names.
absl::Status RenameIfAbsent(const std::string& from, const std::string& to) {
  static auto* const mu = new absl::Mutex[64];
  absl::MutexLock lock(&mu[std::hash<std::string>()(to) % 64]);
  struct stat info;
  if (lstat(to.c_str(), &info) == 0) return ErrnoStatus(EEXIST, "rename to", to);
  if (errno == ENOENT && rename(from.c_str(), to.c_str()) == 0) return absl::OkStatus();
  return ErrnoStatus(errno, "rename to", to);
}

class PosixFile final : public File {
 public:
  PosixFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}
  ~PosixFile() override { close(fd_); }

  absl::Status WriteAt(uint64_t offset, absl::string_view data) override {
    while (!data.empty()) {
      const ssize_t n = pwrite(fd_, data.data(), data.size(), static_cast<off_t>(offset));
      if (n < 0) {
        if (errno == EINTR) {
          continue;
        }
        return ErrnoStatus(errno, "write", path_);
      }
      offset += static_cast<uint64_t>(n);
      data.remove_prefix(static_cast<size_t>(n));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<size_t> ReadAt(uint64_t offset, size_t bytes, char* out) override {
    size_t done = 0;
    while (done < bytes) {
      const ssize_t n = pread(fd_, out + done, bytes - done, static_cast<off_t>(offset + done));
      if (n < 0) {
        if (errno == EINTR) {
          continue;
        }
        return ErrnoStatus(errno, "read", path_);
      }
      if (n == 0) {
        break;
      }
      done += static_cast<size_t>(n);
    }
    return done;
  }

  absl::Status Sync() override {
    if (fdatasync(fd_) == 0) return absl::OkStatus();
    const int error = errno;
    const absl::Status status = ErrnoStatus(error, "fdatasync", path_);
    return error == EINVAL ? absl::UnimplementedError(status.message()) : status;
  }

  void StartWriteback(uint64_t offset, uint64_t bytes) override {
    sync_file_range(fd_, static_cast<off_t>(offset), static_cast<off_t>(bytes),
                    SYNC_FILE_RANGE_WRITE);
  }

  absl::StatusOr<bool> AwaitWriteback() override {
    // These have put a file's new extents into their journal by the time its writeback ends.
    struct statfs info;
    if (fstatfs(fd_, &info) != 0 ||
        (info.f_type != XFS_SUPER_MAGIC && info.f_type != EXT4_SUPER_MAGIC)) {
      return false;
    }
    constexpr unsigned kFlags =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    if (sync_file_range(fd_, 0, 0, kFlags) == 0) return true;
    if (errno == ENOSYS || errno == EPERM) return false;  // a sandbox
    return ErrnoStatus(errno, "sync_file_range", path_);
  }

  void StartRead(uint64_t offset, uint64_t bytes) override {
    posix_fadvise(fd_, static_cast<off_t>(offset), static_cast<off_t>(bytes), POSIX_FADV_WILLNEED);
  }

  absl::Status Truncate(uint64_t bytes) override {
    return ftruncate(fd_, static_cast<off_t>(bytes)) == 0 ? absl::OkStatus()
                                                          : ErrnoStatus(errno, "truncate", path_);
  }

  absl::Status Allocate(uint64_t bytes) override {
    int error = 0;
    do {
      error = posix_fallocate(fd_, 0, static_cast<off_t>(bytes));
    } while (error == EINTR);
    if (error != 0) return ErrnoStatus(error, "allocate", path_);
    return absl::EndsWith(path_, "reserve") ? Occupy(bytes) : absl::OkStatus();
  }

  void ReleaseZeros(uint64_t offset, uint64_t bytes) override {
    fallocate(fd_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, static_cast<off_t>(offset),
              static_cast<off_t>(bytes));
  }

  absl::StatusOr<uint64_t> Size() override {
    struct stat info;
    if (fstat(fd_, &info) != 0) {
      return ErrnoStatus(errno, "stat", path_);
    }
    return static_cast<uint64_t>(info.st_size);
  }

  void DropCached() override { posix_fadvise(fd_, 0, 0, POSIX_FADV_DONTNEED); }

  int descriptor() const override { return fd_; }

 private:
  // ZFS allocates no blocks in advance, and compresses zeros. A reserve must take its space, and is never read.
  absl::Status Occupy(uint64_t bytes) {
    constexpr uint64_t kStepBytes = uint64_t{1} << 20;
    constexpr uint64_t kBlockBytes = 512;
    struct stat info;
    if (fstat(fd_, &info) != 0) return ErrnoStatus(errno, "stat", path_);
    if (static_cast<uint64_t>(info.st_blocks) * kBlockBytes >= bytes) return absl::OkStatus();
    const off_t hole = lseek(fd_, 0, SEEK_HOLE);
    Rng rng(bytes);
    for (uint64_t at = hole < 0 ? bytes : static_cast<uint64_t>(hole); at < bytes;
         at += kStepBytes) {
      std::string noise(std::min(kStepBytes, bytes - at), '\0');
      for (char& byte : noise) byte = static_cast<char>(rng.Next());
      RETURN_IF_ERROR(WriteAt(at, noise));
    }
    return absl::OkStatus();
  }

  const int fd_;
  const std::string path_;
};

class PosixLock final : public FileLock {
 public:
  explicit PosixLock(int fd) : fd_(fd) {}
  ~PosixLock() override { close(fd_); }

 private:
  const int fd_;
};

class PosixFs final : public FileSystem {
 public:
  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    int flags = O_CLOEXEC | (mode == OpenMode::kRead ? O_RDONLY : O_RDWR);
    if (mode == OpenMode::kCreate) flags |= O_CREAT;
    if (mode == OpenMode::kCreateExclusive) flags |= O_CREAT | O_EXCL;
    const int fd = open(path.c_str(), flags, 0600);
    if (fd < 0) {
      return ErrnoStatus(errno, "open", path);
    }
    return std::make_unique<PosixFile>(fd, path);
  }

  absl::Status Rename(const std::string& from, const std::string& to) override {
    return rename(from.c_str(), to.c_str()) == 0 ? absl::OkStatus()
                                                 : ErrnoStatus(errno, "rename to", to);
  }

  absl::Status RenameExclusive(const std::string& from, const std::string& to) override {
    if (syscall(SYS_renameat2, AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) ==
        0) {
      return absl::OkStatus();
    }
    return IsUnsupported(errno) ? RenameIfAbsent(from, to) : ErrnoStatus(errno, "rename to", to);
  }

  absl::Status Link(const std::string& from, const std::string& to) override {
    return link(from.c_str(), to.c_str()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, "link", to);
  }

  absl::Status Remove(const std::string& path) override {
    return remove(path.c_str()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, "remove", path);
  }

  absl::Status CreateDir(const std::string& path) override {
    if (mkdir(path.c_str(), 0700) == 0) {
      return absl::OkStatus();
    }
    const int error = errno;
    struct stat info;
    if (error == EEXIST && stat(path.c_str(), &info) == 0 && S_ISDIR(info.st_mode)) {
      return absl::OkStatus();
    }
    return ErrnoStatus(error, "create directory", path);
  }

  absl::StatusOr<std::vector<std::string>> List(const std::string& path) override {
    DIR* dir = opendir(path.c_str());
    if (dir == nullptr) {
      return ErrnoStatus(errno, "list", path);
    }
    const absl::Cleanup close_dir = [dir] { closedir(dir); };
    std::vector<std::string> names;
    errno = 0;
    while (const dirent* entry = readdir(dir)) {
      const absl::string_view name = entry->d_name;
      if (name != "." && name != "..") {
        names.emplace_back(name);
      }
    }
    if (errno != 0) {
      return ErrnoStatus(errno, "list", path);
    }
    std::sort(names.begin(), names.end());
    return names;
  }

  absl::StatusOr<bool> Exists(const std::string& path) override {
    struct stat info;
    if (stat(path.c_str(), &info) == 0) {
      return true;
    }
    if (errno == ENOENT || errno == ENOTDIR) {
      return false;
    }
    return ErrnoStatus(errno, "stat", path);
  }

  absl::StatusOr<uint64_t> FileSize(const std::string& path) override {
    struct stat info;
    if (stat(path.c_str(), &info) != 0) {
      return ErrnoStatus(errno, "stat", path);
    }
    return static_cast<uint64_t>(info.st_size);
  }

  absl::Status SyncDir(const std::string& path) override {
    const int fd = open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
      return ErrnoStatus(errno, "open directory", path);
    }
    const absl::Cleanup close_fd = [fd] { close(fd); };
    // A file system without this call, such as CIFS, offers no other way to make names durable.
    if (fsync(fd) == 0 || IsUnsupported(errno)) return absl::OkStatus();
    return ErrnoStatus(errno, "fsync directory", path);
  }

  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
      return ErrnoStatus(errno, "open", path);
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
      const int error = errno;
      close(fd);
      if (error == EWOULDBLOCK) {
        return absl::FailedPreconditionError(
            absl::StrCat(path, " is locked: another process is using this directory"));
      }
      if (error == ENOLCK || IsUnsupported(error)) {
        return absl::InternalError(absl::StrCat(
            "lock ", path,
            ": the file system does not support flock; enable locks in its mount options"));
      }
      return ErrnoStatus(error, "lock", path);
    }
    return std::make_unique<PosixLock>(fd);
  }

  absl::StatusOr<SpaceInfo> Space(const std::string& path) override {
    struct statvfs info;
    if (statvfs(path.c_str(), &info) != 0) {
      return ErrnoStatus(errno, "statvfs", path);
    }
    struct stat folder;
    if (stat(path.c_str(), &folder) != 0) {
      return ErrnoStatus(errno, "stat", path);
    }
    SpaceInfo space{.capacity_bytes = uint64_t{info.f_blocks} * info.f_frsize,
                    .free_bytes = uint64_t{info.f_bavail} * info.f_frsize,
                    .device = folder.st_dev};
    if (space.capacity_bytes == 0)
      space.capacity_bytes = space.free_bytes = kUnreportedCapacityBytes;
    if (info.f_files > 0) space.free_files = info.f_favail;  // btrfs has no limit and reports 0
    return space;
  }
};

}  // namespace

FileSystem& PosixFileSystem() {
  static PosixFs* fs = new PosixFs();
  return *fs;
}

}  // namespace ballast
