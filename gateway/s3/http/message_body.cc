// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/http/message_body.h"

#include <utility>

#include "common/base/status_macros.h"
#include "gateway/s3/http/s3_error.h"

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

}  // namespace ballast::s3
