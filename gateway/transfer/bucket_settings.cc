// SPDX-License-Identifier: Apache-2.0
#include "gateway/transfer/bucket_settings.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/master/cache_age.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/acl.h"
#include "gateway/s3/model/interim_policy.h"
#include "gateway/s3/model/minio_event_rules.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/setting_table.h"
#include "gateway/s3/model/xml.h"
#include "gateway/s3/policy/grants.h"
#include "gateway/s3/policy/policy.h"
#include "gateway/transfer/followed_settings.h"
#include "gateway/transfer/object_acls.h"
#include "gateway/transfer/setting_documents.h"
#include "gateway/transfer/setting_requests.h"

namespace ballast::s3::importer {
namespace {

using setting::Import;

// Whether the destination's block is as an interrupted CopyPolicyOlderThanBlock leaves it.
bool IsLiftedBlock(const BucketJob& job, const setting::Row& row) {
  if (row.text() != &Bucket::public_access_block) return false;
  const std::string found = ReadSetting(job, job.destination, row.subresource).value_or("");
  if (found.empty()) return false;
  const std::string wanted = ReadSetting(job, job.source, row.subresource).value_or("");
  if (RootText(wanted, "BlockPublicPolicy") != "true") return false;
  auto lifted = LoadPublicAccessBlock(wanted);
  lifted.block_policy = false;
  const std::string policy = ReadSetting(job, job.source, "policy").value_or("");
  return PublicAccessBlockDocument(lifted) ==
             PublicAccessBlockDocument(LoadPublicAccessBlock(found)) &&
         !policy.empty() && iam::LoadPolicy(policy, job.bucket)->is_public;
}

// `restrictions` is the outcome of the rows of Import::kRestriction.
absl::Status TryCopySetting(const BucketJob& job, const setting::Row& row,
                            absl::string_view objection, const absl::Status& restrictions = {}) {
  const bool is_risky = row.import.how == Import::kIfComplete;
  const bool is_policy = row.text() == &Bucket::policy;
  ASSIGN_OR_RETURN(const std::string original, ReadSetting(job, job.source, row.subresource));
  Translation wanted = TranslateSetting(row.subresource, original);
  for (const std::string& reason : wanted.dropped)
    job.report.AddNote(job.bucket, row.import_name, reason);
  ASSIGN_OR_RETURN(const std::string stored, ReadSetting(job, job.destination, row.subresource));
  std::string found = TranslateSetting(row.subresource, stored).text;
  if (row.text() == &Bucket::encryption) RETURN_IF_ERROR(FitEncryption(job, wanted.text, found));
  const bool has_barriers = is_policy && found != WithoutBarriers(found);
  if (has_barriers) found = WithoutBarriers(found);
  if (IsSameSetting(wanted.text, found)) {
    if (has_barriers) RETURN_IF_ERROR(WriteSetting(job, row.subresource, found));
    NoteImportedSetting(job, row.subresource, found);
    return absl::OkStatus();
  }
  const bool follows = IsImportedSetting(job, row.subresource, found);
  const bool protects =
      row.import.how != Import::kAfterObjects || row.text() == &Bucket::object_lock;
  if (wanted.text.empty() && !(follows && (is_risky || !protects))) {
    return is_risky ? absl::FailedPreconditionError(
                          "the source has none; the destination's stays, and applies to "
                          "imported objects")
                    : absl::OkStatus();
  }
  if (!is_risky || wanted.text.empty()) objection = "";
  if (is_policy && !wanted.text.empty() && !restrictions.ok() &&
      iam::LoadPolicy(wanted.text, job.bucket)->is_public) {
    if (absl::IsUnavailable(restrictions)) return restrictions;
    objection = "it is public, and a setting that may restrict it was not copied";
  }
  if (!found.empty() && !follows && !IsLiftedBlock(job, row))
    objection = "the destination has a different one";
  if (is_risky && found.empty() && !follows && !job.origins->digests.empty())
    objection = "it was removed here";
  if (!objection.empty() && !job.options.force_settings) {
    return absl::FailedPreconditionError(
        absl::StrCat(objection, "; --force-settings copies it anyway"));
  }
  Headers headers;
  if (is_policy) {
    ASSIGN_OR_RETURN(headers, PolicyHeaders(job, wanted.text));
  }
  RETURN_IF_ERROR(WriteSetting(job, row.subresource, wanted.text, std::move(headers)));
  NoteImportedSetting(job, row.subresource, wanted.text);
  ++job.report.counts.settings;
  return absl::OkStatus();
}

// BlockPublicPolicy refuses only new policies, so a source can have it beside a public one. The other
// settings of the block stay in force. Requires: this run has copied the block.
absl::Status CopyPolicyOlderThanBlock(const BucketJob& job, const setting::Row& row,
                                      absl::string_view objection) {
  ASSIGN_OR_RETURN(const std::string block, ReadSetting(job, job.destination, "publicAccessBlock"));
  auto lifted = LoadPublicAccessBlock(block);
  if (!std::exchange(lifted.block_policy, false)) return TryCopySetting(job, row, objection);
  RETURN_IF_ERROR(WriteSetting(job, "publicAccessBlock", PublicAccessBlockDocument(lifted)));
  absl::Status copied = TryCopySetting(job, row, objection);
  RETURN_IF_ERROR(WriteSetting(job, "publicAccessBlock", block));
  return copied;
}

void NoteSettingError(const BucketJob& job, const char* name, const absl::Status& status) {
  if (status.ok() || job.cancel.cancelled()) return;
  job.report.AddNote(job.bucket, name, std::string(status.message()));
  // A refusal is final, but after an outage the import is simply unfinished.
  if (absl::IsUnavailable(status)) job.report.AddFailure(job.bucket, "", "", status.message());
}

// Without these settings, objects that are written after the switch are less protected than in the source.
void NoteErrorOfRow(const BucketJob& job, const setting::Row& row, const absl::Status& status) {
  const bool protects = row.import.how == Import::kRestriction ||
                        row.text() == &Bucket::object_lock || row.text() == &Bucket::encryption;
  if (protects && absl::IsPermissionDenied(status) &&
      ReadSetting(job, job.source, row.subresource).ok()) {
    job.report.AddFailure(job.bucket, "", "", absl::StrCat(row.import_name, ": ", status.message()),
                          Report::Failure::kFinal);
  }
  NoteSettingError(job, row.import_name, status);
}

Versioning VersioningOf(absl::string_view document) {
  const std::string status = RootText(document, "Status");
  if (status == "Enabled") return Versioning::kEnabled;
  return status == "Suspended" ? Versioning::kSuspended : Versioning::kOff;
}

absl::Status ReadSourceState(BucketJob& job) {
  ASSIGN_OR_RETURN(const std::string versioning, ReadSetting(job, job.source, "versioning"));
  job.source_versioning = VersioningOf(versioning);
  if (job.source_versioning == Versioning::kOff) return absl::OkStatus();
  if (absl::StrContains(versioning, "<ExcludedPrefixes>") ||
      RootText(versioning, "ExcludeFolders") == "true") {
    job.report.AddNote(job.bucket, "exclusions from versioning", "Ballast versions all keys");
  }
  if (RootText(versioning, "MfaDelete") == "Enabled") {
    job.report.AddNote(job.bucket, "MFA delete", "Ballast does not have this feature");
  }
  ASSIGN_OR_RETURN(const std::string lock, ReadSetting(job, job.source, "object-lock"));
  job.source_locks = RootText(lock, "ObjectLockEnabled") == "Enabled";
  return absl::OkStatus();
}

absl::Status ReadDestinationState(BucketJob& job) {
  job.destination_exists = true;
  const absl::StatusOr<std::string> versioning = ReadSetting(job, job.destination, "versioning");
  if (absl::IsNotFound(versioning.status())) {
    job.destination_exists = false;
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(versioning.status());
  job.versioning.now = VersioningOf(*versioning);
  ASSIGN_OR_RETURN(const std::string lock, ReadSetting(job, job.destination, "object-lock"));
  job.destination_locks = !lock.empty();
  job.destination_retains = !TranslateSetting("object-lock", lock).text.empty();
  return absl::OkStatus();
}

// Whether other settings of the source bucket may keep its ACLs from publishing anything.
bool SourceIgnoresAcls(const BucketJob& job) {
  const absl::StatusOr<std::string> block = ReadSetting(job, job.source, "publicAccessBlock");
  const absl::StatusOr<std::string> ownership = ReadSetting(job, job.source, "ownershipControls");
  return !block.ok() || RootText(*block, "IgnorePublicAcls") == "true" ||
         absl::StrContains(ownership.value_or(""), "BucketOwnerEnforced");
}

// The source's ACL, if CopyOwnerAndGrants applies to it.
std::optional<StoreReply> ReadAclOfUsers(const BucketJob& job) {
  if (job.acls.users.empty()) return std::nullopt;
  auto acl = job.source.CallWithRetries(job.Request().With("GET", {{"acl", ""}}));
  if (!acl.ok() || !NamesKnownUsers(job, *acl)) return std::nullopt;
  return *std::move(acl);
}

// The bucket's canned ACL in the source; absent if it cannot be read.
std::optional<std::string> ReadSourceAcl(const BucketJob& job) {
  const absl::StatusOr<std::string> document = ReadSetting(job, job.source, "acl");
  NoteSettingError(job, "ACL", document.status());
  if (!document.ok()) return std::nullopt;
  Translation acl = TranslateAcl(*document);
  // ReconcileBucketAcl lists what an existing bucket lacks.
  if (!acl.dropped.empty() && (job.destination_exists || ReadAclOfUsers(job))) acl.dropped.clear();
  for (const std::string& reason : acl.dropped) job.report.AddNote(job.bucket, "ACL", reason);
  return std::move(acl.text);
}

// A public ACL is set only with the new bucket: later it could publish objects that are there already.
absl::Status CreateDestination(BucketJob& job, const std::string& acl) {
  if (!job.options.dry_run) {
    StoreRequest create = job.Request().With("PUT");
    if (acl != "private") create.headers["x-amz-acl"] = acl;
    const absl::Status status = job.destination.CallWithRetries(create).status();
    if (acl != "private" && (absl::IsUnimplemented(status) || absl::IsPermissionDenied(status))) {
      NoteSettingError(job, "ACL", status);
      return CreateDestination(job, "private");
    }
    if (ErrorCodeOf(status) != "BucketAlreadyOwnedByYou") RETURN_IF_ERROR(status);
    job.destination_exists = true;
  }
  if (acl != "private") ++job.report.counts.settings;
  return absl::OkStatus();
}

// Public ACLs also admit signed requests, so a bucket that is not in use yet is closed to other accounts too.
absl::Status WriteBarrier(const BucketJob& job, const std::string& policy, const char* sid,
                          bool is_unused) {
  bool is_closed = false;
  if (is_unused) {
    ASSIGN_OR_RETURN(const auto accounts, ImportersAccounts(job));
    RETURN_IF_ERROR(WriteSetting(job, "policy", WithBarrier(policy, job.bucket, sid, accounts)));
    // The import's own key may be that of another account.
    is_closed = !absl::IsPermissionDenied(ReadSetting(job, job.destination, "acl").status());
  }
  if (!is_closed)
    RETURN_IF_ERROR(WriteSetting(job, "policy", WithBarrier(policy, job.bucket, sid)));
  client::CacheAge::AwaitExpiry();
  return absl::OkStatus();
}

absl::Status SetFirstAcl(const BucketJob& job, const std::string& acl) {
  if (const auto of_users = ReadAclOfUsers(job); of_users.has_value() && !job.options.dry_run)
    return CopyOwnerAndGrants(job, *of_users);
  if (acl == "private") return absl::OkStatus();
  absl::Status status = WriteSetting(job, "acl", "", {{"x-amz-acl", acl}});
  if (status.ok()) ++job.report.counts.settings;
  if (!absl::IsPermissionDenied(status)) return status;
  NoteSettingError(job, "ACL", status);
  return absl::OkStatus();
}

absl::Status PrepareNewBucket(BucketJob& job, const std::string& acl) {
  const bool names_users = ReadAclOfUsers(job).has_value();
  if (!(job.copies_acls || names_users) || job.options.dry_run) return CreateDestination(job, acl);
  ASSIGN_OR_RETURN(const std::optional<std::string> policy, ReadSourcePolicy(job));
  const bool may_deny = !policy.has_value() || MayDeny(*policy);
  if (!may_deny && !names_users) return CreateDestination(job, acl);
  RETURN_IF_ERROR(CreateDestination(job, "private"));
  if (may_deny) RETURN_IF_ERROR(WriteBarrier(job, "", kNewBucketBarrier, /*is_unused=*/true));
  return SetFirstAcl(job, acl);
}

// Closes it if public ACLs, or a policy that is going to be replaced, could publish what the source does not.
absl::Status CloseExistingBucket(const BucketJob& job, const std::string& own, bool has_acls) {
  ASSIGN_OR_RETURN(const std::optional<std::string> policy, ReadSourcePolicy(job));
  if (policy.has_value() && IsSameSetting(*policy, own)) return absl::OkStatus();
  const bool is_replaced = job.replaces_policy && !policy.value_or("").empty();
  if (!own.empty() && !is_replaced) return absl::OkStatus();
  const bool exposes = (has_acls && (!policy.has_value() || MayDeny(*policy) || MayDeny(own))) ||
                       (!own.empty() && iam::LoadPolicy(own, job.bucket)->is_public);
  if (!exposes) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool is_empty, IsBucketEmpty(job.destination, job.Request()));
  if (is_empty || is_replaced) return WriteBarrier(job, own, kImportBarrier, is_empty);
  // The policy may never be copied to a bucket that is in use, which would then stay closed.
  return job.options.force_settings
             ? absl::OkStatus()
             : absl::FailedPreconditionError(
                   "ACLs could publish objects that the source's policy denies; give the "
                   "destination a policy, or pass --force-settings");
}

absl::Status PrepareExistingBucket(const BucketJob& job, const std::optional<std::string>& acl) {
  const absl::StatusOr<std::string> found = ReadSetting(job, job.destination, "acl");
  if (acl.has_value() || absl::IsUnavailable(found.status())) RETURN_IF_ERROR(found.status());
  const std::string kept = TranslateAcl(found.value_or("")).text;
  const bool has_acls = job.copies_acls || kept != "private";
  const absl::StatusOr<std::string> own = ReadSetting(job, job.destination, "policy");
  if (!own.ok()) {
    if (has_acls || absl::IsUnavailable(own.status())) return own.status();
  } else if (WithoutBarriers(*own) == *own) {
    if (has_acls || job.replaces_policy) RETURN_IF_ERROR(CloseExistingBucket(job, *own, has_acls));
  } else if (WithoutStatement(*own, kNewBucketBarrier) != *own && kept == "private") {
    // PrepareNewBucket may have been interrupted.
    ASSIGN_OR_RETURN(const bool is_empty, IsBucketEmpty(job.destination, job.Request()));
    if (is_empty) return SetFirstAcl(job, acl.value_or(kept));
  }
  if (kept == "private" && acl.value_or(kept) != kept) {
    job.report.AddNote(job.bucket, "ACL",
                       absl::StrCat("the source's is ", *acl,
                                    "; an import does not make an existing bucket public"));
  }
  return absl::OkStatus();
}

// A policy that cannot be read may deny anything.
absl::Status CloseIfPolicyIsHidden(const BucketJob& job) {
  const bool knows_users = job.acls.assign != nullptr;
  if (knows_users && job.acls.users.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool is_hidden, SourceHidesPolicy(job));
  if (!is_hidden) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::string stored, ReadSetting(job, job.destination, "policy"));
  if (!stored.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool is_empty, IsBucketEmpty(job.destination, job.Request()));
  if (is_empty) return WriteBarrier(job, "", kImportBarrier, /*is_unused=*/true);
  if (job.options.force_settings) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "users could read objects that the source's policy denies; give the source's key "
      "s3:GetBucketPolicy, give the destination a policy, or pass --force-settings");
}

