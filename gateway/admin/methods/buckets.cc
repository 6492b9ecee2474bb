// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/call.h"

#include <string>
#include <utility>
#include <vector>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/object/history.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/admin/methods/edited.h"
#include "gateway/admin/methods/effective_rights.h"
#include "gateway/admin/methods/undo.h"
#include "gateway/admin/rate_limits.h"
#include "gateway/admin/request_checks.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/compression_setting.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/quotas.h"
#include "protos/admin_s3.pb.h"
#include "protos/versions.pb.h"

namespace ballast::admin {
namespace {

api::Bucket BucketMessage(const s3::Bucket& bucket, const v1::BucketUsage& usage) {
  api::Bucket message;
  message.set_name(bucket.name);
  message.set_created_unix_ms(bucket.created_unix_ms);
  message.set_versioning(bucket.versioning.empty() ? "off"
                                                   : absl::AsciiStrToLower(bucket.versioning));
  message.set_object_lock(!bucket.object_lock.empty());
  message.set_default_encryption(!bucket.encryption.empty());
  message.set_public_(s3::IsPublicBucket(bucket, RealClock().WallNow()));
  message.set_quota_bytes(bucket.quota_bytes);
  if (bucket.limits().any()) *message.mutable_limits() = LimitsMessage(bucket.limits());
  if (!bucket.compression.empty() && bucket.compression != s3::kDefaultCompression) {
    message.set_compression(bucket.compression);
  }
  message.set_used_bytes(s3::UsedBytes(usage));
  message.set_objects(usage.objects());
  message.set_object_bytes(usage.object_bytes());
  message.set_noncurrent_versions(usage.noncurrent_versions());
  message.set_noncurrent_bytes(usage.noncurrent_bytes());
  message.set_delete_markers(usage.delete_markers());
  message.set_uploads(usage.uploads());
  message.set_upload_bytes(usage.upload_bytes());
  const absl::StatusOr<v1::BucketRules> rules = s3::RulesOf(bucket.versioning, bucket.object_lock);
  if (rules.ok() && rules->default_mode() != v1::RETENTION_MODE_UNSPECIFIED) {
    message.set_default_retention(absl::StrCat(
        absl::AsciiStrToLower(s3::ModeText(rules->default_mode())), " ",
        absl::ToInt64Hours(absl::Milliseconds(rules->default_retention_ms())) / 24, "d"));
  }
  return message;
}

absl::StatusOr<api::ListBucketsResponse> ListBuckets(Call& call,
                                                     const api::ListBucketsRequest& request) {
  s3::Buckets records(call.client);
  std::vector<s3::Bucket> buckets;
  if (request.bucket().empty()) {
    ASSIGN_OR_RETURN(buckets, records.List());
  } else {
    ASSIGN_OR_RETURN(buckets.emplace_back(), records.FindCurrent(request.bucket()));
  }
  std::vector<std::string> names;
  names.reserve(buckets.size());
  for (const s3::Bucket& bucket : buckets) names.push_back(bucket.name);
  ASSIGN_OR_RETURN(const auto usage, client::Versions(call.client, &call.cancel).Usage(names));
  api::ListBucketsResponse response;
  ASSIGN_OR_RETURN(const auto history, client::History(call.client, &call.cancel).Get(names));
  for (size_t i = 0; i < buckets.size(); ++i) {
    api::Bucket& message = *response.add_buckets() = BucketMessage(buckets[i], usage[i]);
    *message.mutable_undo() = UndoStateOf(buckets[i], history[i]);
  }
  return response;
}

absl::StatusOr<api::Bucket> ReadBucket(Call& call, const std::string& name) {
  if (name.empty()) return absl::InvalidArgumentError("BUCKET: the name is empty");
  api::ListBucketsRequest request;
  request.set_bucket(name);
  ASSIGN_OR_RETURN(const api::ListBucketsResponse response, ListBuckets(call, request));
  return response.buckets(0);
}

absl::StatusOr<api::Bucket> GetBucket(Call& call, const api::GetBucketRequest& request) {
  return ReadBucket(call, request.bucket());
}

absl::StatusOr<api::Bucket> SetQuota(Call& call, const api::SetQuotaRequest& request) {
  uint64_t bytes = request.quota_bytes();
  if (request.has_quota()) {
    ASSIGN_OR_RETURN(bytes, ParseQuota(request.quota()));
  } else if (!request.has_quota_bytes()) {
    return absl::InvalidArgumentError("either 'quota_bytes' or 'quota' is required");
  }
  // Reading the usage first also fails early on masters that do not count it.
  ASSIGN_OR_RETURN(api::Bucket bucket, ReadBucket(call, request.bucket()));
  RETURN_IF_ERROR(s3::Buckets(call.client).TryChange(request.bucket(), [&](s3::Bucket& record) {
    api::Bucket present = BucketMessage(record, {});
    // JavaScript rounds large numbers.
    const uint64_t edited = request.edited().quota_bytes();
    if (static_cast<double>(edited) == static_cast<double>(record.quota_bytes))
      present.set_quota_bytes(edited);
    RETURN_IF_ERROR(CheckEdited(request, present, {"created_unix_ms", "quota_bytes"}, "the quota"));
    record.quota_bytes = bytes;
    return absl::OkStatus();
  }));
  bucket.set_quota_bytes(bytes);
  return bucket;
}

absl::StatusOr<api::Bucket> SetBucketLimits(Call& call,
                                            const api::SetBucketLimitsRequest& request) {
  RETURN_IF_ERROR(CheckLimitsChange(request.limits()));
  RETURN_IF_ERROR(ReadBucket(call, request.bucket()).status());
  RETURN_IF_ERROR(s3::Buckets(call.client).TryChange(request.bucket(), [&](s3::Bucket& record) {
    RETURN_IF_ERROR(CheckEdited(request, BucketMessage(record, {}), {"created_unix_ms", "limits"},
                                "a rate limit"));
    const RateLimits limits = MergeLimits(request.limits(), record.limits());
    record.requests_per_second = limits.requests_per_second;
    record.bytes_per_second = limits.bytes_per_second;
    return absl::OkStatus();
  }));
  return ReadBucket(call, request.bucket());
}

absl::StatusOr<api::Bucket> SetBucketCompression(Call& call,
                                                 const api::SetBucketCompressionRequest& request) {
  RETURN_IF_ERROR(s3::ParseCompression(request.compression()).status());
  RETURN_IF_ERROR(ReadBucket(call, request.bucket()).status());
  s3::Buckets buckets(call.client);
  ASSIGN_OR_RETURN(const s3::Bucket bucket, buckets.FindCurrent(request.bucket()));
  const auto check = [&request](const s3::Bucket& record) {
    return CheckEdited(request, BucketMessage(record, {}), {"created_unix_ms", "compression"},
                       "the compression");
  };
  RETURN_IF_ERROR(check(bucket));
  if (!bucket.compression.empty() || request.compression() != s3::kDefaultCompression) {
    RETURN_IF_ERROR(buckets.ChangeRules(request.bucket(), [&](s3::Bucket& record) {
      RETURN_IF_ERROR(check(record));
      record.compression = request.compression();
      return absl::OkStatus();
    }));
  }
  return ReadBucket(call, request.bucket());
}

}  // namespace

void AddBucketMethods(Handlers& handlers) {
  handlers.Add(ListBuckets);
  handlers.Add(GetBucket);
  handlers.Add(SetQuota);
  handlers.Add(SetBucketLimits);
  handlers.Add(SetBucketCompression);
}

}  // namespace ballast::admin
