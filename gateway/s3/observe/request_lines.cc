// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/observe/request_lines.h"

#include <array>
#include <nlohmann/json.hpp>

#include "common/base/printable.h"

namespace ballast::s3 {
namespace {

constexpr size_t kNameBytesMax = 2048;  // more than any valid key
constexpr size_t kLabelBytesMax = 256;
constexpr std::array kOriginNames = {"s3", "console", "api", "grpc"};

std::string LineTime(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone());
}

// JSON allows DEL, the C1 controls and the bidirectional marks, but terminals interpret them.
std::string ToLine(const nlohmann::ordered_json& object) {
  return PrintableLines(object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)) +
         "\n";
}

}  // namespace

void ForEachLoggedRecord(const RequestRecord& request,
                         absl::FunctionRef<void(const RequestRecord&)> visit) {
  visit(request);
  for (const EntryOutcome& entry : request.entries) {
    RequestRecord record = request;
    record.operation = "DeleteObjectsEntry";
    record.key = entry.key;
    record.version_id = entry.version_id;
    record.http_status = entry.http_status;
    record.error = entry.error;
    record.received_bytes = record.sent_bytes = 0;
    record.entries = {};
    visit(record);
  }
}

bool IsAudited(const RequestRecord& record) {
  if (record.administrative || record.operation == kTraceOperation) return true;
  if (record.operation == "Health" || record.operation == "Preflight") return false;
  if (record.method != "GET" && record.method != "HEAD") return true;
  if (record.http_status < 400) return false;
  if (record.origin == RequestRecord::Origin::kGrpc) return record.http_status == 403;
  // Malformed signatures and expired tokens have the status 400.
  return record.http_status == 401 || record.http_status == 403 || record.access_key_id.empty() ||
         record.error == "ExpiredToken";
}

std::string RequestLine(const RequestRecord& record) {
  nlohmann::ordered_json line;
  const auto add_text = [&line](const char* name, absl::string_view text,
                                size_t bytes_max = kLabelBytesMax) {
    if (text.empty()) return;
    line[name] = std::string(text.substr(0, bytes_max));
    if (text.size() > bytes_max) line["truncated"] = true;
  };
  line["time"] = LineTime(record.begun);
  line["event"] = "request";
  add_text("id", record.id);
  line["origin"] = kOriginNames.at(static_cast<size_t>(record.origin));
  add_text("operation", record.operation);
  add_text("admin_method", record.admin_method);
  add_text("method", record.method);
  add_text("bucket", record.bucket);
  add_text("key", record.key, kNameBytesMax);
  add_text("version_id", record.version_id);
  add_text("detail", record.detail, kNameBytesMax);
  line["status"] = record.http_status;
  add_text("error", record.error);
  line["duration_us"] = absl::ToInt64Microseconds(record.elapsed);
  line["received_bytes"] = record.received_bytes;
  line["sent_bytes"] = record.sent_bytes;
  add_text("peer", record.peer);
  add_text("access_key", record.access_key_id);
  add_text("account", record.account);
  add_text("user_agent", record.user_agent);
  return ToLine(line);
}

std::string LostLinesLine(absl::Time now, uint64_t count) {
  return ToLine({{"time", LineTime(now)}, {"event", "lines_lost"}, {"count", count}});
}

}  // namespace ballast::s3
