// SPDX-License-Identifier: Apache-2.0
#include "tools/import/bucket_import.h"

#include <optional>

#include "common/base/status_macros.h"
#include "common/types/unbucketed.h"
#include "gateway/transfer/bucket_settings.h"
#include "gateway/transfer/object_acls.h"
#include "tools/import/bucket_pass.h"

namespace ballast::s3::importer {
namespace {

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

}  // namespace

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

}  // namespace ballast::s3::importer
