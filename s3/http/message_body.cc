// SPDX-License-Identifier: Apache-2.0
#include "s3/http/message_body.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "catalog/protocol/s3_error.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {

MessageBody::MessageBody(const RequestHead& head, BufferedReader& connection,
                         std::function<absl::Status()> send_continue)
    : connection_(connection), left_(head.content_length().value_or(0)) {
  if (head.chunked()) {
    chunked_.emplace(connection, nullptr);
  }
  // Also before an empty body: botocore, which was not told, takes the next request's answer for this one's.
  if (head.expects_continue() && !head.http10()) {
    send_continue_ = std::move(send_continue);
  }
}

absl::Status MessageBody::Begin() {
  if (prepare_ != nullptr) std::exchange(prepare_, nullptr)();
  if (send_continue_ == nullptr) {
    return absl::OkStatus();
  }
  return std::exchange(send_continue_, nullptr)();
}

absl::StatusOr<size_t> MessageBody::Read(absl::Span<char> into) {
  RETURN_IF_ERROR(Begin());
  if (chunked_.has_value()) {
    return chunked_->Read(into);
  }
  if (left_ == 0) {
    return 0;
  }
  ASSIGN_OR_RETURN(const size_t got, connection_.Read(into.subspan(0, left_)));
  if (got == 0) {
    return MakeError(kIncompleteBody, "the connection ended before the end of the body");
  }
  left_ -= got;
  return got;
}

absl::StatusOr<absl::string_view> MessageBody::Peek() {
  RETURN_IF_ERROR(Begin());
  if (chunked_.has_value()) {
    return chunked_->Peek();
  }
  if (left_ == 0) {
    return "";
  }
  ASSIGN_OR_RETURN(const absl::string_view next, connection_.Peek());
  if (next.empty()) {
    return MakeError(kIncompleteBody, "the connection ended before the end of the body");
  }
  return next.substr(0, left_);
}

void MessageBody::Skip(size_t bytes) {
  if (chunked_.has_value()) {
    chunked_->Skip(bytes);
  } else {
    connection_.Skip(bytes);
    left_ -= bytes;
  }
}

std::optional<uint64_t> MessageBody::unread() const {
  if (chunked_.has_value()) {
    return chunked_->ended() ? std::optional<uint64_t>(0) : std::nullopt;
  }
  return send_continue_ != nullptr ? std::nullopt : std::optional<uint64_t>(left_);
}

namespace {

constexpr size_t kLineBytesMax = KiB(4);
constexpr int kTrailersMax = 64;

}  // namespace

absl::StatusOr<size_t> ChunkedReader::Read(absl::Span<char> into) {
  RETURN_IF_ERROR(EnterChunk());
  if (ended_) {
    return 0;
  }
  ASSIGN_OR_RETURN(const size_t got, source_.Read(into.subspan(0, left_)));
  if (got == 0) {
    return MakeError(kIncompleteBody, "the body ends within a chunk");
  }
  left_ -= got;
  if (listener_ != nullptr) {
    listener_->OnBytes(absl::string_view(into.data(), got));
  }
  return got;
}

absl::StatusOr<absl::string_view> ChunkedReader::Peek() {
  RETURN_IF_ERROR(EnterChunk());
  if (ended_) {
    return "";
  }
  ASSIGN_OR_RETURN(peeked_, source_.Peek());
  if (peeked_.empty()) {
    return MakeError(kIncompleteBody, "the body ends within a chunk");
  }
  peeked_ = peeked_.substr(0, left_);
  return peeked_;
}

void ChunkedReader::Skip(size_t bytes) {
  if (listener_ != nullptr) {
    listener_->OnBytes(peeked_.substr(0, bytes));
  }
  source_.Skip(bytes);
  left_ -= bytes;
}

absl::Status ChunkedReader::EnterChunk() {
  if (left_ > 0 || ended_) {
    return absl::OkStatus();
  }
  if (between_) {
    ASSIGN_OR_RETURN(const std::string rest, ReadLine(source_, 0));
    between_ = false;
  }
  ASSIGN_OR_RETURN(const std::string line, ReadLine(source_, kLineBytesMax));
  const size_t semicolon = std::min(line.find(';'), line.size());
  const absl::string_view size =
      absl::StripTrailingAsciiWhitespace(absl::string_view(line).substr(0, semicolon));
  const bool hex = std::all_of(size.begin(), size.end(), absl::ascii_isxdigit);
  if (!hex || !absl::SimpleHexAtoi(size, &left_) || line.find('\n') != line.npos) {
    return MakeError(kInvalidRequest, "no size of a chunk where one should be");
  }
  if (listener_ != nullptr) {
    RETURN_IF_ERROR(
        listener_->OnChunk(absl::ClippedSubstr(line, std::min(semicolon + 1, line.size()))));
  }
  between_ = true;
  return left_ > 0 ? absl::OkStatus() : ReadTrailers();
}

absl::Status ChunkedReader::ReadTrailers() {
  for (int count = 0; count <= kTrailersMax; ++count) {
    ASSIGN_OR_RETURN(const std::string line, ReadLine(source_, kLineBytesMax));
    if (line.empty()) {
      ended_ = true;
      return listener_ != nullptr ? listener_->OnEnd() : absl::OkStatus();
    }
    if (listener_ != nullptr) {
      RETURN_IF_ERROR(listener_->OnTrailer(line));
    }
  }
  return MakeError(kInvalidRequest, "too many trailers");
}

}  // namespace ballast::s3
