// SPDX-License-Identifier: Apache-2.0
#include "importer/s3/store_import.h"

#include <deque>
#include <memory>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "admin/contract.h"
#include "admin/rate_limits.h"
#include "common/base/status_macros.h"
#include "common/types/objects/buckets.h"
#include "protos/admin_s3.pb.h"
#include "protos/admin_undo.pb.h"
#include "replication/transfer/bucket_settings.h"
#include "replication/transfer/object_acls.h"

namespace ballast::s3::importer {
namespace {

// What a Ballast reports with a bucket's quota.
struct NativeSettings {
  std::optional<uint64_t> undo_window_ms;  // absent: the default
  RateLimits limits;
};

absl::StatusOr<StoreReply> RequestQuota(const StoreJob& job, const std::string& bucket) {
  StoreRequest request;
  request.admin_route = kQuotaRoute;
  request.query = {{"bucket", bucket}};
  return job.source.CallWithRetries(request);
}

// 0 if the bucket has none, or if the source does not tell.
absl::StatusOr<uint64_t> ReadQuota(const StoreJob& job, const std::string& bucket,
                                   NativeSettings& native) {
  const absl::StatusOr<StoreReply> reply = RequestQuota(job, bucket);
  if (absl::IsUnavailable(reply.status())) return reply.status();
  if (absl::IsPermissionDenied(reply.status())) {
    job.report.AddNote("", "quotas", "the source's key may not read them (admin:GetBucketQuota)");
  }
  if (!reply.ok()) return 0;
  const auto json = nlohmann::json::parse(reply->body, nullptr, false);
  const auto number = [&json](const char* name) -> std::optional<uint64_t> {
    const auto found = json.find(name);
    if (found == json.end() || !found->is_number_unsigned()) return std::nullopt;
    return found->get<uint64_t>();
  };
  native.undo_window_ms = number("ballast_undo_window_ms");
  native.limits = {number("ballast_requests_per_second").value_or(0),
                   number("ballast_bytes_per_second").value_or(0)};
  for (const char* name : {"size", "quota"}) {
    const uint64_t bytes = number(name).value_or(0);
    if (bytes == 0) continue;
    if (const auto type = json.find("quotatype"); type != json.end() && *type == "fifo") {
      return absl::UnimplementedError("Ballast has no quota that deletes old objects");
    }
    return bytes;
  }
  return 0;
}

// In a dry run, the bucket need not exist. Requires: the job has an admin API.
absl::StatusOr<api::Bucket> ReadDestinationBucket(const StoreJob& job, const std::string& bucket) {
  api::GetBucketRequest get;
  get.set_bucket(bucket);
  api::Bucket found;
  const absl::Status status = job.admin(get, found);
  if (!job.options.dry_run) RETURN_IF_ERROR(status);
  return found;
}

// `is_set`: the destination has another value, and not the default.
absl::Status ReplaceSetting(const StoreJob& job, bool is_set, const admin::Message& request) {
  if (is_set && !job.options.force_settings) {
    return absl::FailedPreconditionError(
        "the destination has a different one; --force-settings copies it anyway");
  }
  if (!job.options.dry_run)
    RETURN_IF_ERROR(job.admin(request, *admin::Method::Of(request).NewResponse()));
  ++job.report.counts.settings;
  return absl::OkStatus();
}

absl::Status CopyQuota(const StoreJob& job, const std::string& bucket, NativeSettings& native) {
  ASSIGN_OR_RETURN(const uint64_t bytes, ReadQuota(job, bucket, native));
  if (bytes == 0) return absl::OkStatus();
  api::Bucket found;
  if (job.admin != nullptr) {
    ASSIGN_OR_RETURN(found, ReadDestinationBucket(job, bucket));
  } else if (!job.options.dry_run) {
    return absl::FailedPreconditionError(absl::StrCat(
        "--destination-key cannot set it; run 'ballast bucket quota ", bucket, " ", bytes, "'"));
  }
  if (found.quota_bytes() == bytes) return absl::OkStatus();
  api::SetQuotaRequest set;
  set.set_bucket(bucket);
  set.set_quota_bytes(bytes);
  return ReplaceSetting(job, found.quota_bytes() != 0, set);
}

absl::Status CopyUndoWindow(const StoreJob& job, const std::string& bucket, uint64_t window_ms) {
  if (job.admin == nullptr) {
    return absl::FailedPreconditionError(
        absl::StrCat("--destination-key cannot set it; run 'ballast bucket undo ", bucket, " ",
                     window_ms / 1000, "s'"));
  }
  ASSIGN_OR_RETURN(const api::Bucket found, ReadDestinationBucket(job, bucket));
  const bool is_set = found.has_undo() && !found.undo().is_default();
  if (is_set && found.undo().window_ms() == window_ms) return absl::OkStatus();
  api::SetUndoWindowRequest set;
  set.set_bucket(bucket);
  set.set_window_ms(window_ms);
  return ReplaceSetting(job, is_set, set);
}

absl::Status CopyRateLimits(const StoreJob& job, const std::string& bucket,
                            const RateLimits& limits) {
  api::SetBucketLimitsRequest set;
  set.set_bucket(bucket);
  *set.mutable_limits() = admin::LimitsMessage(limits);
  if (job.admin == nullptr) {
    return absl::FailedPreconditionError(absl::StrCat("--destination-key cannot set them; set ",
                                                      admin::LimitsText(set.limits()),
                                                      " with 'ballast bucket limit'"));
  }
  ASSIGN_OR_RETURN(const api::Bucket found, ReadDestinationBucket(job, bucket));
  if (admin::MergeLimits(found.limits()) == limits) return absl::OkStatus();
  return ReplaceSetting(job, found.has_limits(), set);
}

absl::Status CopyCompression(const StoreJob& job, const std::string& bucket) {
  const absl::StatusOr<StoreReply> reply = RequestQuota(job, bucket);
  if (!reply.ok()) return absl::IsUnavailable(reply.status()) ? reply.status() : absl::OkStatus();
  const auto json = nlohmann::json::parse(reply->body, nullptr, false);
  const auto value = json.find("ballast_compression");
  if (value == json.end() || (*value != "on" && *value != "off")) return absl::OkStatus();
  api::SetBucketCompressionRequest set;
  set.set_bucket(bucket);
  set.set_compression(value->get<std::string>());
  if (job.admin == nullptr) {
    return absl::FailedPreconditionError(
        absl::StrCat("--destination-key cannot set it; run 'ballast bucket compression ", bucket,
                     " ", set.compression(), "'"));
  }
  ASSIGN_OR_RETURN(const api::Bucket found, ReadDestinationBucket(job, bucket));
  if (found.compression() == set.compression()) return absl::OkStatus();
  return ReplaceSetting(job, found.has_compression(), set);
}

// The arguments outlive the result.
BucketJob JobOfBucket(const StoreJob& job, const std::string& bucket, Supplied& origins) {
  BucketJob bucket_job{job.options, job.source, job.destination, job.report, job.cancel, bucket};
  if (job.origin.empty()) return bucket_job;
  const std::string name = kBucketOriginPrefix + bucket;
  FieldDigests& stored = origins[name];
  bucket_job.origins->digests = stored;
  bucket_job.origins->store = [&job, name, &stored](const FieldDigests& digests) {
    if (digests == stored) return absl::OkStatus();
    absl::Status status = ChangeImportOrigin(job, {{name, digests}});
    if (status.ok()) stored = digests;
    return status;
  };
  return bucket_job;
}

absl::Status ImportWithQuota(const StoreJob& job, const std::string& bucket,
                             const std::vector<std::string>& prefixes, Supplied& origins) {
  BucketJob bucket_job = JobOfBucket(job, bucket, origins);
  bucket_job.consume = job.consume;
  bucket_job.admit = job.admit;
  if (prefixes.front().empty() && bucket != kUnbucketed && !job.source.is_on_disks()) {
    bucket_job.before_objects = [&job, &bucket] {
      const absl::Status copied = CopyCompression(job, bucket);
      if (!copied.ok()) job.report.AddNote(bucket, "compression", std::string(copied.message()));
    };
  }
  if (job.admin != nullptr && !job.source.is_on_disks()) {
    api::ListUsersResponse known;
    const absl::Status listed = job.admin(api::ListUsersRequest(), known);
    if (!absl::IsPermissionDenied(listed) && !job.options.dry_run) RETURN_IF_ERROR(listed);
    for (const api::User& user : known.users()) bucket_job.acls.users.insert(user.name());
    bucket_job.acls.assign = [&job, &bucket](const std::string& user) {
      api::AssignBucketRequest request;
      request.set_bucket(bucket);
      request.set_user(user);
      api::AssignBucketResponse response;
      return job.admin(request, response);
    };
    if (absl::IsPermissionDenied(listed)) bucket_job.acls.assign = nullptr;  // users are unknown
  }
  const auto unfinished = [&job] {
    return job.report.failures_of(Report::Failure::kTemporary) +
           (job.options.skip_damaged ? 0 : job.report.failures_of(Report::Failure::kFinal));
  };
  const uint64_t failures = unfinished();
  RETURN_IF_ERROR(job.import_bucket(bucket_job, prefixes));
  if (!prefixes.front().empty() || bucket == kUnbucketed) return absl::OkStatus();
  // A bucket may be above its quota, which would then refuse the rest.
  if (unfinished() != failures) return absl::OkStatus();
  NativeSettings native;
  const absl::Status status = CopyQuota(job, bucket, native);
  if (native.limits.any()) {
    const absl::Status limits = CopyRateLimits(job, bucket, native.limits);
    if (!limits.ok()) job.report.AddNote(bucket, "rate limits", std::string(limits.message()));
  }
  if (native.undo_window_ms.has_value()) {
    const absl::Status undo = CopyUndoWindow(job, bucket, *native.undo_window_ms);
    if (!undo.ok()) job.report.AddNote(bucket, "undo window", std::string(undo.message()));
  }
  if (!status.ok()) job.report.AddNote(bucket, "quota", std::string(status.message()));
  return absl::IsUnavailable(status) ? status : absl::OkStatus();
}

// Null versions can be written only while versioning is not enabled, and others only while it is.
// So there are up to three passes: in the state that the bucket has, enabled, and suspended.
absl::StatusOr<PassOutcome> RunPasses(BucketJob& job, const std::vector<std::string>& prefixes) {
  std::optional<PassOutcome> last;
  const auto pass = [&](bool is_last) -> absl::Status {
    ASSIGN_OR_RETURN(const PassOutcome outcome, RunPass(job, prefixes, is_last));
    if (!last.has_value()) job.report.counts.present += outcome.present;
    last = outcome;
    job.is_first_pass = false;
    return absl::OkStatus();
  };
  if (job.source_versioning == Versioning::kOff) {
    job.versioning.at_end = job.versioning.now;
    RETURN_IF_ERROR(pass(/*is_last=*/true));
    return *last;
  }
  const Versioning before = job.versioning.now;
  const Versioning wanted = job.destination_locks ? Versioning::kEnabled : job.source_versioning;
  if (wanted != job.source_versioning) {
    job.report.AddNote(job.bucket, "suspended versioning", "the destination has object lock");
  }
  // A dry run counts everything in one pass.
  job.versioning.at_end = job.options.dry_run ? Versioning::kEnabled : wanted;
  const bool suspends = job.versioning.at_end == Versioning::kSuspended;
  if (before != Versioning::kEnabled && !job.options.dry_run && job.may_have_null_versions)
    RETURN_IF_ERROR(pass(false));
  if (!last.has_value() || last->deferred_keys != 0 || job.source_locks) {
    RETURN_IF_ERROR(SetVersioning(job, Versioning::kEnabled));
    if (job.source_locks) RETURN_IF_ERROR(EnableObjectLock(job));
    RETURN_IF_ERROR(pass(/*is_last=*/!suspends));
  }
  RETURN_IF_ERROR(SetVersioning(job, wanted));
  if (before != wanted) ++job.report.counts.settings;
  if (suspends && last->deferred_keys != 0) RETURN_IF_ERROR(pass(/*is_last=*/true));
  return *last;
}

// These objects have no versions, ACLs or settings.
absl::Status ImportUnbucketed(BucketJob& job, const std::vector<std::string>& prefixes) {
  job.destination_exists = true;
  job.versioning.now = Versioning::kOff;
  job.acls.disabled = true;
  ASSIGN_OR_RETURN(const PassOutcome outcome, RunPasses(job, prefixes));
  job.report.counts.extra += outcome.extra;
  return absl::OkStatus();
}

// The listing thread sleeps until half of them are taken, and not after each.
constexpr size_t kQueuedKeysMax = 32;

// Pairs the keys of two listings. For one thread at a time.
class ListingJoin {
 public:
  ListingJoin(const BucketJob& job, const std::string& prefix)
      : source_(job.source.ListKeys(job.bucket, prefix, job.source_versioning != Versioning::kOff)),
        destination_(job.destination.ListKeys(job.bucket, prefix, /*versions=*/true)),
        destination_ended_(!job.destination_exists) {}

