// SPDX-License-Identifier: Apache-2.0
#include "gateway/transfer/bucket_settings.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/s3/api/parameters.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/transfer/setting_documents.h"

namespace ballast::s3::importer {
namespace {

struct Setting {
  const char* subresource;
  const char* name;
  bool is_risky = false;  // it can delete or publish objects
};

constexpr Setting kEncryptionSetting = {"encryption", "default encryption"};
// A public access block comes before the policy, which it may have to restrict. The policy is last, because it
// may deny the others.
constexpr Setting kLateSettings[] = {
    {"tagging", "tags"},
    {"cors", "CORS"},
    {"website", "website"},
    {"object-lock", "default retention"},
    {"publicAccessBlock", "public access block"},
    {"ownershipControls", "ownership controls"},
    {"lifecycle", "lifecycle", true},
    {"policy", "policy", true},
};
constexpr Setting kUnsupportedSettings[] = {{"notification", "notifications"},
                                            {"replication", "replication"},
                                            {"logging", "access logging"}};

// Empty if the bucket or the store has no such setting.
absl::StatusOr<std::string> ReadSetting(const BucketJob& job, Store& store,
                                        const char* subresource) {
  if (!store.is_source() && !job.destination_exists) return "";
  absl::StatusOr<StoreReply> reply =
      store.CallWithRetries(job.Request().With("GET", {{subresource, ""}}));
  if (reply.ok()) return std::move(reply->body);
  const absl::Status& status = reply.status();
  if (absl::IsUnimplemented(status) ||
      (absl::IsNotFound(status) && ErrorCodeOf(status) != "NoSuchBucket")) {
    return "";
  }
  return status;
}

absl::Status WriteSetting(const BucketJob& job, const char* subresource, std::string document,
                          Headers headers = {}) {
  if (job.options.dry_run) return absl::OkStatus();
  StoreRequest request = job.Request().With("PUT", {{subresource, ""}});
  request.headers = std::move(headers);
  request.document = std::move(document);
  return job.destination.CallWithRetries(request).status();
}

// MinIO applies a bucket's policy to anonymous requests only. Its Deny must not lock out applications here.
absl::StatusOr<Headers> PolicyHeaders(const BucketJob& job, const std::string& policy) {
  const std::string scope(param::kPolicyScope.name);
  if (!absl::StrContains(policy, "\"Deny\"")) return Headers();
  ASSIGN_OR_RETURN(const StoreReply reply,
                   job.source.CallWithRetries(job.Request().With("GET", {{"policy", ""}})));
  if (HeaderOf(reply.headers, "server") != "MinIO" && HeaderOf(reply.headers, scope) != "anonymous")
    return Headers();
  job.report.AddNote(job.bucket, "policy",
                     "as in the source, it applies to anonymous requests only");
  return Headers{{scope, "anonymous"}};
}

absl::Status TryCopySetting(const BucketJob& job, const Setting& setting,
                            absl::string_view objection) {
  ASSIGN_OR_RETURN(const std::string original, ReadSetting(job, job.source, setting.subresource));
  const Translation wanted = TranslateSetting(setting.subresource, original);
  for (const std::string& reason : wanted.dropped)
    job.report.AddNote(job.bucket, setting.name, reason);
  ASSIGN_OR_RETURN(const std::string stored,
                   ReadSetting(job, job.destination, setting.subresource));
  const std::string found = TranslateSetting(setting.subresource, stored).text;
  if (IsSameSetting(wanted.text, found)) return absl::OkStatus();
  if (wanted.text.empty()) {
    return setting.is_risky ? absl::FailedPreconditionError(
                                  "the source has none; the destination's stays, and applies to "
                                  "imported objects")
                            : absl::OkStatus();
  }
  if (!setting.is_risky) objection = "";
  if (!found.empty()) objection = "the destination has a different one";
  if (!objection.empty() && !job.options.force_settings) {
    return absl::FailedPreconditionError(
        absl::StrCat(objection, "; --force-settings copies it anyway"));
  }
  Headers headers;
  if (absl::string_view(setting.subresource) == "policy") {
    ASSIGN_OR_RETURN(headers, PolicyHeaders(job, wanted.text));
  }
  RETURN_IF_ERROR(WriteSetting(job, setting.subresource, wanted.text, std::move(headers)));
  ++job.report.counts.settings;
  return absl::OkStatus();
}

void NoteSettingError(const BucketJob& job, const char* name, const absl::Status& status) {
  if (status.ok() || job.cancel.cancelled()) return;
  job.report.AddNote(job.bucket, name, std::string(status.message()));
  // A refusal is final, but after an outage the import is simply unfinished.
  if (absl::IsUnavailable(status)) job.report.AddFailure(job.bucket, "", "", status.message());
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
  job.report.AddNote(job.bucket, "version ids", "Ballast assigns its own");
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

// The bucket's canned ACL in the source; absent if it cannot be read.
std::optional<std::string> ReadSourceAcl(const BucketJob& job) {
  const absl::StatusOr<std::string> document = ReadSetting(job, job.source, "acl");
  NoteSettingError(job, "ACL", document.status());
  if (!document.ok()) return std::nullopt;
  Translation acl = TranslateAcl(*document);
  for (const std::string& reason : acl.dropped) job.report.AddNote(job.bucket, "ACL", reason);
  return std::move(acl.text);
}

// An ACL is set only with the new bucket: later it could publish objects that are there already.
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

}  // namespace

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
  if (!job.destination_exists) {
    RETURN_IF_ERROR(CreateDestination(job, acl.value_or("private")));
  } else if (acl.has_value()) {
    ASSIGN_OR_RETURN(const std::string found, ReadSetting(job, job.destination, "acl"));
    if (const std::string kept = TranslateAcl(found).text; kept != *acl) {
      job.report.AddNote(
          job.bucket, "ACL",
          absl::StrCat("the source's is ", *acl, "; an existing bucket keeps its own, ", kept,
                       kept == "public-read" ? ", so imported objects are public" : ""));
    }
  }
  NoteSettingError(job, kEncryptionSetting.name, TryCopySetting(job, kEncryptionSetting, ""));
  return absl::OkStatus();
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
  for (const Setting& setting : kLateSettings) {
    NoteSettingError(job, setting.name, TryCopySetting(job, setting, objection));
  }
  for (const Setting& setting : kUnsupportedSettings) {
    const absl::StatusOr<std::string> document = ReadSetting(job, job.source, setting.subresource);
    NoteSettingError(job, setting.name, document.status());
    if (document.ok() && !TranslateSetting(setting.subresource, *document).text.empty()) {
      job.report.AddNote(job.bucket, setting.name,
                         absl::string_view(setting.name) == "notifications"
                             ? "add the webhooks with 'ballast webhook add', then set the rules"
                             : "Ballast does not have this feature");
    }
  }
}

}  // namespace ballast::s3::importer
