// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disk_conversion.h"

#include <algorithm>
#include <atomic>
#include <thread>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/functional/bind_front.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "admin/methods/call.h"
#include "catalog/buckets/buckets.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/keys/auto_encryption.h"
#include "catalog/protocol/xml.h"
#include "catalog/records/records.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"
#include "importer/minio/difference_plan.h"
#include "importer/minio/disk_config.h"
#include "importer/minio/disk_import.h"
#include "importer/minio/disk_store.h"
#include "importer/minio/disks/key_walker.h"
#include "importer/minio/live_check.h"
#include "importer/s3/store_import.h"
#include "protos/admin_undo.pb.h"
#include "replication/transfer/bucket_settings.h"
#include "replication/transfer/local_store.h"
#include "replication/transfer/verified_upload.h"

namespace ballast::s3::importer {
namespace {

// What cannot be changed within a version of the store.
Headers FixedHeaders(Headers headers) {
  std::erase_if(headers, [](const auto& header) {
    return !IsCopiedHeader(header.first) ||
           (header.second.empty() && !header.first.starts_with("x-amz-meta-"));
  });
  return headers;
}

// Whether `copy` can stay. If so, it gets the original's tags.
absl::StatusOr<bool> UpdateCopy(const BucketJob& job, const std::string& key, const Entry& original,
                                Entry& copy) {
  if (original.is_marker) return true;
  const StoreRequest from = job.SourceRequest(key, original);
  const StoreRequest to = job.VersionRequest(key, copy);
  ASSIGN_OR_RETURN(StoreReply wanted, job.source.Call(from.With("HEAD")));
  ASSIGN_OR_RETURN(StoreReply found, job.destination.CallWithRetries(to.With("HEAD")));
  ApplyOrigin(HeaderOf(found.headers, kOriginHeader), copy);
  const std::string encryption = HeaderOf(wanted.headers, "x-amz-server-side-encryption");
  const bool has_tags = wanted.headers.contains("x-amz-tagging-count") ||
                        found.headers.contains("x-amz-tagging-count");
  if (HeaderOf(found.headers, kOriginHeader) != OriginOf(original) ||
      (!encryption.empty() &&
       encryption != HeaderOf(found.headers, "x-amz-server-side-encryption")) ||
      FixedHeaders(std::move(wanted.headers)) != FixedHeaders(std::move(found.headers))) {
    return false;
  }
  if (!has_tags) return true;
  ASSIGN_OR_RETURN(const std::optional<StoreRequest> update, PlanTags(job, key, original, copy));
  if (!update.has_value()) return true;
  RETURN_IF_ERROR(job.destination.CallWithRetries(*update).status());
  ++job.report.counts.updated;
  return true;
}

// Afterwards `destination` is a prefix of `source`.
absl::Status RemoveOutdated(const BucketJob& job, const std::string& key, const History& source,
                            History& destination) {
  Originals originals = FindOriginals(source, destination, job.source_versioning);
  for (size_t i = 0; i < originals.size(); ++i) {
    if (!originals[i].has_value()) continue;
    ASSIGN_OR_RETURN(const bool stays, UpdateCopy(job, key, source[*originals[i]], destination[i]));
    if (!stays) originals[i].reset();
  }
  const std::vector<size_t> removals = PlanRemovals(source, originals);
  for (auto index = removals.rbegin(); index != removals.rend(); ++index) {
    const StoreRequest version = job.VersionRequest(key, destination[*index]);
    RETURN_IF_ERROR(job.destination.CallWithRetries(version.With("DELETE")).status());
    destination.erase(destination.begin() + static_cast<ptrdiff_t>(*index));
    ++job.report.counts.pruned;
  }
  return absl::OkStatus();
}

// Outdated copies must not be restorable, nor keep their space.
absl::Status SetUndoWindowOf(const BucketJob& job, const AdminCall& admin, const char* window) {
  v1::admin::SetUndoWindowRequest request;
  request.set_bucket(job.bucket);
  request.set_window(window);
  v1::admin::UndoState state;
  return admin(request, state);
}

// Whether MinIO has deleted the bucket of which the destination has a copy. Versioning is never turned
// off, so a bucket without it may be another one of that name.
absl::StatusOr<bool> IsBucketGone(const BucketJob& job, const Selection& buckets,
                                  const minio::Deployment& deployment) {
  if (!buckets.contains(job.bucket)) {
    const std::string settings = "buckets/" + job.bucket;
    if (!minio::ReadSystemObject(deployment, settings + "/.metadata.bin").ok()) return true;
    if (job.options.source_is_live) return false;
    return absl::FailedPreconditionError(
        absl::StrCat("the directory of bucket ", job.bucket,
                     " is missing, but MinIO has not deleted it, and this store may have the only "
                     "copy. Put it back, or remove .minio.sys/",
                     settings, " from all disks to give the bucket up"));
  }
  const absl::StatusOr<std::string> wanted = ReadSetting(job, job.source, "versioning");
  if (IsUnconvertible(wanted.status())) return !job.options.source_is_live;
  RETURN_IF_ERROR(wanted.status());
  ASSIGN_OR_RETURN(const std::string found, ReadSetting(job, job.destination, "versioning"));
  return RootText(*wanted, "Status").empty() && !RootText(found, "Status").empty();
}

// Turns off undo in the destination's buckets, and removes those that MinIO has deleted.
absl::Status ReviewBuckets(const StoreJob& store, const Selection& buckets,
                           const minio::Deployment& deployment) {
  ASSIGN_OR_RETURN(const StoreReply reply, store.destination.CallWithRetries({}));
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const pugi::xml_node root,
                   ParseRoot(document, reply.body, "ListAllMyBucketsResult"));
  for (const pugi::xml_node bucket : root.child("Buckets").children("Bucket")) {
    BucketJob job{store.options, store.source, store.destination,
                  store.report,  store.cancel, TextOf(bucket, "Name")};
    job.destination_exists = true;
    RETURN_IF_ERROR(SetUndoWindowOf(job, store.admin, "0"));
    ASSIGN_OR_RETURN(const bool is_gone, IsBucketGone(job, buckets, deployment));
    if (!is_gone) continue;
    job.before_key = [](const BucketJob& own, const std::string& key, const History& /*source*/,
                        History& destination) -> absl::StatusOr<bool> {
      RETURN_IF_ERROR(RemoveOutdated(own, key, {}, destination));
      return false;
    };
    RETURN_IF_ERROR(RunPass(job, {""}, /*is_last=*/true).status());
    RETURN_IF_ERROR(job.destination.CallWithRetries(job.Request().With("DELETE")).status());
  }
  return absl::OkStatus();
}

class BucketDifference {
 public:
  explicit BucketDifference(const DiskImport& import) : import_(import) {}

