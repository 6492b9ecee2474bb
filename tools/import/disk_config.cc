// SPDX-License-Identifier: Apache-2.0
#include "tools/import/disk_config.h"

#include <map>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/file_system.h"
#include "gateway/s3/config_effects.h"
#include "gateway/s3/model/broker_targets.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/config_files.h"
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

// It may have restricted the origins.
void NoteUnreadableConfiguration(const absl::Status& problem, DiskConfiguration& found) {
  found.settings["api"]["cors_allow_origin"] = "none";
  found.lost.push_back(absl::StrCat("the stored configuration, which is unreadable (",
                                    problem.message(),
                                    "); browsers of other origins need 'api cors_allow_origin'"));
}

void AdoptSettings(const config::Settings& settings, DiskConfiguration& found) {
  found.settings = settings;
  for (const auto& entry : settings) {
    const absl::Status read = config::ReadPemFiles(found.settings, entry.first);
    if (!read.ok()) found.lost.push_back(PrintableText(read.message()));
  }
}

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
    AdoptSettings(server->settings, found);
  } else {
    NoteUnreadableConfiguration(server.status(), found);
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

// MinIO ignores such rules.
void DropRulesWithoutBroker(config::Stored stored, const config::Values& variables,
                            DiskConfiguration& found) {
  stored.declared.emplace_back("", variables);
  for (auto& [bucket, document] : found.rules) {
    for (const std::string& rule : RemoveRulesWithoutBroker(document, stored))
      found.lost.push_back(absl::StrCat("events of bucket ", PrintableText(bucket), ": ", rule));
  }
  std::erase_if(found.rules,
                [](const auto& one) { return DescribeEventRules(one.second).empty(); });
}

config::CarryOver ClassifyConfiguration(DiskConfiguration& found, const config::Values& variables) {
  const config::Stored stored{.settings = found.settings};
  DropRulesWithoutBroker(stored, variables, found);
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

// Those of all targets of the subsystem that are set.
std::vector<std::string> ValuesOfKey(const config::Subsystem& row, absl::string_view key,
                                     const config::Values& variables) {
  const std::string prefix = config::VariableOf(row.name, key);
  std::vector<std::string> values;
  for (const auto& [name, value] : variables) {
    if (name.starts_with(prefix) && !value.empty()) values.push_back(value);
  }
  return values;
}

// MinIO keeps each entry in a file of a subdirectory.
bool HasQueuedEntry(const std::string& directory) {
  FileSystem& fs = PosixFileSystem();
  for (const std::string& target : fs.List(directory).value_or(std::vector<std::string>())) {
    if (target.starts_with("minio-") &&
        !fs.List(JoinPath(directory, target)).value_or(std::vector<std::string>()).empty()) {
      return true;
    }
  }
  return false;
}

// Empty if there is none. The advice to skip completes the text.
std::string LossOf(const config::Subsystem& row, const config::Values& variables) {
  const bool is_lacking = row.is_unsupported() && !ValuesOfKey(row, row.address, variables).empty();
  if (is_lacking && absl::StartsWith(row.name, "policy_")) {
    return absl::StrCat("MinIO's ", row.name,
                        " is not supported, so the stored policies would decide access in its "
                        "place. Review them, and");
  }
  if (!absl::StartsWith(row.name, "notify_") && !absl::StartsWith(row.name, "audit_")) return "";
  if (is_lacking) {
    return absl::StrCat("MinIO's ", row.name, " would get no further entries; ", row.advice,
                        ". Remove it from MinIO, or");
  }
  for (const std::string& directory : ValuesOfKey(row, "queue_dir", variables)) {
    if (!HasQueuedEntry(directory)) continue;
    return absl::StrCat("MinIO's ", row.name, " has undelivered entries in ",
                        PrintableText(directory), ". Run MinIO until it has sent them, or");
  }
  return "";
}

}  // namespace

absl::Status CheckNothingEnds(const MinioDisks& disks, const config::Values& variables) {
  if (disks.skips_locked) return absl::OkStatus();
  ASSIGN_OR_RETURN(const minio::Deployment deployment,
                   minio::OpenDeployment(disks.paths, disks.files));
  const auto server = ReadServerConfig(deployment, disks).value_or(minio::ServerConfig());
  config::Values all = variables;
  for (const auto& [entry, values] : server.settings) {
    if (config::SubsystemOf(entry) == nullptr || !config::IsInUse(server.settings, entry)) continue;
    for (const auto& [key, value] : values) all.emplace(config::VariableOf(entry, key), value);
  }
  if (auto former = all.extract("MINIO_IAM_OPA_URL")) all["MINIO_POLICY_OPA_URL"] = former.mapped();
  for (const config::Subsystem& row : config::Subsystems()) {
    const std::string loss = LossOf(row, all);
    if (!loss.empty())
      return absl::FailedPreconditionError(absl::StrCat(loss, " start with --skip-unconvertible"));
  }
  return absl::OkStatus();
}

absl::StatusOr<config::CarryOver> SurveyConfiguration(const MinioDisks& disks) {
  ASSIGN_OR_RETURN(DiskConfiguration found, ReadDiskConfiguration(disks));
  return ClassifyConfiguration(found, disks.variables);
}

config::CarryOver SurveyConfiguration(const config::Settings& settings,
                                      const config::Values& variables,
                                      const std::map<std::string, std::string>& notifications) {
  DiskConfiguration found;
  AdoptSettings(settings, found);
  for (const auto& [bucket, document] : notifications) {
    if (!document.empty()) AddEventRules(bucket, document, found);
  }
  return ClassifyConfiguration(found, variables);
}

absl::Status AdoptConfiguration(client::Client& client, const MinioDisks& disks, bool gives_up,
                                std::vector<std::string>& notes) {
  const absl::StatusOr<DiskConfiguration> read = disks.paths.empty()
                                                     ? absl::NotFoundError("MinIO's files are gone")
                                                     : ReadDiskConfiguration(disks);
  if (!gives_up) RETURN_IF_ERROR(read.status());
  DiskConfiguration found = read.value_or(DiskConfiguration());
  if (!read.ok()) NoteUnreadableConfiguration(read.status(), found);
  const absl::Status status =
      config::Change(client, config::IfUnreadable::kReplace, [&](config::Stored& stored) {
        if (read.ok() || stored.settings.empty()) stored.settings = found.settings;
        return absl::OkStatus();
      });
  if (!absl::IsInvalidArgument(status)) RETURN_IF_ERROR(status);
  if (!status.ok()) found.lost.emplace_back(status.message());
  const absl::StatusOr<config::Stored> adopted = config::Read(client);
  if (!absl::IsDataLoss(adopted.status())) RETURN_IF_ERROR(adopted.status());
  DropRulesWithoutBroker(adopted.value_or(config::Stored()), disks.variables, found);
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
  for (const std::string& line : found.lost) {
    notes.push_back("NOT converted: " + line);
    LogWarning("ballastd.conversion_note", {{"what", notes.back()}});
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3::importer
