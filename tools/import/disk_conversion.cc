// SPDX-License-Identifier: Apache-2.0
#include "tools/import/disk_conversion.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/admin/methods/call.h"
#include "gateway/s3/model/auto_encryption.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/interim_policy.h"
#include "gateway/s3/model/xml.h"
#include "gateway/transfer/bucket_settings.h"
#include "gateway/transfer/local_store.h"
#include "gateway/transfer/setting_requests.h"
#include "tools/import/disk_identities.h"
#include "tools/import/disk_import.h"
#include "tools/import/import_origin.h"
#include "tools/import/live/difference.h"
#include "tools/import/skipped_data.h"

namespace ballast::s3::importer {
namespace {

constexpr absl::Duration kProgressInterval = absl::Seconds(1);
constexpr absl::Duration kAdminTimeout = absl::Minutes(1);

// Calls `progress` from its own thread for as long as it lives.
class ProgressTicker {
 public:
  ProgressTicker(const Report& report, const OnDiskProgress& progress)
      : thread_([this, &counts = report.counts, &progress] {
          while (progress != nullptr && !done_.WaitFor(kProgressInterval)) {
            progress(
                {bucket(), counts.versions + counts.earlier_versions,
                 std::max(counts.bytes.load(), counts.bytes_read.load()) + counts.earlier_bytes});
          }
        }) {}
  ~ProgressTicker() {
    done_.Cancel();
    thread_.join();
  }

  BucketImporter Importer(BucketImporter import_bucket) {
    return [this, inner = std::move(import_bucket)](const BucketJob& job,
                                                    const std::vector<std::string>& prefixes) {
      {
        const absl::MutexLock lock(&mu_);
        bucket_ = PrintableText(job.bucket);
      }
      return inner(job, prefixes);
    };
  }

 private:
  std::string bucket() {
    const absl::MutexLock lock(&mu_);
    return bucket_;
  }