  absl::StatusOr<std::optional<KeyWork>> Next() {
    RETURN_IF_ERROR(Refill(*source_, original_, source_ended_));
    RETURN_IF_ERROR(Refill(*destination_, copy_, destination_ended_));
    if (!original_.has_value() && !copy_.has_value()) return std::nullopt;
    KeyWork work;
    const bool source_first =
        !copy_.has_value() || (original_.has_value() && original_->key <= copy_->key);
    work.key = source_first ? original_->key : copy_->key;
    if (source_first) work.source = std::exchange(original_, std::nullopt)->history;
    if (copy_.has_value() && copy_->key == work.key) {
      work.destination = std::exchange(copy_, std::nullopt)->history;
    }
    // If the source lists a key out of order, the destination's listing is already past it.
    work.must_list_again = work.key <= highest_key_;
    if (!work.must_list_again) highest_key_ = work.key;
    return work;
  }

 private:
  static absl::Status Refill(KeyStream& lister, std::optional<KeyHistory>& next, bool& ended) {
    if (next.has_value() || ended) return absl::OkStatus();
    ASSIGN_OR_RETURN(next, lister.Next());
    ended = !next.has_value();
    return absl::OkStatus();
  }

  const std::unique_ptr<KeyStream> source_;
  const std::unique_ptr<KeyStream> destination_;
  std::optional<KeyHistory> original_;
  std::optional<KeyHistory> copy_;
  bool source_ended_ = false;
  bool destination_ended_;
  std::string highest_key_;
};

// Hands keys from the listing thread to the workers, and sums their outcomes.
class KeyWorkers {
 public:
  KeyWorkers(const BucketJob& job, bool is_last) : job_(job), is_last_(is_last) {
    for (uint32_t i = 0; i < job.options.parallel; ++i) threads_.emplace_back([this] { Run(); });
  }