  absl::Status Run(BucketJob job, const std::vector<std::string>& prefixes) {
    job.before_key = absl::bind_front(&BucketDifference::OnKey, this);
    if (import_.options.consume) {
      RETURN_IF_ERROR(PrepareBucket(job));
      RETURN_IF_ERROR(RunPass(job, prefixes, /*is_last=*/true).status());
    } else {
      RETURN_IF_ERROR(import_.import_bucket(job, prefixes));
    }
    if (!lacks_null_version_) return absl::OkStatus();
    RETURN_IF_ERROR(SetVersioning(job, Versioning::kSuspended));
    has_suspended_ = true;
    job.is_first_pass = false;
    return import_.options.consume ? absl::OkStatus() : import_.import_bucket(job, prefixes);
  }

 private:
  absl::StatusOr<bool> OnKey(const BucketJob& job, const std::string& key, const History& source,
                             History& destination) {
    const auto is_damaged = [](const Entry& entry) { return absl::IsDataLoss(entry.obstacle); };
    if (job.options.source_is_live && absl::c_any_of(source, is_damaged))
      return absl::AbortedError("it is being written, or damaged");
    if (job.is_first_pass) RETURN_IF_ERROR(RemoveOutdated(job, key, source, destination));
    // With versioning enabled, an object from before versioning would get an id.
    if (!has_suspended_ && job.versioning.now == Versioning::kEnabled && destination.empty() &&
        !source.empty() && source.front().is_null() && source.front().obstacle.ok()) {
      lacks_null_version_ = true;
      return false;
    }
    return !import_.options.consume;
  }