  absl::Mutex mu_;
  std::string bucket_ ABSL_GUARDED_BY(mu_);
  client::Cancellation done_;
  std::thread thread_;
};

AdminCall AdminOf(client::Client& client, client::Cancellation& cancel) {
  return [&client, &cancel](const admin::Message& request, admin::Message& response) {
    admin::Call call{client, cancel, kAdminTimeout, {}};
    return admin::RunMethod(call, request, [&response](const admin::Message& received) {
      response.CopyFrom(received);
      return absl::OkStatus();
    });
  };
}

constexpr char kReplicationEnds[] =
    ": its replication to another store would end; remove the rules with 'mc replicate rm', and "
    "add them with 'ballast replicate add' after the conversion";

bool HasEnabledReplication(const BucketJob& job) {
  pugi::xml_document document;
  const pugi::xml_node root =
      ParseRoot(document, ReadSetting(job, job.source, "replication").value_or(""),
                "ReplicationConfiguration")
          .value_or(pugi::xml_node());
  for (const pugi::xml_node rule : root.children("Rule")) {
    if (TextOf(rule, "Status") != "Disabled") return true;
  }
  return false;
}

constexpr char kOwnObjectsObjection[] = "it would apply to objects that MinIO lacks";

absl::Status FollowBucketSettings(client::Client& client, BucketJob job) {
  ASSIGN_OR_RETURN(const bool exists, Buckets(client).HasRecord(job.bucket));
  if (!exists) return absl::OkStatus();
  absl::Status prepared = PrepareBucket(job);
  if (prepared.ok()) CopyRemainingSettings(job, kOwnObjectsObjection);
  if (!absl::IsFailedPrecondition(prepared)) return prepared;
  ASSIGN_OR_RETURN(const std::string policy, ReadSetting(job, job.destination, "policy"));
  if (!policy.empty()) RETURN_IF_ERROR(WriteSetting(job, "policy", Intersection(policy, "")));
  return absl::FailedPreconditionError(
      "its settings have changed in both stores, so its policy has lost its Allows");
}

}  // namespace

absl::StatusOr<DiskSurvey> SurveyDisks(const MinioDisks& disks, const client::Cancellation& cancel,
                                       const OnDiskProgress& progress) {
  Report report(/*dry_run=*/true);
  ProgressTicker ticker(report, progress);
  DiskImport import{disks, {}, cancel};
  const SteadyTime begin = RealClock().SteadyNow();
  std::set<std::string> without_null;
  std::vector<std::string> replicated;
  const auto import_bucket = [&](BucketJob job, const std::vector<std::string>& prefixes) {
    without_null.insert(job.bucket);
    if (HasEnabledReplication(job))
      replicated.push_back(PrintableText(job.bucket) + kReplicationEnds);
    job.before_key = [&](const BucketJob& own, const std::string& /*key*/, const History& source,
                         History& /*destination*/) {
      if (std::ranges::any_of(source, &Entry::is_null)) without_null.erase(own.bucket);
      return true;
    };
    return ImportBucket(std::move(job), prefixes);
  };
  import.import_bucket = ticker.Importer(import_bucket);
  import.options.adopts_configuration = true;
  ASSIGN_OR_RETURN(DiskSurvey survey, import.Survey(report));
  survey.unconvertible = report.FailureLines();
  survey.unconvertible.insert(survey.unconvertible.end(), replicated.begin(), replicated.end());
  survey.unconvertible_count = report.failure_count() + replicated.size();
  survey.notes = report.NoteLines();
  survey.buckets_without_null_versions = std::move(without_null);
  survey.took = RealClock().SteadyNow() - begin;
  ASSIGN_OR_RETURN(survey.skipped, ListSkippedData(disks, report));
  return survey;
}

std::string SpaceNeeds::ExplainShortage() const {
  return absl::StrCat(
      "it takes ", FormatBytes(written_bytes), " in this store",
      copies > 1 ? absl::StrCat(", which keeps ", copies, " copies of what it cannot erasure-code")
                 : "",
      "; deleting MinIO's objects frees ", FormatBytes(freed_bytes),
      " on the store's disks, and at the fullest point they would lack ",
      FormatBytes(missing_to_consume_bytes),
      largest_key_bytes < missing_to_consume_bytes
          ? ""
          : absl::StrCat("; the largest key, ", PrintableText(largest_key), ", needs ",
                         FormatBytes(largest_key_bytes), " for all its versions at once"));
}

absl::StatusOr<SpaceNeeds> ForecastConversion(client::Client& client, const MinioDisks& disks,
                                              const ConversionOptions& options,
                                              bool resumes_consuming, client::Cancellation& cancel,
                                              const OnDiskProgress& progress) {
  Report report(/*dry_run=*/true);
  const ProgressTicker ticker(report, progress);
  DiskImport import{disks, {}, cancel};
  import.options.ignore_etags = options.ignore_etags;
  import.options.consume = options.consume;
  Bucket created;
  RETURN_IF_ERROR(ApplyAutoEncryption(client, created));
  import.may_encrypt_new_buckets = !created.encryption.empty();
  std::optional<LocalStore> destination;
  if (options.router != nullptr) {
    destination.emplace(*options.router, options.key_id, import.options.retries, cancel);
  }
  return import.Forecast(destination.has_value() ? &*destination : nullptr, AdminOf(client, cancel),
                         !resumes_consuming, report);
}

absl::StatusOr<std::vector<std::string>> FollowRights(client::Client& client,
                                                      const MinioDisks& disks,
                                                      const ConversionOptions& options,
                                                      client::Cancellation& cancel) {
  ASSIGN_OR_RETURN(const minio::Deployment deployment,
                   minio::OpenDeployment(disks.paths, disks.files));
  ASSIGN_OR_RETURN(const Supplied origin,
                   ReadOriginOfImport(client, OriginOfDeployment(deployment.id)));
  if (origin.empty())
    return absl::NotFoundError("the store has no record of what it took from these disks");
  DiskImport import{disks, {}, cancel};
  const auto follow = [&client](BucketJob job, const std::vector<std::string>& /*prefixes*/) {
    return FollowBucketSettings(client, std::move(job));
  };
  import.import_bucket = follow;
  Report report(/*dry_run=*/false);
  LocalStore destination(*options.router, options.key_id, import.options.retries, cancel);
  RETURN_IF_ERROR(import.Run(destination, AdminOf(client, cancel), report));
  if (cancel.cancelled()) return absl::CancelledError("interrupted");
  std::vector<std::string> lines = report.FailureLines();
  for (const std::string& note : report.NoteLines()) {
    if (absl::StrContains(note, kOwnObjectsObjection)) lines.push_back(note);
  }
  return lines;
}

absl::StatusOr<StoredRootAccess> ReadRootAccess(const MinioDisks& disks) {
  ASSIGN_OR_RETURN(const minio::Deployment deployment,
                   minio::OpenDeployment(disks.paths, disks.files));
  const absl::StatusOr<minio::ServerConfig> config = ReadServerConfig(deployment, disks);
  if (config.ok() && config->root_access) return StoredRootAccess{true};
  StoredRootAccess access{false};
  if (!config.ok()) access.allowed = config.status();
  ASSIGN_OR_RETURN(const auto files, ListIdentityFiles(deployment));
  for (const IdentityFile& file : files) {
    if (file.kind == "key") access.service_accounts.push_back(file.name);
  }
  return access;
}

absl::StatusOr<ConversionResult> ConvertDisks(client::Client& client, const MinioDisks& disks,
                                              const DiskSurvey& survey,
                                              const ConversionOptions& options,
                                              client::Cancellation& cancel,
                                              const OnDiskProgress& progress) {
  if (survey.unconvertible_count != 0 && !options.accept_unconvertible) {
    return absl::FailedPreconditionError(absl::StrCat(
        "some of MinIO's data cannot be converted: ", survey.unconvertible_count, " entries"));
  }
  Report report(/*dry_run=*/false);
  ProgressTicker ticker(report, progress);
  DiskImport import{disks, {}, cancel};
  import.options.parallel = std::max<uint32_t>(options.parallel, 1);
  // The store holds nothing but the copy, even of keys that an earlier run has consumed.
  import.options.force_settings = true;
  import.options.consume = options.consume;
  import.await_safety = options.await_safety;
  import.options.skip_damaged = options.accept_unconvertible;
  import.options.ignore_etags = options.ignore_etags;
  using Stage = ConversionOptions::Stage;
  const auto import_bucket = [&](BucketJob job, const std::vector<std::string>& prefixes) {
    job.may_have_null_versions =
        disks.is_live || !survey.buckets_without_null_versions.contains(job.bucket);
    return options.stage == Stage::kRest ? FinishCopiedBucket(job, prefixes)
                                         : ImportBucket(job, prefixes);
  };
  import.import_bucket = ticker.Importer(import_bucket);
  import.options.adopts_configuration = true;
  LocalStore destination(*options.router, options.key_id, import.options.retries, cancel);
  const AdminCall call = AdminOf(client, cancel);
  RETURN_IF_ERROR(options.stage == Stage::kDifference
                      ? CopyDifference(import, destination, call, report)
                      : import.Run(destination, call, report));
  if (cancel.cancelled()) return absl::CancelledError("the conversion was interrupted");
  const bool is_final = report.failures_of(Report::Failure::kTemporary) == 0;
  const bool found_damage = report.failures_of(Report::Failure::kFinal) != 0 ||
                            (!options.accept_unconvertible && !report.complete());
  ASSIGN_OR_RETURN(SkippedData skipped, ListSkippedData(disks, report));
  return ConversionResult{.complete = is_final && !found_damage,
                          .only_damage_remains = is_final && found_damage,
                          .versions = report.counts.versions,
                          .bytes = report.counts.bytes,
                          .failures = report.FailureLines(),
                          .failure_count = report.failure_count(),
                          .notes = report.NoteLines(),
                          .skipped = std::move(skipped)};
}

}  // namespace ballast::s3::importer