  // Blocks while the queue is full. Fails once a store is unreachable or stays full.
  absl::Status Submit(KeyWork work) {
    const absl::MutexLock lock(&mu_);
    // A key that is listed twice must not be in two workers.
    while (queue_.size() == kQueuedKeysMax ||
           (work.must_list_again && queue_.size() + busy_ != 0)) {
      room_.Wait(&mu_);
    }
    RETURN_IF_ERROR(fatal_);
    queue_.push_back(std::move(work));
    work_.Signal();
    return absl::OkStatus();
  }

  void Drain() {
    const absl::MutexLock lock(&mu_);
    while (queue_.size() + busy_ != 0) room_.Wait(&mu_);
  }

  // Must be called, once.
  absl::StatusOr<PassOutcome> Finish() {
    {
      const absl::MutexLock lock(&mu_);
      closed_ = true;
      work_.SignalAll();
    }
    for (std::thread& thread : threads_) thread.join();
    const absl::MutexLock lock(&mu_);
    RETURN_IF_ERROR(fatal_);
    return total_;
  }

 private:
  std::optional<KeyWork> Take() {
    const absl::MutexLock lock(&mu_);
    while (queue_.empty() && !closed_) work_.Wait(&mu_);
    if (queue_.empty()) return std::nullopt;
    ++busy_;
    KeyWork work = std::move(queue_.front());
    queue_.pop_front();
    return work;
  }

