// SPDX-License-Identifier: Apache-2.0
#include "s3/observe/request_log.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "absl/memory/memory.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "s3/observe/line_queue.h"
#include "s3/observe/request_lines.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kLogBatchInterval = absl::Milliseconds(20);
constexpr absl::Duration kLogRetryInterval = absl::Seconds(1);
constexpr absl::Duration kLogFlushTimeout = absl::Seconds(3);

}  // namespace

class RequestLog::Writer {
 public:
  Writer(const char* flag, std::unique_ptr<LogFile> file) : flag_(flag), file_(std::move(file)) {}

  LineQueue& queue() { return queue_; }

  // Returns when the queue is closed and its lines are written or given up.
  void Run() {
    // A limit on the size of files then fails the write instead of killing the process.
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGXFSZ);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    for (bool closed = false; !closed;) {
      closed = queue_.WaitUntilClosed(kLogBatchInterval);
      WriteWithRetries(queue_.Take(absl::InfiniteDuration()));
    }
    file_->Sync();
    const absl::MutexLock lock(&mu_);
    finished_ = true;
    finished_changed_.NotifyAll();
  }

  // The error of the last write, or that the current one was already in progress at the last call.
  absl::Status Check() {
    const absl::MutexLock lock(&mu_);
    const bool blocks = std::exchange(write_was_seen_, writing_);
    return blocks ? absl::DeadlineExceededError("the file blocks") : written_;
  }

  // Returns whether Run has finished.
  bool Stop() {
    queue_.Close();
    if (AwaitFinished()) return true;
    LogError("request_log.incomplete", {{"log", flag_}, {"error", "the file blocks"}});
    return false;
  }

 private:
  absl::Status Append(absl::string_view& lines) {
    {
      const absl::MutexLock lock(&mu_);
      writing_ = true;
    }
    absl::Status status = file_->Append(lines);
    const absl::MutexLock lock(&mu_);
    writing_ = write_was_seen_ = false;
    written_ = status;
    return status;
  }

  void WriteWithRetries(absl::string_view lines) {
    for (bool warned = false, closed = false; !lines.empty();) {
      const absl::Status status = Append(lines);
      if (status.ok()) return;
      if (closed) {
        LogError("request_log.incomplete", {{"log", flag_},
                                            {"lines", std::count(lines.begin(), lines.end(), '\n')},
                                            {"error", status.message()}});
        return;
      }
      if (!std::exchange(warned, true)) {
        LogWarning("request_log.write_failed", {{"log", flag_}, {"error", status.message()}});
      }
      closed = queue_.WaitUntilClosed(kLogRetryInterval);
    }
  }

  bool AwaitFinished() {
    const absl::MutexLock lock(&mu_);
    return finished_changed_.WaitFor(mu_, kLogFlushTimeout,
                                     [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return finished_; });
  }

  const char* const flag_;
  const std::unique_ptr<LogFile> file_;
  LineQueue queue_{ProcessMemoryBudget().queue_bytes / 4};
  absl::Mutex mu_;
  SteadyCondition finished_changed_;
  bool writing_ ABSL_GUARDED_BY(mu_) = false;
  bool write_was_seen_ ABSL_GUARDED_BY(mu_) = false;
  absl::Status written_ ABSL_GUARDED_BY(mu_);
  bool finished_ ABSL_GUARDED_BY(mu_) = false;
};

absl::StatusOr<std::unique_ptr<RequestLog>> RequestLog::Open(Kind kind, const std::string& path) {
  const char* const flag = kind == Kind::kAudit ? "--audit-log" : "--access-log";
  absl::StatusOr<std::unique_ptr<LogFile>> file = LogFile::Open(path);
  if (!file.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(flag, ": ", file.status().message()));
  }
  return absl::WrapUnique(new RequestLog(kind, std::make_shared<Writer>(flag, *std::move(file))));
}

RequestLog::RequestLog(Kind kind, std::shared_ptr<Writer> writer)
    : kind_(kind), writer_(std::move(writer)), thread_([shared = writer_] { shared->Run(); }) {
  health_.Start({.name = kind == Kind::kAudit ? "audit_log" : "access_log",
                 .interval = kLogRetryInterval,
                 .remedy = "correct the cause; lines that do not fit into the queue are lost"},
                [this] { return writer_->Check(); });
}

RequestLog::~RequestLog() {
  if (writer_->Stop()) {
    thread_.join();
  } else {
    thread_.detach();
  }
}

void RequestLog::OnRequest(const RequestRecord& request) {
  if (kind_ == Kind::kAudit && !IsAudited(request)) return;
  ForEachLoggedRecord(
      request, [this](const RequestRecord& record) { writer_->queue().Push(RequestLine(record)); });
}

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
