// SPDX-License-Identifier: Apache-2.0
#include "s3/api/objects/versions.h"

#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/views.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/tags.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "s3/api/access/permissions.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/put.h"
#include "s3/api/objects/replicas.h"

namespace ballast::s3 {
namespace {

constexpr char kNewVersionName[] = "x-ballast-new-version";

void AddVersionHeader(Call& call, uint64_t version_id) {
  const std::string text = FindVersionId(call, version_id);
  if (!text.empty()) call.response.AddHeader(kVersionIdHeader, text);
}

absl::StatusOr<Tags> ReadTags(Call& call, size_t count_max) {
  ASSIGN_OR_RETURN(const auto document, ReadXml(call, "Tagging"));
  return ParseTagging(document.document_element(), count_max);
}

absl::Status ReplaceObjectTags(Call& call, const Tags& tags, int status) {
  client::MetadataUpdate update{.remove_prefixes = {kTaggingName}};
  SetEntry(update.metadata, kTaggingName, EncodeTags(tags));
  update.version_id = call.version_id();
  const bool needs_object = call.checks_object || call.arguments.Has(param::kEdited) ||
                            !call.bucket.versioning.empty() || call.version_id().has_value();
  RETURN_IF_ERROR(AgainIfReplaced(call, [&]() -> absl::Status {
    if (!needs_object) return call.client.UpdateMetadata(call.key(), update);
    ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatTarget(call));
    RETURN_IF_ERROR(AuthorizeChange(call, object, tags));
    RETURN_IF_ERROR(CheckEdited(call, object));
    // Changes only the object that the caller was authorized for.
    update.if_generation_match = object.generation();
    RETURN_IF_ERROR(ExplainMissing(call, call.client.UpdateMetadata(call.key(), update)));
    AddVersionId(call, object.version_id());
    return absl::OkStatus();
  }));
  return call.response.Send(status);
}

}  // namespace

bool NamesNullVersion(const Call& call) {
  return !call.bucket.versioning.empty() &&
         (call.dialect->names_absent_versions || call.version_id().has_value());
}

absl::Status ExplainMissing(Call& call, const absl::Status& status) {
  if (ReasonOf(status) != v1::REASON_OBJECT_NOT_FOUND) return status;
  // A view shows no markers.
  const std::optional<uint64_t> marker =
      call.bucket.through == nullptr ? client::DeleteMarkerOf(status) : std::nullopt;
  if (marker.has_value()) {
    call.response.AddHeader("x-amz-delete-marker", "true");
    if (*marker != 0 || !call.bucket.versioning.empty()) AddVersionHeader(call, *marker);
  }
  if (!call.version_id().has_value()) {
    if (!marker.has_value() && call.dialect->names_absent_versions)
      call.response.AddHeader("x-amz-delete-marker", "false");
    return status;
  }
  if (marker.has_value()) {
    call.response.AddHeader("Allow", "DELETE");
    return MakeError(kMethodNotAllowed, "the version is a delete marker");
  }
  if (NamesObjectItself(call, call.bucket, *call.version_id())) return status;
  return MakeError(kNoSuchVersion, "the version does not exist");
}

absl::StatusOr<v1::ObjectInfo> StatTarget(Call& call) {
  auto object =
      client::Versions(call.client).Stat(call.key(), call.version_id(), AsOfOf(call.bucket));
  RETURN_IF_ERROR(ExplainMissing(call, object.status()));
  if (IsKeptVersionId(object->version_id())) RememberVersionId(call, VersionIdOf(*object));
  return object;
}

void AddVersionId(Call& call, uint64_t version_id) {
  if (version_id != 0 || (!call.dialect->names_absent_versions && NamesNullVersion(call)))
    AddVersionHeader(call, version_id);
}

void DescribeVersion(Call& call, const v1::ObjectInfo& object) {
  if (object.version_id() != 0 || NamesNullVersion(call)) {
    call.response.AddHeader(kVersionIdHeader, VersionIdOf(object));
  }
  const v1::ObjectLock& lock = object.lock();
  const ObjectTarget target{call.bucket, call.name.key, call.version_id(), &object};
  if (lock.has_retention() && Authorize(call, "s3:GetObjectRetention", target).ok()) {
    call.response.AddHeader(param::kLockMode.name, ModeText(lock.retention().mode()));
    call.response.AddHeader(param::kLockUntil.name, XmlDate(lock.retention().until_unix_ms()));
  }
  if (lock.legal_hold() != v1::LEGAL_HOLD_UNSPECIFIED &&
      Authorize(call, "s3:GetObjectLegalHold", target).ok()) {
    call.response.AddHeader(param::kLegalHold.name, LegalHoldText(lock.legal_hold()));
  }
}

absl::Status CheckLockEnabled(Call& call) {
  if (!call.bucket.object_lock.empty() && !call.bucket.rules_pending) return absl::OkStatus();
  // Another endpoint may just have enabled it.
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.SettleRules(call.bucket.name));
  return bucket.object_lock.empty()
             ? MakeError(
                   kInvalidRequest,
                   absl::StrCat("object lock is not enabled for the bucket; 'ballast bucket lock ",
                                bucket.name, " on' enables it permanently"))
             : absl::OkStatus();
}

absl::StatusOr<bool> BypassesGovernance(Call& call, absl::string_view key,
                                        std::optional<uint64_t> version_id) {
  if (call.arguments.Text(param::kBypassGovernance) != "true") return false;
  const absl::Status allowed =
      Authorize(call, "s3:BypassGovernanceRetention", {call.bucket, key, version_id});
  // Some clients always send the header. Without the permission it has no effect.
  if (ErrorOf(allowed).name == kAccessDenied.name) return false;
  RETURN_IF_ERROR(allowed);
  return true;
}

