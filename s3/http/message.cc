// SPDX-License-Identifier: Apache-2.0
#include "s3/http/message.h"

#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/version.hpp>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "catalog/protocol/s3_error.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

namespace http = boost::beast::http;
using boost::beast::string_view;
using Error = boost::beast::error_code;

// Each takes far more memory than a short one has bytes.
constexpr size_t kHeaderFieldsMax = 1000;

absl::string_view View(string_view text) { return {text.data(), text.size()}; }

}  // namespace

// Beast knows the grammar and which lengths contradict each other; the body is read elsewhere.
class RequestHead::Parser : public http::basic_parser<true> {
 public:
  explicit Parser(RequestHead& head) : head_(head) {
    header_limit(static_cast<uint32_t>(head.bytes_max_));
    body_limit(UINT64_MAX);  // none at all would refuse every body
  }

 private:
  void on_request_impl(http::verb, string_view method, string_view target, int version,
                       Error&) override {
    head_.method_ = head_.Keep(View(method));
    head_.target_ = head_.Keep(View(target));
    head_.http10_ = version < 11;
  }
  void on_field_impl(http::field, string_view name, string_view value, Error&) override {
    const Range kept = head_.Keep(View(name));
    for (size_t i = kept.first; i < kept.first + kept.second; ++i) {
      head_.text_[i] = absl::ascii_tolower(static_cast<unsigned char>(head_.text_[i]));
    }
    head_.fields_.emplace_back(kept, head_.Keep(View(value)));
  }
  void on_header_impl(Error&) override {}

  // Never called: parsing ends with the head.
  void on_response_impl(int, string_view, int, Error&) override {}
  void on_body_init_impl(const boost::optional<uint64_t>&, Error&) override {}
  size_t on_body_impl(string_view, Error&) override { return 0; }
  void on_chunk_header_impl(uint64_t, string_view, Error&) override {}
  size_t on_chunk_body_impl(uint64_t, string_view, Error&) override { return 0; }
  void on_finish_impl(Error&) override {}
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(http::field, string_view, string_view, Error&) override {}
#endif

  RequestHead& head_;
};

RequestHead::RequestHead(size_t bytes_max)
    : bytes_max_(bytes_max), parser_(std::make_unique<Parser>(*this)) {}

RequestHead::~RequestHead() = default;

RequestHead::Range RequestHead::Keep(absl::string_view text) {
  const Range range(text_.size(), text.size());
  text_.append(text.data(), text.size());
  return range;
}

size_t RequestHead::memory_bytes() const {
  return text_.capacity() + fields_.capacity() * sizeof(fields_[0]) +
         headers_.capacity() * sizeof(headers_[0]);
}

size_t RequestHead::Parse(absl::string_view bytes) {
  Error error;
  const size_t taken = parser_->put(boost::asio::const_buffer(bytes.data(), bytes.size()), error);
  taken_ += taken;
  const bool done = !error && parser_->is_header_done();
  // Behind a complete head there may be a body.
  const size_t head_bytes = taken_ + (done ? 0 : bytes.size() - taken);
  if (error == http::error::header_limit || head_bytes > bytes_max_ ||
      fields_.size() > kHeaderFieldsMax) {
    refusal_ = 431;
  } else if (done) {
    Finish();
  } else if (error != http::error::need_more) {
    refusal_ = 400;
  }
  return taken;
}

void RequestHead::Finish() {
  for (const auto& [name, value] : fields_) {
    headers_.push_back({Text(name), Text(value)});
  }
  int hosts = 0;
  for (const HeaderField& field : headers_) {
    if (field.name == "host") {
      ++hosts;
    } else if (field.name == "transfer-encoding" &&
               !absl::EqualsIgnoreCase(field.value, "chunked")) {
      refusal_ = 501;
    } else if (field.name == "expect") {
      expects_continue_ = absl::EqualsIgnoreCase(field.value, "100-continue");
    }
  }
  if (hosts > 1 || (hosts == 0 && !http10_)) {
    refusal_ = 400;
  }
  keep_alive_ = parser_->keep_alive();
  chunked_ = parser_->chunked();
  if (!chunked_) {
    content_length_ = parser_->content_length().value_or(0);
  }
  complete_ = refusal_ == 0;
  parser_ = nullptr;
}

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
