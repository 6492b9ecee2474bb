// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/response.h"

#include <boost/beast/http/status.hpp>

#include "absl/algorithm/container.h"
#include "absl/container/inlined_vector.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

absl::string_view Reason(int status) {
  const auto reason =
      boost::beast::http::obsolete_reason(boost::beast::http::int_to_status(status));
  return {reason.data(), reason.size()};
}

bool IsOwnHeader(absl::string_view name) {
  return absl::EqualsIgnoreCase(name, "content-length") || absl::EqualsIgnoreCase(name, "date") ||
         absl::EqualsIgnoreCase(name, "transfer-encoding") ||
         absl::EqualsIgnoreCase(name, "connection");
}

}  // namespace

std::string StatusPhrase(int status) { return std::string(Reason(status)); }

bool IsHeaderName(absl::string_view name) {
  return !name.empty() && absl::c_all_of(name, [](unsigned char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("-!#$%&'*+.^_`|~", static_cast<char>(c));
  });
}

void Response::AddHeader(absl::string_view name, absl::string_view value) {
  CHECK(!begun_) << name;
  if (!IsHeaderName(name) || IsOwnHeader(name)) return;
  absl::StrAppend(&fields_, name, ": ");
  for (const char c : value) {
    fields_ += absl::ascii_iscntrl(static_cast<unsigned char>(c)) ? ' ' : c;
  }
  fields_ += "\r\n";
}

absl::string_view Response::FindHeader(absl::string_view name) const {
  for (absl::string_view line : absl::StrSplit(fields_, "\r\n")) {
    if (absl::ConsumePrefix(&line, name) && absl::ConsumePrefix(&line, ": ")) return line;
  }
  return "";
}

void Response::RemoveHeader(absl::string_view name) {
  const std::string start = absl::StrCat(name, ": ");
  for (size_t at = 0; at < fields_.size();) {
    const size_t next = fields_.find('\n', at) + 1;
    if (fields_.compare(at, start.size(), start) == 0) {
      fields_.erase(at, next - at);
    } else {
      at = next;
    }
  }
}

absl::Status Response::Send(int status, absl::string_view body) {
  RETURN_IF_ERROR(Begin(status, body.size()));
  if (!body.empty()) {
    RETURN_IF_ERROR(Write(body));
  }
  return End();
}

absl::Status Response::Begin(int status, uint64_t content_length) {
  const bool no_body = status == 204 || status == 304;
  bodiless_ = form_.head_only || no_body;
  left_ = content_length;
  MakeHead(status, no_body ? "" : absl::StrCat("Content-Length: ", content_length, "\r\n"));
  return absl::OkStatus();
}

absl::Status Response::BeginUnsized(int status) {
  bodiless_ = form_.head_only;
  chunked_ = !form_.http10;
  closes_ = form_.http10;  // the end of the connection is the end of the body
  MakeHead(status, chunked_ ? "Transfer-Encoding: chunked\r\n" : "");
  return absl::OkStatus();
}

void Response::ApplyFilter() {
  Headers headers;
  for (const absl::string_view line : absl::StrSplit(fields_, "\r\n", absl::SkipEmpty())) {
    const size_t colon = line.find(':');
    headers.emplace_back(line.substr(0, colon), line.substr(colon + 2));
  }
  filter_(headers);
  fields_.clear();
  for (const auto& [name, value] : headers) AddHeader(name, value);
}

void Response::MakeHead(int status, absl::string_view length_line) {
  CHECK(!begun_);
  if (filter_) ApplyFilter();
  status_ = status == 200 ? ok_status_ : status;
  begun_ = true;
  closes_ = closes_ || !sink_.KeepsAlive();
  head_ = absl::StrCat(absl::StrCat("HTTP/1.1 ", status_, " ", Reason(status_), "\r\n"),
                       absl::StrCat("Date: ", form_.date, "\r\n"), length_line,
                       closes_        ? "Connection: close\r\n"
                       : form_.http10 ? "Connection: keep-alive\r\n"
                                      : "",
                       absl::StrCat(fields_, "\r\n"));
}

absl::Status Response::Write(absl::Span<const absl::string_view> pieces) {
  CHECK(begun_ && !complete_);
  uint64_t bytes = 0;
  for (const absl::string_view piece : pieces) {
    bytes += piece.size();
  }
  if (bodiless_ || bytes == 0) {
    return absl::OkStatus();
  }
  if (observer_ == nullptr || bytes <= observer_->PieceBytesMax()) return WriteBody(pieces, bytes);
  for (absl::string_view rest : pieces) {
    while (!rest.empty()) {
      const absl::string_view part = rest.substr(0, observer_->PieceBytesMax());
      RETURN_IF_ERROR(WriteBody({part}, part.size()));
      rest.remove_prefix(part.size());
    }
  }
  return absl::OkStatus();
}

absl::Status Response::WriteBody(absl::Span<const absl::string_view> pieces, uint64_t bytes) {
  if (left_.has_value()) {
    CHECK_LE(bytes, *left_);
    *left_ -= bytes;
  }
  absl::InlinedVector<absl::string_view, 8> all;
  all.push_back(head_);
  const std::string size_line = chunked_ ? absl::StrCat(absl::Hex(bytes), "\r\n") : "";
  all.push_back(size_line);
  all.insert(all.end(), pieces.begin(), pieces.end());
  all.push_back(chunked_ ? "\r\n" : "");
  absl::Status written = WriteToSink(all, bytes);
  failed_ = !written.ok();
  if (!failed_) sent_body_bytes_ += bytes;
  head_.clear();
  return written;
}

absl::Status Response::WriteToSink(absl::Span<const absl::string_view> pieces,
                                   uint64_t body_bytes) {
  if (observer_ != nullptr) observer_->OnClientWait();
  absl::Status written = sink_.Write(pieces);
  if (observer_ != nullptr) observer_->OnClientDone(written.ok() ? body_bytes : 0);
  return written;
}

absl::Status Response::End() {
  CHECK(begun_ && !complete_);
  CHECK(bodiless_ || left_.value_or(0) == 0) << *left_;
  const absl::string_view last = chunked_ && !bodiless_ ? "0\r\n\r\n" : "";
  if (!head_.empty() || !last.empty()) {
    RETURN_IF_ERROR(WriteToSink({head_, last}, 0));
  }
  complete_ = true;
  return absl::OkStatus();
}

}  // namespace ballast::s3
