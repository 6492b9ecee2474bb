// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/http/body_reader.h"
#include "gateway/s3/http/chunked_reader.h"
#include "gateway/s3/http/request_head.h"

namespace ballast::s3 {

// The body of one HTTP message, cut out of its connection.
class MessageBody : public BufferedReader {
 public:
  // `connection` brings bytes without end and must outlive this. `send_continue` is called before
  // the first byte is waited for, if the client asked for that.
  MessageBody(const RequestHead& head, BufferedReader& connection,
              std::function<absl::Status()> send_continue);

  void CallBeforeFirstRead(std::function<void()> prepare) { prepare_ = std::move(prepare); }

  absl::StatusOr<size_t> Read(absl::Span<char> into) override;
  absl::StatusOr<absl::string_view> Peek() override;
  void Skip(size_t bytes) override;

  // Bytes that must be thrown away before the next request begins; absent if that is not known, or
  // if the client may not send them because nobody asked.
  std::optional<uint64_t> unread() const;

 private:
  absl::Status Begin();

  BufferedReader& connection_;
  std::function<absl::Status()> send_continue_;  // empty if the client does not wait
  std::function<void()> prepare_;
  std::optional<ChunkedReader> chunked_;
  uint64_t left_;  // without chunks
};

}  // namespace ballast::s3
