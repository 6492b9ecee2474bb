// SPDX-License-Identifier: Apache-2.0
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/admin/minio/errors.h"
#include "gateway/admin/minio/handlers.h"
#include "gateway/s3/http/uri_coding.h"
#include "gateway/s3/observe/minio_audit.h"
#include "protos/admin_config.pb.h"

// `mc admin trace` and `mc admin logs`.

namespace ballast::admin::minio {
namespace {

constexpr int kStorageTraceType = 2;
constexpr int kS3TraceType = 4;

// Null is a keepalive.
absl::Status SendStreamed(s3::Response& response, const Value& value) {
  if (!response.begun()) {
    response.AddHeader("Content-Type", "text/event-stream");
    response.AddHeader("X-Accel-Buffering", "no");  // for nginx
    response.MarkInterruptible();
    RETURN_IF_ERROR(response.BeginUnsized(200));
  }
  return response.Write(value.is_null() ? " " : TextOf(value) + "\n");
}

Body RelayStream(Exchange& exchange, const Message& request,
                 absl::FunctionRef<Value(const Message&)> translate) {
  const auto read = [&request](Message& copy) {
    copy.CopyFrom(request);
    return absl::OkStatus();
  };
  const auto send = [&](const Message& response) {
    return SendStreamed(*exchange.reply, translate(response));
  };
  RETURN_IF_ERROR(BlameServer(
      exchange.service.Run(Method::Of(request), exchange.requester, read, nullptr, send)));
  return std::string();
}

// mc discards the body of a refused trace, but prints an entry that is no request.
Value TraceNotice(const Exchange& exchange, const std::string& text) {
  return {{"type", kStorageTraceType},
          {"nodename", std::string(exchange.host)},
          {"funcname", "ballast"},
          {"error", text}};
}

Value TraceEntry(const Exchange& exchange, const api::TraceResponse& line) {
  if (line.event() == "lines_lost")
    return TraceNotice(exchange, absl::StrCat(line.count(), " requests are not shown"));
  if (line.event() != "request" || line.operation() == "Health") return nullptr;
  const std::string path =
      s3::UriEncode(absl::StrCat("/", line.bucket(), line.bucket().empty() ? "" : "/", line.key()),
                    s3::Slash::kKept);
  Value entry = {{"type", kS3TraceType},
                 {"nodename", std::string(exchange.host)},
                 {"funcname", (line.origin() == "api" ? "admin." : "s3.") +
                                  s3::MinioOperationName(line.operation())},
                 {"time", line.time()},
                 {"path", path},
                 {"dur", line.duration_us() * 1000},
                 {"bytes", line.received_bytes() + line.sent_bytes()}};
  Value& http = entry["http"];
  http["request"] = {{"time", line.time()},
                     {"proto", "HTTP/1.1"},
                     {"method", line.method()},
                     {"path", path},
                     {"client", s3::HostOfPeer(line.peer())}};
  http["request"]["headers"]["User-Agent"].push_back(PrintableText(line.user_agent()));
  http["response"] = {{"time", line.time()}, {"statuscode", line.status()}};
  http["response"]["headers"]["X-Amz-Request-Id"].push_back(line.id());
  http["stats"] = {{"inputbytes", line.received_bytes()}, {"outputbytes", line.sent_bytes()}};
  return entry;
}

}  // namespace

Body StreamTrace(Exchange& exchange) {
  if (exchange.Parameter("s3") == "false" && exchange.Parameter("all") != "true") {
    RETURN_IF_ERROR(SendStreamed(
        *exchange.reply,
        TraceNotice(exchange, "Ballast traces only requests; use --call s3, or 'ballast status'")));
    RETURN_IF_ERROR(exchange.reply->End());
    return std::string();
  }
  const std::string text = absl::StrReplaceAll(exchange.Parameter("threshold"), {{"\u00b5", "u"}});
  absl::Duration threshold;
  if (!text.empty() && (text[0] == '-' || !absl::ParseDuration(text, &threshold)))
    return s3::MakeError(kInvalidParameter, "'threshold' must be a duration");
  api::TraceRequest request;
  request.set_errors(exchange.Parameter("err") == "true");
  request.set_slower_than_ms(absl::ToInt64Milliseconds(threshold));
  return RelayStream(exchange, request, [&exchange](const Message& line) {
    return TraceEntry(exchange, static_cast<const api::TraceResponse&>(line));
  });
}

Body StreamLog(Exchange& exchange) {
  if (const std::string node = exchange.Parameter("node"); !node.empty() && node != exchange.host) {
    return s3::MakeError(
        kInvalidParameter,
        "each node serves only its own log; use an alias with that node's address");
  }
  api::FollowLogRequest request;
  if (uint32_t last = 0; absl::SimpleAtoi(exchange.Parameter("limit"), &last))
    request.set_last(last);
  return RelayStream(exchange, request, [&exchange](const Message& message) -> Value {
    const auto& line = static_cast<const api::FollowLogResponse&>(message);
    if (line.time().empty()) return nullptr;
    return {{"deploymentid", line.cluster_id()},
            {"level", line.level()},
            {"errKind", line.level()},
            {"time", line.time()},
            {"message", line.text()},
            {"node", std::string(exchange.host)}};
  });
}

}  // namespace ballast::admin::minio
