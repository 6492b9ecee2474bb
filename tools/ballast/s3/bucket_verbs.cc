// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <string>
#include <vector>

#include <optional>
#include <set>
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "gateway/admin/request_checks.h"
#include "gateway/s3/model/compression_setting.h"
#include "gateway/s3/model/undo_window.h"
#include "protos/admin_s3.pb.h"
#include "protos/shardctl_service.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/s3/bucket_text.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

namespace ballast::s3 {
namespace {

struct BucketFlags {
  std::string bucket;
  std::string quota;
  std::optional<uint64_t> quota_bytes;
  bool object_lock = false;
  std::string compression;
};

std::string LockText(const api::Bucket& bucket) {
  if (bucket.has_default_retention()) return bucket.default_retention();
  return bucket.object_lock() ? "on" : "off";
}

absl::Status RunBucketCreate(client::Command& command, const BucketFlags& flags) {
  api::CreateBucketRequest request;
  request.set_bucket(flags.bucket);
  request.set_object_lock(flags.object_lock);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::CreateBucketResponse>(request));
  return client::PrintEither(command, response,
                             absl::StrCat("bucket ", response.bucket(), " is ready\n"));
}

absl::Status RunBucketList(client::Command& command) {
  using enum client::Table::Align;
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::ListBucketsResponse>(api::ListBucketsRequest()));
  client::Table table({kLeft, kRight, kRight, kRight, kLeft, kLeft, kLeft, kLeft});
  table.Row({"bucket", "objects", "used", "quota", "versioning", "lock", "encryption", "undo"});
  for (const api::Bucket& bucket : response.buckets()) {
    table.Row({bucket.name(), absl::StrCat(bucket.objects()), FormatBytes(bucket.used_bytes()),
               QuotaText(bucket), bucket.versioning(), LockText(bucket),
               bucket.default_encryption() ? "by default" : "on request", UndoText(bucket)});
  }
  return client::PrintEither(command, response, table.ToString());
}

absl::Status RunBucketUsage(client::Command& command, const std::string& name) {
  using enum client::Table::Align;
  api::ListBucketsRequest request;
  request.set_bucket(name);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListBucketsResponse>(request));
  client::Table table({kLeft, kRight, kRight, kRight, kRight, kRight, kRight});
  table.Row(
      {"bucket", "objects", "noncurrent versions", "delete markers", "uploads", "used", "quota"});
  const auto both = [](uint64_t count, uint64_t bytes) {
    return absl::StrCat(count, " (", FormatBytes(bytes), ")");
  };
  for (const api::Bucket& bucket : response.buckets()) {
    table.Row({bucket.name(), both(bucket.objects(), bucket.object_bytes()),
               both(bucket.noncurrent_versions(), bucket.noncurrent_bytes()),
               absl::StrCat(bucket.delete_markers()), both(bucket.uploads(), bucket.upload_bytes()),
               FormatBytes(bucket.used_bytes()), QuotaText(bucket)});
  }
  return client::PrintEither(command, response, table.ToString());
}

absl::Status RunBucketQuota(client::Command& command, const BucketFlags& flags) {
  api::GetBucketRequest get;
  get.set_bucket(flags.bucket);
  api::SetQuotaRequest set;
  set.set_bucket(flags.bucket);
  set.set_quota_bytes(flags.quota_bytes.value_or(0));
  ASSIGN_OR_RETURN(const auto bucket, flags.quota_bytes.has_value()
                                          ? command.Call<api::Bucket>(set)
                                          : command.Call<api::Bucket>(get));
  const bool full = bucket.quota_bytes() != 0 && bucket.used_bytes() >= bucket.quota_bytes();
  return client::PrintEither(
      command, bucket,
      absl::StrCat(bucket.name(), ": quota ", QuotaText(bucket), ", used ",
                   FormatBytes(bucket.used_bytes()), full ? "; S3 writes are refused\n" : "\n"));
}

absl::Status CheckQuota(BucketFlags& flags, const std::set<std::string>& given) {
  if (flags.bucket.empty()) return client::Misuse("BUCKET: the name is empty");
  if (!given.contains("SIZE")) return absl::OkStatus();
  ASSIGN_OR_RETURN(flags.quota_bytes, admin::ParseQuota(flags.quota));
  return absl::OkStatus();
}

