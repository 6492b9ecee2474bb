// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/observe/minio_audit.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/s3/http/response.h"

namespace ballast::s3 {
namespace {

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

std::string AuditText(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace

std::string MinioOperationName(absl::string_view operation) {
  for (const auto& [own, minio] : kMinioOperationNames) {
    if (own == operation) return std::string(minio);
  }
  return std::string(operation);
}

std::string HostOfPeer(absl::string_view peer) {
  return std::string(peer.substr(0, peer.rfind(':')));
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
  AddAuditText(entry, "remotehost", HostOfPeer(record.peer));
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
      entries.push_back(AuditText(entry));
      call.erase("objects");
      listed_bytes = 0;
    }
    nlohmann::json& object = call["objects"].emplace_back(nlohmann::json::object());
    AddAuditText(object, "objectName", outcome.key);
    AddAuditText(object, "versionId", outcome.version_id);
    listed_bytes += AuditText(object).size();
  }
  entries.push_back(AuditText(entry));
  return entries;
}

}  // namespace ballast::s3
