// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/protocol/request.h"
#include "common/base/check.h"
#include "s3/http/message.h"

namespace ballast::s3 {

// A text that comes `step` bytes at a time.
class StringReader : public BufferedReader {
 public:
  explicit StringReader(std::string text, size_t step = SIZE_MAX)
      : text_(std::move(text)), step_(step) {}

  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    const size_t bytes = Ready().copy(into.data(), into.size());
    taken_ += bytes;
    return bytes;
  }
  absl::StatusOr<absl::string_view> Peek() override { return Ready(); }
  void Skip(size_t bytes) override {
    CHECK_LE(bytes, Ready().size());
    taken_ += bytes;
  }
  absl::string_view rest() const { return absl::string_view(text_).substr(taken_); }

 private:
  absl::string_view Ready() const { return rest().substr(0, step_); }
  const std::string text_;
  const size_t step_;
  size_t taken_ = 0;
};

// A request made of the bytes that a client sends: head, empty line, body.
class WireRequest {
 public:
  explicit WireRequest(absl::string_view bytes, size_t step = SIZE_MAX) : head_(1 << 16) {
    const size_t taken = head_.Parse(bytes);
    CHECK(head_.complete()) << head_.refusal();
    connection_.emplace(std::string(bytes.substr(taken)), step);
    body_.emplace(head_, *connection_, [] { return absl::OkStatus(); });
    request_ = {head_.method(), head_.target(),         head_.headers(), "192.0.2.1:1",
                false,          head_.content_length(), &*body_};
  }
  const Request& operator*() const { return request_; }
  const Request* operator->() const { return &request_; }

 private:
  RequestHead head_;
  std::optional<StringReader> connection_;
  std::optional<MessageBody> body_;
  Request request_;
};

// Lines with the ends that HTTP wants.
inline std::string Lines(std::initializer_list<absl::string_view> lines) {
  std::string text;
  for (const absl::string_view line : lines) {
    text.append(line.data(), line.size());
    text += "\r\n";
  }
  return text;
}

}  // namespace ballast::s3
