// SPDX-License-Identifier: Apache-2.0
#include "tools/import/store_import.h"

#include <nlohmann/json.hpp>

#include <optional>
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/unbucketed.h"
#include "gateway/admin/contract.h"
#include "gateway/admin/rate_limits.h"
#include "gateway/transfer/followed_settings.h"
#include "protos/admin_s3.pb.h"
#include "protos/admin_undo.pb.h"
#include "tools/import/import_origin.h"
#include "tools/import/key_import.h"

namespace ballast::s3::importer {
namespace {

absl::Status DifferentSettingError() {
  return absl::FailedPreconditionError(
      "the destination has a different one; --force-settings copies it anyway");
}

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
    const auto bytes = json.find(name);
    if (bytes == json.end() || !bytes->is_number_unsigned() || *bytes == 0) continue;
    if (const auto type = json.find("quotatype"); type != json.end() && *type == "fifo") {
      return absl::UnimplementedError("Ballast has no quota that deletes old objects");
    }
    return bytes->get<uint64_t>();
  }
  return 0;
}

absl::Status CopyQuota(const StoreJob& job, const std::string& bucket, NativeSettings& native) {
  ASSIGN_OR_RETURN(const uint64_t bytes, ReadQuota(job, bucket, native));
  if (bytes == 0) return absl::OkStatus();
  api::Bucket found;
  if (job.admin != nullptr) {
    api::GetBucketRequest get;
    get.set_bucket(bucket);
    const absl::Status status = job.admin(get, found);
    if (!job.options.dry_run) RETURN_IF_ERROR(status);
  } else if (!job.options.dry_run) {
    return absl::FailedPreconditionError(absl::StrCat(
        "--destination-key cannot set it; run 'ballast bucket quota ", bucket, " ", bytes, "'"));
  }
  if (found.quota_bytes() == bytes) return absl::OkStatus();
  if (found.quota_bytes() != 0 && !job.options.force_settings) {
    return DifferentSettingError();
  }
  api::SetQuotaRequest set;
  set.set_bucket(bucket);
  set.set_quota_bytes(bytes);
  if (!job.options.dry_run) RETURN_IF_ERROR(job.admin(set, found));
  ++job.report.counts.settings;
  return absl::OkStatus();
}

absl::Status CopyUndoWindow(const StoreJob& job, const std::string& bucket, uint64_t window_ms) {
  if (job.admin == nullptr) {
    return absl::FailedPreconditionError(
        absl::StrCat("--destination-key cannot set it; run 'ballast bucket undo ", bucket, " ",
                     window_ms / 1000, "s'"));
  }
  api::GetBucketRequest get;
  get.set_bucket(bucket);
  api::Bucket found;
  if (const absl::Status status = job.admin(get, found); !job.options.dry_run) {
    RETURN_IF_ERROR(status);
  }
  if (found.has_undo() && !found.undo().is_default()) {
    if (found.undo().window_ms() == window_ms) return absl::OkStatus();
    if (!job.options.force_settings) return DifferentSettingError();
  }
  api::SetUndoWindowRequest set;
  set.set_bucket(bucket);
  set.set_window_ms(window_ms);
  if (api::UndoState state; !job.options.dry_run) RETURN_IF_ERROR(job.admin(set, state));
  ++job.report.counts.settings;
  return absl::OkStatus();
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
  api::GetBucketRequest get;
  get.set_bucket(bucket);
  api::Bucket found;
  if (const absl::Status status = job.admin(get, found); !job.options.dry_run) {
    RETURN_IF_ERROR(status);
  }
  if (admin::MergeLimits(found.limits()) == limits) return absl::OkStatus();
  if (found.has_limits() && !job.options.force_settings) return DifferentSettingError();
  if (!job.options.dry_run) RETURN_IF_ERROR(job.admin(set, found));
  ++job.report.counts.settings;
  return absl::OkStatus();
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
  api::GetBucketRequest get;
  get.set_bucket(bucket);
  api::Bucket found;
  if (const absl::Status status = job.admin(get, found); !job.options.dry_run) {
    RETURN_IF_ERROR(status);
  }
  if (found.compression() == set.compression()) return absl::OkStatus();
  if (found.has_compression() && !job.options.force_settings) return DifferentSettingError();
  if (!job.options.dry_run) RETURN_IF_ERROR(job.admin(set, found));
  ++job.report.counts.settings;
  return absl::OkStatus();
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

}  // namespace ballast::s3::importer
