// SPDX-License-Identifier: Apache-2.0
#include "s3/http/request_head.h"

#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/version.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"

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

}  // namespace ballast::s3
