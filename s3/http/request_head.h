// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "catalog/protocol/request.h"

namespace ballast::s3 {

// The head of one HTTP/1.x request, parsed from bytes that come in pieces. It keeps copies, so the
// bytes may go. Pure.
class RequestHead {
 public:
  explicit RequestHead(size_t bytes_max);
  ~RequestHead();
  RequestHead(const RequestHead&) = delete;
  RequestHead& operator=(const RequestHead&) = delete;

  // Takes what it can of `bytes`, which begin where the last call's were taken to, and returns how
  // many that are. What it left must come again with more behind it.
  size_t Parse(absl::string_view bytes);

  bool begun() const { return taken_ > 0; }
  bool complete() const { return complete_; }
  // 0, or the HTTP status with which the request must be refused; then the connection has no
  // future.
  int refusal() const { return refusal_; }
  // What it has allocated.
  size_t memory_bytes() const;

  // --- of a complete head ---
  absl::string_view method() const { return Text(method_); }
  absl::string_view target() const { return Text(target_); }
  const std::vector<HeaderField>& headers() const { return headers_; }
  bool http10() const { return http10_; }
  bool keep_alive() const { return keep_alive_; }
  bool chunked() const { return chunked_; }
  bool expects_continue() const { return expects_continue_; }
  std::optional<uint64_t> content_length() const { return content_length_; }

 private:
  class Parser;
  using Range = std::pair<size_t, size_t>;  // of text_: begin, size

  Range Keep(absl::string_view text);
  absl::string_view Text(Range range) const {
    return absl::string_view(text_).substr(range.first, range.second);
  }
  void Finish();

  const size_t bytes_max_;
  std::unique_ptr<Parser> parser_;  // until the head is complete
  size_t taken_ = 0;
  std::string text_;
  Range method_;
  Range target_;
  std::vector<std::pair<Range, Range>> fields_;
  std::vector<HeaderField> headers_;  // fields_, once text_ stays where it is
  bool complete_ = false;
  int refusal_ = 0;
  bool http10_ = false;
  bool keep_alive_ = false;
  bool chunked_ = false;
  bool expects_continue_ = false;
  std::optional<uint64_t> content_length_;
};

}  // namespace ballast::s3