// Users with a policy of their own need no ACL, so the source's Denies precede the objects.
absl::Status CopyDenies(const BucketJob& job) {
  if (job.options.dry_run || job.source.is_on_disks()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<std::string> policy, ReadSourcePolicy(job));
  if (!policy.has_value()) return CloseIfPolicyIsHidden(job);
  if (!MayDeny(*policy)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool binds_users, SourcePolicyBindsUsers(job));
  if (!binds_users) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::string stored, ReadSetting(job, job.destination, "policy"));
  const std::string own = WithoutBarriers(stored);
  if (!own.empty() && (!job.replaces_policy || IsSameSetting(*policy, own)))
    return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto accounts, ImportersAccounts(job));
  if (stored == WithBarrier("", job.bucket, kNewBucketBarrier, accounts)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool is_empty, IsBucketEmpty(job.destination, job.Request()));
  if (!is_empty && stored.empty() && !job.replaces_policy) {
    return absl::FailedPreconditionError(
        "users could read objects that the source's policy denies; give the destination a policy, "
        "or pass --force-settings");
  }
  std::string wanted;
  if (iam::ParsePolicy(*policy, job.bucket).ok())
    wanted = WithDenies(stored, *policy, kImportedDenies, accounts);
  if (!iam::ParsePolicy(wanted, job.bucket).ok()) {
    if (!is_empty) return absl::OkStatus();  // it is closed already, or the import is forced
    wanted = WithBarrier(stored, job.bucket, kImportBarrier, accounts);
  }
  if (wanted == stored) return absl::OkStatus();
  RETURN_IF_ERROR(WriteSetting(job, "policy", wanted));
  client::CacheAge::AwaitExpiry();
  return absl::OkStatus();
}

