// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "gateway/s3/http/body_reader.h"
#include "gateway/s3/http/connection_table.h"
#include "gateway/s3/http/transport.h"

namespace ballast::s3 {

// A connection as a stream without end in both directions: what has been read ahead, and limits for
// every wait. Used by one thread at a time.
class ClientStream : public BufferedReader {
 public:
  // `entry` must outlive this.
  ClientStream(std::unique_ptr<Transport> transport, ConnectionTable::Entry& entry,
               absl::Duration progress_timeout,
               std::optional<absl::Duration> send_timeout = std::nullopt);

  // --- blocking, each wait at most `progress_timeout`, or `send_timeout` in Write ---
  absl::StatusOr<size_t> Read(absl::Span<char> into) override;
  absl::StatusOr<absl::string_view> Peek() override;
  void Skip(size_t bytes) override;
  absl::Status Write(absl::Span<const absl::string_view> pieces);

  // Whether one of these calls failed because the client made no progress.
  bool timed_out() const { return timed_out_; }
  // Whether a Write that waits for the client counts as an idle connection.
  void set_interruptible(bool interruptible) { interruptible_ = interruptible; }

  // --- not blocking; the caller limits the wait ---
  absl::string_view buffered() const {
    return absl::string_view(buffer_).substr(begin_, end_ - begin_);
  }
  size_t buffer_bytes() const { return buffer_.capacity(); }
  // Sizes the buffer for what it holds and more.
  void MakeRoom();
  // After MakeRoom, reads more behind what is buffered, then calls `done`; false: the client is gone.
  void StartFill(absl::AnyInvocable<void(bool ok)> done);

  Transport& transport() { return *transport_; }

 private:
  const std::unique_ptr<Transport> transport_;
  ConnectionTable::Entry& entry_;
  const absl::Duration progress_timeout_;
  const absl::Duration send_timeout_;
  bool timed_out_ = false;
  bool interruptible_ = false;
  std::string buffer_;  // begin_ to end_ has been read and not yet taken
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace ballast::s3