absl::StatusOr<v1::ObjectLock> RequestedLock(const Call& call) {
  const Arguments& given = call.arguments;
  v1::ObjectLock lock;
  const absl::StatusOr<v1::Retention> retention =
      ParseRetention(given.Text(param::kLockMode), given.Text(param::kLockUntil),
                     call.begun_unix_ms, kInvalidArgument);
  if (!retention.ok()) return WithCause(retention.status(), "lock headers");
  if (retention->mode() != v1::RETENTION_MODE_UNSPECIFIED) *lock.mutable_retention() = *retention;
  if (given.Has(param::kLegalHold)) {
    lock.set_legal_hold(given.Text(param::kLegalHold) == "ON" ? v1::LEGAL_HOLD_ON
                                                              : v1::LEGAL_HOLD_OFF);
  }
  return lock;
}

absl::Status AuthorizeReplication(Call& call, absl::string_view key, absl::string_view what) {
  const bool deletes = call.request.method == "DELETE";
  const char* const action = deletes ? "s3:ReplicateDelete" : "s3:ReplicateObject";
  absl::Status allowed = Authorize(call, action, {call.bucket, key});
  if (allowed.ok() || ErrorOf(ToS3(allowed)).http_status != 403) return allowed;
  return MakeError(kAccessDenied, absl::StrCat(allowed.message(), "; ", what, " needs ", action,
                                               ", granted by name"));
}

absl::StatusOr<std::optional<v1::NewVersion>> NewVersionOf(Call& call, absl::string_view key) {
  const Arguments& given = call.arguments;
  const ObjectTarget target{call.bucket, key};
  ASSIGN_OR_RETURN(const v1::ObjectLock lock, RequestedLock(call));
  const bool holds = lock.legal_hold() != v1::LEGAL_HOLD_UNSPECIFIED;
  if (lock.has_retention()) RETURN_IF_ERROR(Authorize(call, "s3:PutObjectRetention", target));
  if (holds) RETURN_IF_ERROR(Authorize(call, "s3:PutObjectLegalHold", target));
  v1::NewVersion version;
  if (lock.has_retention() || holds) *version.mutable_lock() = lock;
  if (version.has_lock()) RETURN_IF_ERROR(CheckLockEnabled(call));
  if (const std::optional<uint64_t> modified = given.Number(param::kImportedTime)) {
    RETURN_IF_ERROR(AuthorizeReplication(call, key, "setting the time"));
    if (*modified == 0 || *modified >= kUnixMsEnd) {
      return MakeError(kInvalidArgument,
                       "the modification time must be after 1970 and before the year 10000");
    }
    version.set_modified_unix_ms(*modified);
    version.set_continues_history(Authorize(call, "s3:DeleteObjectVersion", target).ok());
  }
  if (version.ByteSizeLong() == 0) return std::nullopt;
  return version;
}

void KeepNewVersion(const std::optional<v1::NewVersion>& version, client::MetadataPairs& metadata) {
  if (!version.has_value()) return;
  metadata.emplace_back(kNewVersionName, absl::Base64Escape(version->SerializeAsString()));
}

absl::StatusOr<std::optional<v1::NewVersion>> KeptNewVersion(const v1::UploadInfo& upload) {
  const absl::string_view kept = MetadataOf(upload, kNewVersionName);
  if (kept.empty()) return std::nullopt;
  v1::NewVersion version;
  if (std::string bytes; !absl::Base64Unescape(kept, &bytes) || !version.ParseFromString(bytes)) {
    return absl::DataLossError("the lock of the upload is damaged");
  }
  return version;
}

// An object of an archive's class is always readable, as if it had been restored.
absl::Status RestoreObject(Call& call) {
  const absl::StatusOr<v1::ObjectInfo> object = StatTarget(call);
  if (!object.ok() && call.bucket.versioning.empty())
    return WithCause(object.status(), "unversioned");
  RETURN_IF_ERROR(object.status());
  ASSIGN_OR_RETURN(const auto document, ReadXml(call, "RestoreRequest"));
  const absl::string_view name = StorageClassOf(*object);
  if (name == "GLACIER" || name == "DEEP_ARCHIVE") return call.response.Send(200);
  return MakeError({"InvalidObjectState", 403}, "the object is not in an archive's storage class");
}

absl::Status GetObjectTagging(Call& call) {
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatTarget(call));
  RETURN_IF_ERROR(AuthorizeRead(call, object));
  AddVersionId(call, object.version_id());
  AddState(call, object);
  return SendXml(call, TaggingDocument(DecodeTags(MetadataOf(object, kTaggingName))));
}

absl::Status PutObjectTagging(Call& call) {
  ASSIGN_OR_RETURN(const Tags tags, ReadTags(call, kObjectTagsMax));
  return ReplaceObjectTags(call, tags, 200);
}

absl::Status DeleteObjectTagging(Call& call) { return ReplaceObjectTags(call, {}, 204); }

absl::Status PutBucketTagging(Call& call) {
  ASSIGN_OR_RETURN(const Tags tags, ReadTags(call, kBucketTagsMax));
  RETURN_IF_ERROR(StoreSetting(call, &Bucket::tagging, TaggingDocument(tags)));
  return call.response.Send(200);
}

}  // namespace ballast::s3