void NoteIfSet(const BucketJob& job, const char* subresource, const char* name,
               absl::string_view advice) {
  const bool of_events = absl::string_view(subresource) == "notification";
  if (of_events && job.options.adopts_configuration) return;
  const absl::StatusOr<std::string> document = ReadSetting(job, job.source, subresource);
  NoteSettingError(job, name, document.status());
  if (document.ok() && !TranslateSetting(subresource, *document).text.empty()) {
    job.report.AddNote(job.bucket, name,
                       absl::StrCat(advice, of_events ? ": " + DescribeEventRules(*document) : ""));
  }
}

}  // namespace

absl::StatusOr<bool> IsBucketEmpty(Store& store, StoreRequest request) {
  request.query = {{"max-keys", "1"}, {"versions", ""}};
  absl::StatusOr<StoreReply> reply = store.CallWithRetries(request);
  if (absl::IsUnimplemented(reply.status())) {
    request.query = {{"list-type", "2"}, {"max-keys", "1"}};
    reply = store.CallWithRetries(request);
  }
  RETURN_IF_ERROR(reply.status());
  return !absl::StrContains(reply->body, "<Key>") &&
         RootText(reply->body, "IsTruncated") == "false";
}

absl::Status PrepareBucket(BucketJob& job) {
  RETURN_IF_ERROR(ReadSourceState(job));
  RETURN_IF_ERROR(ReadDestinationState(job));
  std::optional<std::string> acl = ReadSourceAcl(job);
  // A public bucket may hold private objects, which must stay so.
  job.copies_acls = job.options.object_acls || acl.value_or("private") != "private";
  if (job.copies_acls && SourceIgnoresAcls(job)) {
    job.report.AddNote(
        job.bucket, "ACL",
        "the source's public access block or ownership controls disable it, or cannot be read");
    job.copies_acls = false;
    acl.reset();
  }
  const bool existed = job.destination_exists;
  RETURN_IF_ERROR(WithdrawRevokedSettings(job));
  RETURN_IF_ERROR(existed ? PrepareExistingBucket(job, acl)
                          : PrepareNewBucket(job, acl.value_or("private")));
  if (const absl::Status denies = CopyDenies(job); !absl::IsPermissionDenied(denies)) {
    RETURN_IF_ERROR(denies);
  } else if (!job.options.force_settings) {
    return absl::PermissionDeniedError(
        absl::StrCat("the Denies of the source's policy cannot be set (", denies.message(),
                     "); --force-settings imports without them"));
  }
  if (job.before_objects != nullptr) job.before_objects();
  // An existing bucket may be public. A restriction could refuse the objects' ACLs, but then disables none.
  const bool restricts = existed && !job.copies_acls && !job.options.dry_run;
  for (const setting::Row& row : setting::Rows()) {
    const bool is_restriction =
        restricts && row.import.how == Import::kRestriction && !IsLiftedBlock(job, row);
    if (row.import.how != Import::kBeforeObjects && !is_restriction) continue;
    const uint64_t changes = job.report.counts.settings;
    absl::Status status = TryCopySetting(job, row, "");
    if (absl::IsUnavailable(status)) return status;
    NoteErrorOfRow(job, row, status);
    if (is_restriction && job.report.counts.settings != changes) client::CacheAge::AwaitExpiry();
  }
  return SaveOrigins(job);
}