absl::Status RunBucketCompression(client::Command& command, const BucketFlags& flags) {
  api::GetBucketRequest get;
  get.set_bucket(flags.bucket);
  api::SetBucketCompressionRequest set;
  set.set_bucket(flags.bucket);
  set.set_compression(flags.compression);
  ASSIGN_OR_RETURN(const auto bucket, flags.compression.empty() ? command.Call<api::Bucket>(get)
                                                                : command.Call<api::Bucket>(set));
  std::string state = bucket.compression();
  if (state.empty()) {
    state = "follows the store";
    // A key may have rights to the bucket alone.
    if (const auto store = command.Call<v1::Settings>(api::GetSettingsRequest()); store.ok()) {
      state += store->compression() == v1::COMPRESSION_ON ? " (on)" : " (off)";
    }
  }
  return client::PrintEither(
      command, bucket,
      absl::StrCat(bucket.name(), ": compression ", state,
                   bucket.default_encryption() ? "; encrypted objects are never compressed" : "",
                   "\n"));
}

absl::Status CheckCompression(const BucketFlags& flags, const std::set<std::string>& given) {
  if (flags.bucket.empty()) return client::Misuse("BUCKET: the name is empty");
  return given.contains("MODE") ? ParseCompression(flags.compression).status() : absl::OkStatus();
}

}  // namespace

std::string QuotaText(const api::Bucket& bucket) {
  return bucket.quota_bytes() == 0 ? "none" : FormatBytes(bucket.quota_bytes());
}

std::string UndoText(const api::Bucket& bucket) {
  if (!bucket.has_undo() || bucket.undo().window_ms() == 0) return "off";
  const std::string window = UndoWindowText(bucket.undo().window_ms());
  return absl::StrCat(
      window, ", back to ",
      absl::FormatTime(
          "%Y-%m-%dT%H:%M:%SZ",
          absl::FromUnixMillis(static_cast<int64_t>(bucket.undo().complete_from_unix_ms()) + 999),
          absl::UTCTimeZone()),
      ", holds ", FormatBytes(bucket.undo().deleted_bytes()));
}

void AddBucketVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<BucketFlags>();
  verbs.Add("bucket", "Create, show, configure and remove S3 buckets");
  verbs
      .Add("bucket create", "Create a private bucket, unless it exists",
           [flags](client::Command& command) { return RunBucketCreate(command, *flags); })
      .Positional("BUCKET", &flags->bucket, "Bucket name")
      .Bool("--object-lock", &flags->object_lock, "Enable object lock and versioning, permanently")
      .Footer("Example: ballast bucket create photos");
  verbs.Add("bucket list", "List the buckets with their size and settings", RunBucketList)
      .Footer("Example: ballast bucket list");
  verbs
      .Add("bucket usage", "Show what objects, versions and incomplete uploads occupy",
           [flags](client::Command& command) { return RunBucketUsage(command, flags->bucket); })
      .Positional("BUCKET", &flags->bucket, "Bucket name (default: all buckets)", false)
      .Footer("Sizes are those of one copy. Example: ballast bucket usage photos");
  verbs
      .Add(
          "bucket quota", "Show or set the most that S3 clients may store in a bucket",
          [flags](client::Command& command) { return RunBucketQuota(command, *flags); },
          [flags](const std::set<std::string>& given) { return CheckQuota(*flags, given); })
      .Positional("BUCKET", &flags->bucket, "Bucket name")
      .Positional("SIZE", &flags->quota,
                  "Limit for all versions and incomplete uploads, such as 500GiB, or none", false)
      .Footer("A change takes effect within a second. Example: ballast bucket quota photos 500GiB");
  verbs
      .Add(
          "bucket compression", "Show or set whether a bucket's new objects are compressed",
          [flags](client::Command& command) { return RunBucketCompression(command, *flags); },
          [flags](const std::set<std::string>& given) { return CheckCompression(*flags, given); })
      .Positional("BUCKET", &flags->bucket, "Bucket name")
      .Positional("MODE", &flags->compression,
                  "on, off, or default to follow 'ballast settings --compression'", false)
      .Footer("Stored objects do not change. Example: ballast bucket compression logs on");
}

}  // namespace ballast::s3
