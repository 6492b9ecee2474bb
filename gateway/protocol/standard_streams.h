// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"

// Standard input and output, be they pipes, files or terminals.

namespace ballast::gateway {

// A request to stop, which wakes a thread that waits for input. Set once, by any thread.
class StopEvent {
 public:
  StopEvent();
  ~StopEvent();
  StopEvent(const StopEvent&) = delete;
  StopEvent& operator=(const StopEvent&) = delete;

  void Set();
  bool IsSet() const;
  int fd() const { return fd_; }

 private:
  int fd_;
};

// Reads a descriptor without changing its flags, which other processes may share.
// One thread. Does not own the descriptor.
class InputStream {
 public:
  InputStream(int fd, const StopEvent& stop) : fd_(fd), stop_(stop) {}

  enum class Ready { kInput, kStopped, kTimeout };
  // Waits until there is something to read (the end included). Infinite: no timeout.
  Ready Wait(absl::Duration timeout);
  // Reads what has arrived. 0: the end.
  absl::StatusOr<size_t> Read(absl::Span<char> buffer);

 private:
  const int fd_;
  const StopEvent& stop_;
};

// Collects lines and writes them out together. One thread. Does not own the descriptor.
class OutputStream {
 public:
  explicit OutputStream(int fd) : fd_(fd) {}

  void Append(absl::string_view bytes) { waiting_.append(bytes.data(), bytes.size()); }
  size_t waiting() const { return waiting_.size(); }
  // Writes all of them; blocks while nobody reads. UNAVAILABLE: nobody ever will (EPIPE and so on),
  // and all later calls fail too. SIGPIPE must be ignored.
  absl::Status Flush();

 private:
  const int fd_;
  std::string waiting_;
  absl::Status failed_;
};

// Whether a line can be written to this descriptor without waiting.
bool HasRoom(int fd);

}  // namespace ballast::gateway