absl::Status SetVersioning(BucketJob& job, Versioning state) {
  if (job.versioning.now == state) return absl::OkStatus();
  RETURN_IF_ERROR(WriteSetting(job, "versioning",
                               absl::StrCat("<VersioningConfiguration><Status>",
                                            state == Versioning::kEnabled ? "Enabled" : "Suspended",
                                            "</Status></VersioningConfiguration>")));
  job.versioning.now = state;
  return absl::OkStatus();
}

absl::Status EnableObjectLock(BucketJob& job) {
  if (job.destination_locks) return absl::OkStatus();
  RETURN_IF_ERROR(WriteSetting(job, "object-lock", LockEnabledDocument()));
  job.destination_locks = !job.options.dry_run;
  ++job.report.counts.settings;
  return absl::OkStatus();
}

void CopyRemainingSettings(const BucketJob& job, absl::string_view objection) {
  absl::Status restrictions;
  bool copied_block = false;
  for (const setting::Row& row : setting::Rows()) {
    const std::optional<Import> when = row.import.how;
    if (when == Import::kAfterObjects || when == Import::kRestriction ||
        when == Import::kIfComplete) {
      const uint64_t changes = job.report.counts.settings;
      absl::Status status = TryCopySetting(job, row, objection, restrictions);
      if (row.text() == &Bucket::public_access_block) {
        copied_block = job.report.counts.settings != changes;
      } else if (row.text() == &Bucket::policy && absl::IsPermissionDenied(status) &&
                 copied_block && restrictions.ok()) {
        status = CopyPolicyOlderThanBlock(job, row, objection);
      }
      NoteErrorOfRow(job, row, status);
      if (row.text() == &Bucket::policy) {
        const bool has_policy =
            status.ok() || ReadSetting(job, job.source, "policy").value_or("unknown").empty();
        NoteSettingError(job, "ACL", ReconcileBucketAcl(job, has_policy));
      }
      if (when == Import::kRestriction) restrictions.Update(status);
    } else if (!when.has_value() && *row.subresource != '\0') {
      NoteIfSet(job, row.subresource, row.import_name, row.import.reason);
    }
  }
  NoteSettingError(job, "the record of the import", SaveOrigins(job));
  NoteIfSet(job, "logging", "access logging", "Ballast does not have this feature");
  const std::string policy = ReadSetting(job, job.destination, "policy").value_or("");
  if (!job.options.dry_run &&
      WithoutBarriers(policy) != WithoutStatement(policy, kImportedDenies)) {
    job.report.AddNote(job.bucket, "access",
                       "the bucket stays closed until the source's policy is copied, or you set "
                       "one with 'ballast policy set'");
  }
}

}  // namespace ballast::s3::importer