  const DiskImport& import_;
  std::atomic<bool> lacks_null_version_ = false;
  bool has_suspended_ = false;
};

// Makes the buckets, versioning and versions of `destination` equal to those on MinIO's disks, and
// DELETES all others. It copies no identities, locks or other settings, so that no revoked right
// can return and every outdated copy can be deleted. With ImportOptions::consume it only deletes,
// and only in `destination`.
// Requires: nothing else has written to `destination`. It may be interrupted at any step.
//
// Failures of keys go to `report`. The result is the first error that left a bucket unfinished.
absl::Status CopyDifference(const DiskImport& import, Store& destination, const AdminCall& admin,
                            Report& report) {
  const MinioDisks& disks = import.disks;
  ASSIGN_OR_RETURN(const minio::Deployment deployment, disks.Open());
  ImportOptions options = import.options;
  options.consume = false;
  options.source_is_live = disks.is_live;
  DiskStore all(deployment, options, report, import.cancel, disks.kms_secret_key);
  ASSIGN_OR_RETURN(const Selection buckets, all.SelectAllBuckets());
  SplitSource source(all, options.retries, import.cancel,
                     [&all](const StoreRequest& request) -> SplitSource::Response {
                       if (request.query.front().first == "versioning") return all.Open(request);
                       return absl::NotFoundError("the setting waits for the switch");
                     });
  StoreJob job{options, source, destination, report, import.cancel, admin};
  RETURN_IF_ERROR(ReviewBuckets(job, buckets, deployment));
  HeadroomGate gate(admin, disks.paths, disks.is_live);
  if (!import.options.consume) job.admit = absl::bind_front(&HeadroomGate::Admit, &gate);
  absl::Status uncompared;
  job.import_bucket = [&](const BucketJob& bucket, const std::vector<std::string>& prefixes) {
    absl::Status status = BucketDifference(import).Run(bucket, prefixes);
    // An import may skip a bucket that cannot be listed, but here outdated copies would remain.
    if (absl::IsDataLoss(status)) uncompared.Update(status);
    return status.ok() && !disks.is_live ? SetUndoWindowOf(bucket, admin, "default") : status;
  };
  RETURN_IF_ERROR(ImportBuckets(job, buckets));
  return uncompared;
}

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

struct IdentityDirectory {
  const char* kind;
  absl::string_view in_minio;
  absl::string_view in_store;
};
constexpr IdentityDirectory kIdentityDirectories[] = {
    {"user", "users/", client::kUserDirectory},
    {"key", "service-accounts/", "access_keys"},
    {"group", "groups/", client::kUserGroupDirectory},
    {"policy", "policies/", client::kNamedPolicyDirectory}};

// Every import keeps the time, so it identifies a version unless another one shares it.
int64_t IdentifyingTime(const History& history, const std::string& version_id) {
  const auto found =
      absl::c_find_if(history, [&](const Entry& entry) { return entry.version_id == version_id; });
  if (found == history.end() || version_id.empty()) return SkippedData::kUnknownTime;
  const int64_t time = found->modified_unix_ms;
  const auto has_time = [time](const Entry& entry) { return entry.modified_unix_ms == time; };
  return absl::c_count_if(history, has_time) == 1 ? time : SkippedData::kUnknownTime;
}

absl::Status AddCompressedVersions(const minio::Deployment& deployment, const std::string& bucket,
                                   const client::Cancellation& cancel, SkippedData& skipped) {
  constexpr size_t kItemsMax = 20'000;
  minio::KeyWalker walker(deployment, bucket, "");
  while (!cancel.cancelled()) {
    ASSIGN_OR_RETURN(const auto stored, walker.Next());
    if (stored == nullptr) return absl::OkStatus();
    const History history = HistoryOf(stored);
    for (const Entry& entry : history) {
      if (!entry.obstacle.ok() || !entry.stored->content.is_compressed) continue;
      if (skipped.items.size() >= kItemsMax) {
        ++skipped.unlisted;
      } else {
        skipped.items.push_back(
            {absl::StrCat(bucket, "/", stored->key), IdentifyingTime(history, entry.version_id)});
      }
    }
  }
  return absl::CancelledError("interrupted");
}

struct IdentityFile {
  std::string kind;  // "user", "key", "group" or "policy"; empty: a directory that cannot be listed
  std::string name;
  std::string record;  // its key in the store
};

// By the names of the files, which need not be readable. PERMISSION_DENIED, UNAVAILABLE.
absl::StatusOr<std::vector<IdentityFile>> ListIdentityFiles(const minio::Deployment& deployment) {
  std::vector<IdentityFile> files;
  minio::KeyWalker walker(deployment, minio::kSystemBucket, minio::kIdentityPrefix);
  while (true) {
    ASSIGN_OR_RETURN(const auto stored, walker.Next());
    if (stored == nullptr) return files;
    if (stored->versions.empty()) continue;
    if (stored->versions.back().record.is_marker || stored->versions.back().is_dangling) continue;
    if (minio::KindOfIdentityFile(stored->key) == minio::IdentityKind::kNone) {
      if (stored->files.empty())
        files.push_back({"", "", absl::StrCat(minio::kSystemBucket, "/", stored->key)});
      continue;
    }
    for (const IdentityDirectory& directory : kIdentityDirectories) {
      absl::string_view path = absl::StripPrefix(stored->key, minio::kIdentityPrefix);
      if (!absl::ConsumePrefix(&path, directory.in_minio)) continue;
      const std::string name(path.substr(0, path.rfind('/')));
      files.push_back(
          {directory.kind, name, absl::StrCat(kReservedPrefix, directory.in_store, "/", name)});
    }
  }
}

// The versions and identities that a conversion with this report leaves out. If any identity file is
// unreadable, it lists all identities. Errors: as SurveyDisks.
absl::StatusOr<SkippedData> ListSkippedData(const MinioDisks& disks, const Report& report) {
  ASSIGN_OR_RETURN(const minio::Deployment deployment, disks.Open());
  const auto failed = report.FailedVersions();
  SkippedData skipped{{}, report.failure_count() - failed.size()};
  bool has_unreadable_identity = false;
  History history;
  for (const auto& [bucket, key, version_id] : failed) {
    has_unreadable_identity |= bucket == minio::kSystemBucket;
    if (bucket == minio::kSystemBucket) continue;
    const std::string name = absl::StrCat(bucket, "/", key);
    if (!key.empty() && (skipped.items.empty() || skipped.items.back().key != name)) {
      ASSIGN_OR_RETURN(const auto stored, minio::LoadKey(deployment, bucket, key));
      history = HistoryOf(stored);
    }
    skipped.items.push_back({name, IdentifyingTime(history, version_id)});
  }
  const std::vector<std::string> lines = report.NoteLines();
  const std::set<std::string> notes(lines.begin(), lines.end());
  ASSIGN_OR_RETURN(const auto files, ListIdentityFiles(deployment));
  for (const IdentityFile& file : files) {
    const std::string subject = PrintableText(absl::StrCat(file.kind, " ", file.name, ": "));
    const auto note = notes.lower_bound(subject);
    if (has_unreadable_identity || (note != notes.end() && absl::StartsWith(*note, subject))) {
      skipped.items.push_back({file.record});
    }
  }
  return skipped;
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
    NoteReplication(job, replicated);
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
  ASSIGN_OR_RETURN(const minio::Deployment deployment, disks.Open());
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
  for (const std::string& note : report.NoteLines(kWithheldCode)) lines.push_back(note);
  return lines;
}

absl::StatusOr<StoredRootAccess> ReadRootAccess(const MinioDisks& disks) {
  ASSIGN_OR_RETURN(const minio::Deployment deployment, disks.Open());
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

absl::StatusOr<DiskSurvey> SurveyAsVersion1(MinioDisks disks, const client::Cancellation& cancel) {
  disks.kms_secret_key.clear();
  disks.skips_locked = true;
  ASSIGN_OR_RETURN(DiskSurvey survey, SurveyDisks(disks, cancel));
  ASSIGN_OR_RETURN(const minio::Deployment deployment, disks.Open());
  ASSIGN_OR_RETURN(const auto buckets, minio::ListTopDirectories(deployment));
  for (const std::string& bucket : buckets)
    RETURN_IF_ERROR(AddCompressedVersions(deployment, bucket, cancel, survey.skipped));
  return survey;
}

}  // namespace ballast::s3::importer
