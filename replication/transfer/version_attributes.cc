// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/version_attributes.h"

#include <optional>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "catalog/documents/tags.h"
#include "catalog/objects/object_attributes.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "replication/transfer/object_acls.h"
#include "replication/transfer/setting_documents.h"
#include "replication/transfer/version_copy.h"

namespace ballast::s3::importer {
namespace {

// Longer than the clock skew that signatures allow, so the destination sees a future date.
constexpr absl::Duration kPlaceholderRetention = absl::Minutes(20);

absl::Status PutAttribute(const BucketJob& job, const StoreRequest& request) {
  return job.options.dry_run ? absl::OkStatus() : job.destination.Call(request).status();
}

absl::StatusOr<bool> RefreshLock(const BucketJob& job, const StoreRequest& original,
                                 const StoreRequest& copy) {
  ASSIGN_OR_RETURN(const VersionLock wanted, ReadLock(job.source, original));
  ASSIGN_OR_RETURN(const VersionLock found, ReadLock(job.destination, copy));
  if ((found.held && !wanted.held) || found.until > wanted.until) {
    job.report.AddNote(job.bucket, absl::StrCat("lock of ", copy.key),
                       "it is stronger in the destination, and an import never weakens a lock");
  }
  const bool holds = wanted.held && !found.held;
  if (holds) RETURN_IF_ERROR(PutAttribute(job, LegalHoldRequest(copy, /*held=*/true)));
  const std::optional<StoreRequest> retention = PlanRetention(copy, wanted, found);
  if (!retention.has_value()) return holds;
  RETURN_IF_ERROR(PutAttribute(job, *retention));
  return true;
}

absl::Status AddLock(const BucketJob& job, const StoreRequest& original,
                     NewAttributes& attributes) {
  VersionLock lock;
  if (job.source_locks && job.destination_locks) {
    ASSIGN_OR_RETURN(lock, ReadLock(job.source, original));
    // A default that only the destination has is meant for what is imported, too.
    attributes.has_placeholder = lock.mode.empty() && job.destination_retains;
  }
  if (attributes.has_placeholder) {
    lock.mode = "GOVERNANCE";
    lock.until = RealClock().WallNow() + kPlaceholderRetention;
  }
  lock.AddTo(attributes.headers);
  return absl::OkStatus();
}

}  // namespace

bool IsCopiedHeader(absl::string_view name) {
  return AttributeOf(name).PassesAsIs(ObjectPath::kImport);
}

absl::StatusOr<NewAttributes> ReadAttributes(const BucketJob& job, const std::string& key,
                                             const Entry& entry, const Headers& described,
                                             bool from_head) {
  const StoreRequest original = job.SourceRequest(key, entry);
  NewAttributes attributes;
  Headers& headers = attributes.headers;
  for (const auto& [name, value] : described) {
    if (IsCopiedHeader(name)) {
      headers[name] = value;
    }
  }
  if (headers.erase("x-amz-meta-snowball-auto-extract") != 0) {
    job.report.AddNote(job.bucket, absl::StrCat("metadata of ", key),
                       "snowball-auto-extract is a request to extract, and was left out");
  }
  if (described.contains("x-amz-missing-meta")) {
    job.report.AddNote(job.bucket, absl::StrCat("metadata of ", key),
                       "the source cannot send some of it as headers");
  }
  if (const std::string name = HeaderOf(described, "x-amz-storage-class");
      !name.empty() && name != "STANDARD") {
    job.report.AddNote(job.bucket, "storage classes", "imported objects are STANDARD");
  }
  if (!HeaderOf(described, "x-amz-server-side-encryption").empty() && !job.options.dry_run) {
    RETURN_IF_ERROR(job.kms->AddEncryption(job.destination, job.Request(key), described, headers));
  }
  // Not every store counts the tags in its response to HEAD.
  if (from_head || described.contains("x-amz-tagging-count")) {
    ASSIGN_OR_RETURN(const Tags tags, ReadTags(job.source, original));
    if (!tags.empty()) headers["x-amz-tagging"] = EncodeTags(tags);
  }
  RETURN_IF_ERROR(AddObjectAcl(job, original, described, headers));
  RETURN_IF_ERROR(AddLock(job, original, attributes));
  headers["x-amz-ballast-modified-ms"] = absl::StrCat(entry.modified_unix_ms);
  headers[kOriginHeader] = OriginOf(entry);
  return attributes;
}

absl::Status RemovePlaceholder(const BucketJob& job, const std::string& key, const Entry& copy) {
  StoreRequest request = job.VersionRequest(key, copy);
  request.headers["x-amz-bypass-governance-retention"] = "true";
  return PutAttribute(job, AttributeRequest(request, "retention", "<Retention/>"));
}

absl::StatusOr<bool> HasSameTags(const BucketJob& job, const std::string& key, const Entry& entry,
                                 const Entry& copy) {
  ASSIGN_OR_RETURN(const Tags wanted, ReadTags(job.source, job.SourceRequest(key, entry)));
  ASSIGN_OR_RETURN(const Tags found, ReadTags(job.destination, job.VersionRequest(key, copy)));
  return wanted == found;
}

absl::StatusOr<bool> RefreshAttributes(const BucketJob& job, const std::string& key,
                                       const Entry& entry, const Entry& copy) {
  const StoreRequest original = job.SourceRequest(key, entry);
  const StoreRequest target = job.VersionRequest(key, copy);
  bool changed = false;
  if (job.source_locks && job.destination_locks) {
    ASSIGN_OR_RETURN(changed, RefreshLock(job, original, target));
  }
  ASSIGN_OR_RETURN(const bool closed, RefreshObjectAcl(job, original, target));
  changed |= closed;
  if (!job.options.refresh_tags) return changed;
  ASSIGN_OR_RETURN(const Tags wanted, ReadTags(job.source, original));
  ASSIGN_OR_RETURN(const Tags found, ReadTags(job.destination, target));
  if (wanted == found) return changed;
  RETURN_IF_ERROR(PutAttribute(job, AttributeRequest(target, "tagging", TaggingDocument(wanted))));
  return true;
}

}  // namespace ballast::s3::importer
