// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/cli/command.h"
#include "client/cli/text_output.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/admin/effective_rights.h"
#include "gateway/s3/admin/verbs.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/quotas.h"

namespace ballast::s3 {
namespace {

struct BucketFlags {
  std::string bucket;
  std::string quota;
  std::optional<uint64_t> quota_bytes;
};

struct BucketRow {
  Bucket bucket;
  v1::BucketUsage usage;
};

// All buckets if `name` is empty.
absl::StatusOr<std::vector<BucketRow>> ReadBucketRows(client::Command& command,
                                                      const std::string& name) {
  Buckets records(*command.client);
  std::vector<Bucket> buckets;
  if (name.empty()) {
    ASSIGN_OR_RETURN(buckets, records.List());
  } else {
    ASSIGN_OR_RETURN(buckets.emplace_back(), records.FindCurrent(name));
  }
  std::vector<std::string> names;
  names.reserve(buckets.size());
  for (const Bucket& bucket : buckets) names.push_back(bucket.name);
  ASSIGN_OR_RETURN(const auto usage,
                   client::Versions(*command.client, &command.cancel).Usage(names));
  std::vector<BucketRow> rows;
  rows.reserve(buckets.size());
  for (size_t i = 0; i < buckets.size(); ++i) rows.push_back({buckets[i], usage[i]});
  return rows;
}

std::string VersioningText(const Bucket& bucket) {
  return bucket.versioning.empty() ? "off" : absl::AsciiStrToLower(bucket.versioning);
}

std::string LockText(const Bucket& bucket) {
  const absl::StatusOr<v1::BucketRules> rules = RulesOf(bucket.versioning, bucket.object_lock);
  if (!rules.ok() || rules->default_mode() == v1::RETENTION_MODE_UNSPECIFIED) {
    return bucket.object_lock.empty() ? "off" : "on";
  }
  return absl::StrCat(absl::AsciiStrToLower(ModeText(rules->default_mode())), " ",
                      absl::ToInt64Hours(absl::Milliseconds(rules->default_retention_ms())) / 24,
                      "d");
}

std::string QuotaText(const Bucket& bucket) {
  return bucket.quota_bytes == 0 ? "none" : FormatBytes(bucket.quota_bytes);
}

nlohmann::json BucketJson(const BucketRow& row) {
  const auto& [bucket, usage] = row;
  return {{"name", bucket.name},
          {"created_unix_ms", bucket.created_unix_ms},
          {"versioning", VersioningText(bucket)},
          {"object_lock", !bucket.object_lock.empty()},
          {"default_encryption", !bucket.encryption.empty()},
          {"public", IsPublicBucket(bucket, RealClock().WallNow())},
          {"quota_bytes", bucket.quota_bytes},
          {"used_bytes", UsedBytes(usage)},
          {"objects", usage.objects()},
          {"object_bytes", usage.object_bytes()},
          {"noncurrent_versions", usage.noncurrent_versions()},
          {"noncurrent_bytes", usage.noncurrent_bytes()},
          {"delete_markers", usage.delete_markers()},
          {"uploads", usage.uploads()},
          {"upload_bytes", usage.upload_bytes()}};
}

absl::Status PrintBucketRows(client::Command& command, const std::vector<BucketRow>& rows,
                             const client::Table& table) {
  nlohmann::json list = nlohmann::json::array();
  for (const BucketRow& row : rows) list.push_back(BucketJson(row));
  return client::PrintEither(command, nlohmann::json{{"buckets", list}}.dump(), table.ToString());
}

absl::Status RunBucketList(client::Command& command) {
  using enum client::Table::Align;
  ASSIGN_OR_RETURN(const auto rows, ReadBucketRows(command, ""));
  client::Table table({kLeft, kRight, kRight, kRight, kLeft, kLeft, kLeft});
  table.Row({"bucket", "objects", "used", "quota", "versioning", "lock", "encryption"});
  for (const auto& [bucket, usage] : rows) {
    table.Row({bucket.name, absl::StrCat(usage.objects()), FormatBytes(UsedBytes(usage)),
               QuotaText(bucket), VersioningText(bucket), LockText(bucket),
               bucket.encryption.empty() ? "on request" : "default"});
  }
  return PrintBucketRows(command, rows, table);
}

absl::Status RunBucketUsage(client::Command& command, const std::string& name) {
  using enum client::Table::Align;
  ASSIGN_OR_RETURN(const auto rows, ReadBucketRows(command, name));
  client::Table table({kLeft, kRight, kRight, kRight, kRight, kRight, kRight});
  table.Row(
      {"bucket", "objects", "noncurrent versions", "delete markers", "uploads", "used", "quota"});
  const auto both = [](uint64_t count, uint64_t bytes) {
    return absl::StrCat(count, " (", FormatBytes(bytes), ")");
  };
  for (const auto& [bucket, usage] : rows) {
    table.Row({bucket.name, both(usage.objects(), usage.object_bytes()),
               both(usage.noncurrent_versions(), usage.noncurrent_bytes()),
               absl::StrCat(usage.delete_markers()), both(usage.uploads(), usage.upload_bytes()),
               FormatBytes(UsedBytes(usage)), QuotaText(bucket)});
  }
  return PrintBucketRows(command, rows, table);
}

absl::Status RunBucketQuota(client::Command& command, const BucketFlags& flags) {
  // Reading the usage first also fails early on masters that do not count it.
  ASSIGN_OR_RETURN(auto rows, ReadBucketRows(command, flags.bucket));
  auto& [bucket, usage] = rows.front();
  if (flags.quota_bytes.has_value()) {
    RETURN_IF_ERROR(Buckets(*command.client).Change(flags.bucket, [&flags](Bucket& record) {
      record.quota_bytes = *flags.quota_bytes;
    }));
    bucket.quota_bytes = *flags.quota_bytes;
  }
  const bool full = bucket.quota_bytes != 0 && UsedBytes(usage) >= bucket.quota_bytes;
  return client::PrintEither(
      command, BucketJson(rows.front()).dump(),
      absl::StrCat(bucket.name, ": quota ", QuotaText(bucket), ", used ",
                   FormatBytes(UsedBytes(usage)), full ? "; S3 writes are refused\n" : "\n"));
}

absl::Status CheckQuota(BucketFlags& flags, const std::set<std::string>& given) {
  if (flags.bucket.empty()) return client::Misuse("BUCKET: the name is empty");
  if (!given.contains("SIZE")) return absl::OkStatus();
  if (flags.quota == "none") {
    flags.quota_bytes = 0;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(flags.quota_bytes, client::ParseSize("SIZE", flags.quota));
  return flags.quota_bytes == 0 ? client::Misuse("SIZE: use 'none' to remove the quota")
                                : absl::OkStatus();
}

}  // namespace

void AddBucketVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<BucketFlags>();
  verbs.Add("bucket", "Show S3 buckets and their usage, and set quotas");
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
}

}  // namespace ballast::s3
