// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ballast::s3 {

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
