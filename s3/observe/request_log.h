// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/periodic_job.h"
#include "s3/observe/request_record.h"

namespace ballast::s3 {

// The access log or the audit log. Its own thread writes the file, so a slow or failing file
// affects no request: lines wait in a bounded queue, and the log reports those that did not fit.
// Thread-safe.
class RequestLog final : public RequestObserver {
 public:
  enum class Kind { kAccess, kAudit };

  // `path` is as for LogFile. INVALID_ARGUMENT, naming the flag, if it cannot be opened.
  static absl::StatusOr<std::unique_ptr<RequestLog>> Open(Kind kind, const std::string& path);
  // Writes the remaining lines, but gives up on a file that blocks for several seconds.
  ~RequestLog() override;

  void OnRequest(const RequestRecord& request) override;

 private:
  class Writer;
  RequestLog(Kind kind, std::shared_ptr<Writer> writer);

  const Kind kind_;
  const std::shared_ptr<Writer> writer_;  // shared with `thread_`, which outlives this if it blocks
  std::thread thread_;
  PeriodicJob health_;  // fails while the file does
};

// A file that lines are appended to. It is created with mode 0600, also after it has been renamed
// or removed. For one thread.
class LogFile {
 public:
  // "-" is standard output.
  static absl::StatusOr<std::unique_ptr<LogFile>> Open(const std::string& path);
  LogFile(const LogFile&) = delete;
  LogFile& operator=(const LogFile&) = delete;
  ~LogFile();

  // Writes whole lines, and removes what it has written from `lines`. May block. After a failure,
  // a regular file ends with a complete line, and the call can be repeated with the remainder.
  absl::Status Append(absl::string_view& lines);
  // Makes the lines durable, if the file supports that.
  void Sync() const;

 private:
  explicit LogFile(std::string path) : path_(std::move(path)) {}

  bool is_standard_output() const { return path_ == "-"; }
  absl::Status OpenIfMoved();
  bool RemoveLastBytes(size_t count) const;

  const std::string path_;
  int fd_ = -1;
};

}  // namespace ballast::s3
