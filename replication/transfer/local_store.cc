// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/local_store.h"

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "common/base/status_macros.h"
#include "replication/transfer/remote_store.h"
#include "s3/router.h"

namespace ballast::s3::importer {
namespace {

class LocalBody final : public BufferedReader {
 public:
  // `cancel` may be null.
  LocalBody(const StoreRequest& request, const client::Cancellation* cancel)
      : stream_(request.stream), cancel_(cancel), unread_(request.document) {}

  absl::StatusOr<absl::string_view> Peek() override {
    if (!unread_.empty() || stream_ == nullptr) return unread_;
    const absl::StatusOr<absl::string_view> next = cancel_ != nullptr && cancel_->cancelled()
                                                       ? absl::CancelledError("interrupted")
                                                       : stream_();
    error_.Update(next.status());
    RETURN_IF_ERROR(error_);
    return unread_ = *next;
  }
  void Skip(size_t bytes) override { unread_.remove_prefix(bytes); }
  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    ASSIGN_OR_RETURN(const absl::string_view bytes, Peek());
    const size_t size = bytes.copy(into.data(), into.size());
    Skip(size);
    return size;
  }

  const absl::Status& error() const { return error_; }

 private:
  const BodySource& stream_;
  const client::Cancellation* const cancel_;
  absl::string_view unread_;
  absl::Status error_;
};

struct TextSink final : ResponseSink {
  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    for (const absl::string_view piece : pieces) absl::StrAppend(&text, piece);
    return absl::OkStatus();
  }
  bool KeepsAlive() override { return true; }

  std::string text;
};

Headers HeadersOfHead(absl::string_view head) {
  Headers headers;
  for (const absl::string_view line : absl::StrSplit(head, "\r\n")) {
    const size_t colon = line.find(": ");
    if (colon == line.npos) continue;
    headers.emplace(absl::AsciiStrToLower(line.substr(0, colon)), line.substr(colon + 2));
  }
  return headers;
}

}  // namespace

absl::StatusOr<std::unique_ptr<HttpResponse>> LocalStore::Open(const StoreRequest& request) {
  if (!request.is_cleanup && cancel().cancelled()) return absl::CancelledError("interrupted");
  const uint64_t bytes = request.stream != nullptr ? request.stream_bytes : request.document.size();
  const std::string length = absl::StrCat(bytes);
  const std::string target = TargetOf(request);
  std::vector<HeaderField> fields = {{"authorization", "import"}, {"content-length", length}};
  for (const auto& [name, value] : request.headers) fields.push_back({name, value});
  LocalBody body(request, request.is_cleanup ? nullptr : &cancel());
  TextSink sink;
  // HTTP/1.0 has no chunks.
  Response response(sink, {.head_only = request.method == "HEAD", .http10 = true});
  router_.HandleAs(key_id_,
                   {.method = request.method,
                    .target = target,
                    .headers = fields,
                    .peer = "127.0.0.1:0",
                    .content_length = bytes,
                    .body = &body},
                   response);
  RETURN_IF_ERROR(body.error());
  if (!response.complete())
    return absl::UnavailableError("destination: its response is incomplete");
  const std::pair<absl::string_view, absl::string_view> text =
      absl::StrSplit(sink.text, absl::MaxSplits("\r\n\r\n", 1));
  if (response.status() / 100 != 2) return RefusalOf("destination", response.status(), text.second);
  return DocumentResponse(std::string(text.second), HeadersOfHead(text.first));
}

}  // namespace ballast::s3::importer