  KeyOutcome Import(KeyWork work) const {
    if (job_.before_key == nullptr) return ImportKey(job_, std::move(work));
    const absl::StatusOr<bool> wanted =
        job_.before_key(job_, work.key, work.source, work.destination);
    if (wanted.value_or(false)) return ImportKey(job_, std::move(work));
    KeyOutcome outcome;
    outcome.status = wanted.status();
    if (!wanted.ok()) job_.report.AddFailure(job_.bucket, work.key, "", wanted.status().message());
    return outcome;
  }

  void Run() {
    while (std::optional<KeyWork> work = Take()) {
      const std::string key = work->key;
      const KeyOutcome outcome = Import(*std::move(work));
      const bool deferred = !outcome.deferred_version.empty();
      if (deferred && is_last_ && job_.source.is_on_disks()) {
        job_.report.AddFailure(job_.bucket, key, outcome.deferred_version,
                               "it is a version, but its bucket has no versioning",
                               Report::Failure::kUnconvertible);
      } else if (deferred && is_last_) {
        job_.report.AddFailure(job_.bucket, key, outcome.deferred_version,
                               "the source changed during the import; run it again");
      }
      const absl::MutexLock lock(&mu_);
      total_.present += outcome.present;
      total_.extra += outcome.extra;
      total_.deferred_keys += deferred ? 1 : 0;
      total_.failed_keys +=
          outcome.status.ok() && !outcome.is_held_back && !(deferred && is_last_) ? 0 : 1;
      if (IsUnreachable(outcome.status) ||
          (job_.source.is_on_disks() && IsStorageFull(outcome.status))) {
        fatal_.Update(outcome.status);
        queue_.clear();
      }
      --busy_;
      if (queue_.size() <= kQueuedKeysMax / 2) room_.Signal();
    }
  }

