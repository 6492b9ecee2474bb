// SPDX-License-Identifier: Apache-2.0
#include "tools/import/live/difference.h"

#include <atomic>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/functional/bind_front.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/xml.h"
#include "gateway/transfer/bucket_settings.h"
#include "gateway/transfer/setting_requests.h"
#include "gateway/transfer/tags_and_locks.h"
#include "gateway/transfer/version_attributes.h"
#include "protos/admin_undo.pb.h"
#include "tools/import/bucket_pass.h"
#include "tools/import/disk_store.h"
#include "tools/import/live/difference_plan.h"
#include "tools/import/live/headroom.h"
#include "tools/import/live/split_source.h"
#include "tools/import/master_key.h"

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
  ASSIGN_OR_RETURN(const Tags tags, ReadTags(job.source, from));
  ASSIGN_OR_RETURN(const Tags stored, ReadTags(job.destination, to));
  if (tags == stored) return true;
  const StoreRequest update = AttributeRequest(to, "tagging", TaggingDocument(tags));
  RETURN_IF_ERROR(job.destination.CallWithRetries(update).status());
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

}  // namespace

absl::Status CopyDifference(const DiskImport& import, Store& destination, const AdminCall& admin,
                            Report& report) {
  const MinioDisks& disks = import.disks;
  ASSIGN_OR_RETURN(const minio::Deployment deployment,
                   minio::OpenDeployment(disks.paths, disks.files));
  ImportOptions options = import.options;
  options.consume = false;
  options.source_is_live = disks.is_live;
  DiskStore all(deployment, options, report, import.cancel, MasterKeysOf(deployment, disks));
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

}  // namespace ballast::s3::importer
