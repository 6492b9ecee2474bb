// SPDX-License-Identifier: Apache-2.0
#include "s3/observe/request_lines.h"

#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "catalog/protocol/response.h"
#include "catalog/records/envelope.h"
#include "common/base/ip_network.h"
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

constexpr size_t kAuditTextBytesMax = 2048;
constexpr size_t kAuditListBytesMax = size_t{64} << 10;  // an event has less than 128 KiB
constexpr std::pair<absl::string_view, absl::string_view> kMinioOperationNames[] = {
    {"CreateBucket", "PutBucket"},
    {"CreateMultipartUpload", "NewMultipartUpload"},
    {"DeleteObjects", "DeleteMultipleObjects"},
    {"GetBucketLifecycleConfiguration", "GetBucketLifecycle"},
    {"GetBucketNotificationConfiguration", "GetBucketNotification"},
    {"GetObjectLockConfiguration", "GetBucketObjectLockConfig"},
    {"PutBucketLifecycleConfiguration", "PutBucketLifecycle"},
    {"PutBucketNotificationConfiguration", "PutBucketNotification"},
    {"PutObjectLockConfiguration", "PutBucketObjectLockConfig"},
    {"ListObjects", "ListObjectsV1"},
    {"ListParts", "ListObjectParts"},
    {"PostObject", "PostPolicyBucket"},
    {"UploadPart", "PutObjectPart"},
    {"UploadPartCopy", "CopyObjectPart"}};

void AddAuditText(nlohmann::json& object, const char* name, absl::string_view text) {
  if (!text.empty()) object[name] = std::string(text.substr(0, kAuditTextBytesMax));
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
    record.reason = entry.reason;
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
  add_text("reason", record.reason, kNameBytesMax);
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

std::string MinioOperationName(absl::string_view operation) {
  for (const auto& [own, minio] : kMinioOperationNames) {
    if (own == operation) return std::string(minio);
  }
  return std::string(operation);
}

std::vector<std::string> MinioAuditEntries(const RequestRecord& record,
                                           const std::string& deployment_id) {
  nlohmann::json entry = {
      {"version", "1"},
      {"deploymentid", deployment_id},
      {"time", absl::FormatTime("%Y-%m-%dT%H:%M:%E9SZ", record.begun, absl::UTCTimeZone())},
      {"event", ""},
      {"trigger", "incoming"}};
  const int64_t elapsed_ns = absl::ToInt64Nanoseconds(record.elapsed);
  nlohmann::json& call = entry["api"];
  call = {{"name", MinioOperationName(record.operation)},
          {"status", StatusPhrase(record.http_status)},
          {"statusCode", record.http_status},
          {"rx", record.received_bytes},
          {"tx", record.sent_bytes},
          {"timeToResponse", absl::StrCat(elapsed_ns, "ns")},
          {"timeToResponseInNS", absl::StrCat(elapsed_ns)}};
  AddAuditText(call, "bucket", record.bucket);
  AddAuditText(call, "object", record.key);
  AddAuditText(entry, "remotehost", HostOfAddress(record.peer));
  AddAuditText(entry, "requestID", record.id);
  AddAuditText(entry, "userAgent", record.user_agent);
  AddAuditText(entry, "requestPath",
               absl::StrCat("/", record.bucket, record.bucket.empty() ? "" : "/", record.key));
  AddAuditText(entry, "accessKey", record.access_key_id);
  if (record.account != record.access_key_id) AddAuditText(entry, "parentUser", record.account);
  AddAuditText(entry, "error", record.error);
  if (!record.version_id.empty())
    AddAuditText(entry["requestQuery"], "versionId", record.version_id);
  if (!record.detail.empty()) AddAuditText(entry["tags"], "detail", record.detail);
  if (!record.admin_method.empty()) AddAuditText(entry["tags"], "adminMethod", record.admin_method);
  std::vector<std::string> entries;
  size_t listed_bytes = 0;
  for (const EntryOutcome& outcome : record.entries) {
    if (listed_bytes > kAuditListBytesMax) {
      entries.push_back(client::RecordText(entry));
      call.erase("objects");
      listed_bytes = 0;
    }
    nlohmann::json& object = call["objects"].emplace_back(nlohmann::json::object());
    AddAuditText(object, "objectName", outcome.key);
    AddAuditText(object, "versionId", outcome.version_id);
    listed_bytes += client::RecordText(object).size();
  }
  entries.push_back(client::RecordText(entry));
  return entries;
}

}  // namespace ballast::s3
