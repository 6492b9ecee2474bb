// SPDX-License-Identifier: Apache-2.0
#include "tools/import/disk_config.h"

#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/s3/config_effects.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/minio_event_rules.h"
#include "tools/import/disk_identities.h"
#include "tools/import/minio/system_files.h"

namespace ballast::s3::importer {
namespace {

struct DiskConfiguration {
  config::Settings settings;
  std::map<std::string, std::string> rules;  // by bucket
  std::vector<std::string> lost;
};

void AddEventRules(const std::string& bucket, const std::string& document,
                   DiskConfiguration& found) {
  const AdoptedEventRules adopted = AdoptEventRules(document);
  if (!adopted.document.empty()) found.rules[bucket] = adopted.document;
  for (const std::string& rule : adopted.dropped)
    found.lost.push_back(PrintableText(absl::StrCat("events of bucket ", bucket, ": ", rule)));
}

absl::StatusOr<DiskConfiguration> ReadDiskConfiguration(const MinioDisks& disks) {
  ASSIGN_OR_RETURN(const minio::Deployment deployment,
                   minio::OpenDeployment(disks.paths, disks.files));
  DiskConfiguration found;
  const absl::StatusOr<minio::ServerConfig> server = ReadServerConfig(deployment, disks);
  if (absl::IsUnavailable(server.status())) return server.status();
  if (server.ok()) {
    found.settings = server->settings;
  } else {
    found.lost.push_back(absl::StrCat("the stored configuration, which is unreadable (",
                                      server.status().message(), ")"));
  }
  ASSIGN_OR_RETURN(const std::set<std::string> buckets, minio::ListTopDirectories(deployment));
  for (const std::string& bucket : buckets) {
    const auto file = minio::ReadSystemObject(deployment, "buckets/" + bucket + "/.metadata.bin");
    if (absl::IsUnavailable(file.status())) return file.status();
    // The copy of the bucket reports unreadable settings.
    auto documents = minio::ParseBucketSettings(file.value_or(""));
    if (!documents.ok() || !documents->contains("notification")) continue;
    AddEventRules(bucket, documents->at("notification"), found);
  }
  return found;
}

config::CarryOver ClassifyConfiguration(DiskConfiguration& found) {
  const config::Stored stored{.settings = found.settings};
  for (const auto& entry : stored.settings) {
    const absl::Status valid = config::CheckEntry(stored, entry.first);
    if (valid.ok()) continue;
    found.lost.push_back(PrintableText(valid.message()));
    found.settings.erase(entry.first);
  }
  config::CarryOver result = config::Classify(found.settings);
  for (const auto& [bucket, document] : found.rules) {
    result.carried.push_back(PrintableText(
        absl::StrCat("events of bucket ", bucket, ": ", DescribeEventRules(document))));
  }
  result.not_carried.insert(result.not_carried.end(), found.lost.begin(), found.lost.end());
  return result;
}

}  // namespace

absl::Status CheckNoPolicyPlugin(const MinioDisks& disks) {
  if (disks.skips_locked) return absl::OkStatus();
  ASSIGN_OR_RETURN(const minio::Deployment deployment,
                   minio::OpenDeployment(disks.paths, disks.files));
  const auto server = ReadServerConfig(deployment, disks).value_or(minio::ServerConfig());
  for (const char* entry : {"policy_plugin", "policy_opa"}) {
    if (!config::IsInUse(server.settings, entry)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("MinIO's ", entry,
                     " is not supported, so the stored policies would decide access in its place. "
                     "Review them, and start with --skip-unconvertible"));
  }
  return absl::OkStatus();
}

absl::StatusOr<config::CarryOver> SurveyConfiguration(const MinioDisks& disks) {
  ASSIGN_OR_RETURN(DiskConfiguration found, ReadDiskConfiguration(disks));
  return ClassifyConfiguration(found);
}

config::CarryOver SurveyConfiguration(const config::Settings& settings,
                                      const std::map<std::string, std::string>& notifications) {
  DiskConfiguration found;
  found.settings = settings;
  for (const auto& [bucket, document] : notifications) {
    if (!document.empty()) AddEventRules(bucket, document, found);
  }
  return ClassifyConfiguration(found);
}

absl::StatusOr<std::vector<std::string>> AdoptConfiguration(client::Client& client,
                                                            const MinioDisks& disks) {
  ASSIGN_OR_RETURN(DiskConfiguration found, ReadDiskConfiguration(disks));
  const absl::Status status =
      config::Change(client, config::IfUnreadable::kReplace, [&found](config::Stored& stored) {
        stored.settings = found.settings;
        return absl::OkStatus();
      });
  if (!absl::IsInvalidArgument(status)) RETURN_IF_ERROR(status);
  if (!status.ok()) found.lost.emplace_back(status.message());
  Buckets buckets(client);
  for (const auto& rules : found.rules) {
    const absl::Status changed = buckets.ChangeRules(rules.first, [&rules](Bucket& bucket) {
      bucket.notification = rules.second;
      return absl::OkStatus();
    });
    if (changed.ok()) continue;
    if (ErrorOf(ToS3(changed)).http_status >= 500) return changed;
    found.lost.push_back(absl::StrCat("events of bucket ", rules.first, ": ", changed.message()));
  }
  for (std::string& line : found.lost) line.insert(0, "NOT converted: ");
  return std::move(found.lost);
}

}  // namespace ballast::s3::importer