  const BucketJob& job_;
  const bool is_last_;
  absl::Mutex mu_;
  absl::CondVar work_;
  absl::CondVar room_;
  std::deque<KeyWork> queue_ ABSL_GUARDED_BY(mu_);
  uint32_t busy_ ABSL_GUARDED_BY(mu_) = 0;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  absl::Status fatal_ ABSL_GUARDED_BY(mu_);
  PassOutcome total_ ABSL_GUARDED_BY(mu_);
  std::vector<std::thread> threads_;
};

absl::Status SubmitKeys(const BucketJob& job, const std::string& prefix, KeyWorkers& workers) {
  ListingJoin join(job, prefix);
  bool matched = prefix.empty();
  while (!job.cancel.cancelled()) {
    ASSIGN_OR_RETURN(std::optional<KeyWork> work, join.Next());
    if (!work.has_value()) {
      if (!matched) job.report.AddNote(job.bucket, "prefix " + prefix, "no source key has it");
      break;
    }
    matched |= !work->source.empty();
    if (job.admit != nullptr) {
      RETURN_IF_ERROR(job.admit(job, work->source, work->destination, [&] { workers.Drain(); }));
    }
    RETURN_IF_ERROR(workers.Submit(*std::move(work)));
  }
  return absl::OkStatus();
}

}  // namespace

void CloseRemovedBuckets(const StoreJob& job, const Selection& all) {
  // ImportBuckets reports a failure.
  Supplied origins = ReadImportOrigin(job).value_or(Supplied());
  for (const auto& [name, digests] : origins) {
    if (!absl::StartsWith(name, kBucketOriginPrefix) || !digests.contains("policy")) continue;
    const std::string bucket(absl::StripPrefix(name, kBucketOriginPrefix));
    if (all.contains(bucket)) continue;
    BucketJob removed = JobOfBucket(job, bucket, origins);
    const absl::Status status = CloseRemovedBucket(removed);
    if (!status.ok()) job.report.AddFailure(bucket, "", "", status.message());
  }
}

absl::Status ImportBuckets(const StoreJob& job, const Selection& selection) {
  absl::StatusOr<Supplied> origins = ReadImportOrigin(job);
  if (!origins.ok()) {
    job.report.AddFailure("", "", "", origins.status().message());
    return origins.status();
  }
  absl::Status first;
  absl::Status status;
  for (const auto& [bucket, prefixes] : selection) {
    // After these errors the remaining buckets are only listed.
    if (!IsUnreachable(status) && !job.cancel.cancelled()) {
      status = ImportWithQuota(job, bucket, prefixes, *origins);
    }
    if (job.cancel.cancelled()) {
      status = absl::CancelledError("interrupted; run it again to continue");
    }
    if (status.ok()) continue;
    if (IsStorageFull(status)) {
      job.report.AddFailure(
          "", "", "",
          absl::StrCat("the store's disks are full (", status.message(), "), so the rest of '",
                       bucket, "' and all later buckets were not copied"));
      first.Update(status);
      break;
    }
    const bool is_known = IsUnconvertible(status) || absl::IsDataLoss(status);
    job.report.AddFailure(bucket, "", "", status.message(),
                          is_known ? Report::Failure::kUnconvertible : Report::Failure::kTemporary);
    if (!is_known) first.Update(status);
  }
  return first;
}

absl::Status ImportBucket(BucketJob job, const std::vector<std::string>& prefixes) {
  if (job.bucket == kUnbucketed) return ImportUnbucketed(job, prefixes);
  RETURN_IF_ERROR(PrepareBucket(job));
  RETURN_IF_ERROR(ReadAclContext(job));
  ++job.report.counts.buckets;
  ASSIGN_OR_RETURN(const PassOutcome outcome, RunPasses(job, prefixes));
  job.report.counts.extra += outcome.extra;
  absl::string_view objection;
  if (outcome.extra != 0) objection = "it would apply to objects that only the destination has";
  if (!prefixes.front().empty()) objection = "it would apply to more than the imported prefix";
  if (outcome.failed_keys != 0) objection = "it waits until the bucket's objects are copied";
  CopyRemainingSettings(job, objection);
  return job.cancel.cancelled() ? absl::CancelledError("interrupted") : absl::OkStatus();
}

absl::Status FinishCopiedBucket(BucketJob job, const std::vector<std::string>& prefixes) {
  RETURN_IF_ERROR(PrepareBucket(job));
  if (job.source_locks) return ImportBucket(job, prefixes);
  CopyRemainingSettings(job, "");
  return job.cancel.cancelled() ? absl::CancelledError("interrupted") : absl::OkStatus();
}

absl::StatusOr<PassOutcome> RunPass(const BucketJob& job, const std::vector<std::string>& prefixes,
                                    bool is_last) {
  KeyWorkers workers(job, is_last);
  absl::Status status;
  for (const std::string& prefix : prefixes) {
    if (status.ok()) status = SubmitKeys(job, prefix, workers);
  }
  absl::StatusOr<PassOutcome> outcome = workers.Finish();
  if (job.cancel.cancelled()) return absl::CancelledError("interrupted");
  RETURN_IF_ERROR(status);
  return outcome;
}

}  // namespace ballast::s3::importer
