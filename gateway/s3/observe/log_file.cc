// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/observe/log_file.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "absl/memory/memory.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {

absl::StatusOr<std::unique_ptr<LogFile>> LogFile::Open(const std::string& path) {
  auto file = absl::WrapUnique(new LogFile(path));
  if (file->is_standard_output()) file->fd_ = STDOUT_FILENO;
  RETURN_IF_ERROR(file->OpenIfMoved());
  return file;
}

LogFile::~LogFile() {
  if (fd_ >= 0 && !is_standard_output()) ::close(fd_);
}

absl::Status LogFile::OpenIfMoved() {
  if (is_standard_output()) return absl::OkStatus();
  struct stat named = {};
  struct stat opened = {};
  if (fd_ >= 0 && ::stat(path_.c_str(), &named) == 0 && ::fstat(fd_, &opened) == 0 &&
      named.st_dev == opened.st_dev && named.st_ino == opened.st_ino) {
    return absl::OkStatus();
  }
  // With O_NONBLOCK, a named pipe without a reader is an error instead of an endless wait.
  const int fd = ::open(path_.c_str(),
                        O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600);
  if (fd < 0) {
    const int error = errno;
    return absl::ErrnoToStatus(error, absl::StrCat("cannot open '", path_, "'"));
  }
  if (fd_ >= 0) ::close(fd_);
  fd_ = fd;
  return absl::OkStatus();
}

absl::Status LogFile::Append(absl::string_view& lines) {
  RETURN_IF_ERROR(OpenIfMoved());
  size_t written = 0;
  int error = 0;
  while (written < lines.size() && error == 0) {
    const ssize_t bytes = ::write(fd_, lines.data() + written, lines.size() - written);
    if (bytes >= 0) {
      written += static_cast<size_t>(bytes);
    } else if (errno == EAGAIN) {
      pollfd writable = {fd_, POLLOUT, 0};
      ::poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      error = errno;
    }
  }
  const size_t complete = lines.substr(0, written).rfind('\n') + 1;  // npos + 1 is 0
  if (complete < written && RemoveLastBytes(written - complete)) written = complete;
  lines.remove_prefix(written);
  return error == 0 ? absl::OkStatus()
                    : absl::ErrnoToStatus(error, absl::StrCat("cannot write '", path_, "'"));
}

bool LogFile::RemoveLastBytes(size_t count) const {
  struct stat file = {};
  return !is_standard_output() && ::fstat(fd_, &file) == 0 &&
         ::ftruncate(fd_, file.st_size - static_cast<off_t>(count)) == 0;
}

void LogFile::Sync() const { ::fdatasync(fd_); }

}  // namespace ballast::s3
