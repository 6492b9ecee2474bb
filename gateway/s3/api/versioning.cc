// SPDX-License-Identifier: Apache-2.0
#include <string>

#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "gateway/s3/api/edited_state.h"
#include "gateway/s3/api/handlers.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/api/replicas.h"
#include "gateway/s3/api/replication.h"
#include "gateway/s3/api/versions.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/notification_rules.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/xml.h"

// The operations that configure versioning and object lock.

namespace ballast::s3 {
namespace {

// A setting is reported only when every shard enforces it.
absl::StatusOr<Bucket> SettledBucket(Call& call) {
  return call.bucket.rules_pending ? call.buckets.SettleRules(call.bucket.name) : call.bucket;
}

absl::StatusOr<v1::ObjectLock> FindLock(Call& call) {
  RETURN_IF_ERROR(CheckLockEnabled(call));
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatTarget(call));
  if (NamesReadEvents(call.bucket.notification)) call.accessed = object;
  AddState(call, object);
  return object.lock();
}

absl::Status NoLock(absl::string_view text) {
  return MakeError({"NoSuchObjectLockConfiguration", 404}, text);
}

absl::Status StoreLock(Call& call, const v1::ObjectLock& lock) {
  RETURN_IF_ERROR(Authorize(call, call.action.name,
                            {call.bucket, call.name.key, call.version_id(), nullptr, &lock}));
  RETURN_IF_ERROR(CheckLockEnabled(call));
  ASSIGN_OR_RETURN(const bool bypass, BypassesGovernance(call, call.name.key, call.version_id()));
  std::optional<uint64_t> version_id = call.version_id();
  if (call.arguments.Has(param::kEdited)) {
    ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatTarget(call));
    RETURN_IF_ERROR(CheckEdited(call, object));
    version_id = object.version_id();
  }
  const absl::StatusOr<uint64_t> id =
      client::Versions(call.client).SetLock(call.key(), version_id, lock, bypass);
  // The lookup tells a delete marker from a missing version.
  if (ReasonOf(id.status()) == v1::REASON_OBJECT_NOT_FOUND)
    RETURN_IF_ERROR(StatTarget(call).status());
  RETURN_IF_ERROR(id.status());
  AddVersionId(call, *id);
  return call.response.Send(200);
}

}  // namespace

absl::Status GetBucketVersioning(Call& call) {
  ASSIGN_OR_RETURN(const Bucket bucket, SettledBucket(call));
  pugi::xml_document document;
  const pugi::xml_node root = AddRoot(document, "VersioningConfiguration");
  if (!bucket.versioning.empty()) AddText(root, "Status", bucket.versioning);
  AddBucketId(call);
  return SendXml(call, ToText(document));
}

absl::Status PutBucketVersioning(Call& call) {
  pugi::xml_document document;
  RETURN_IF_ERROR(ReadXml(call, document, "VersioningConfiguration").status());
  ASSIGN_OR_RETURN(const std::string status, ParseVersioning(document.document_element()));
  if (status.empty()) return call.response.Send(200);
  RETURN_IF_ERROR(call.buckets.ChangeRules(call.name.bucket, [&](Bucket& bucket) {
    RETURN_IF_ERROR(CheckEdited(call, bucket));
    if (status == kVersioningSuspended && !bucket.object_lock.empty()) {
      return MakeError(kInvalidBucketState,
                       "versioning cannot be suspended in a bucket with object lock");
    }
    if (status == kVersioningSuspended) RETURN_IF_ERROR(CheckMaySuspendVersioning(bucket));
    bucket.versioning = status;
    return absl::OkStatus();
  }));
  return call.response.Send(200);
}

absl::Status GetObjectLockConfiguration(Call& call) {
  ASSIGN_OR_RETURN(const Bucket bucket, SettledBucket(call));
  if (bucket.object_lock.empty()) {
    return MakeError({"ObjectLockConfigurationNotFoundError", 404},
                     "object lock is not enabled for the bucket");
  }
  return SendXml(call, bucket.object_lock);
}

absl::Status PutObjectLockConfiguration(Call& call) {
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const std::string text, ReadXml(call, document, "ObjectLockConfiguration"));
  RETURN_IF_ERROR(RulesOf(kVersioningEnabled, text).status());
  RETURN_IF_ERROR(call.buckets.ChangeRules(call.name.bucket, [&](Bucket& bucket) {
    RETURN_IF_ERROR(CheckEdited(call, bucket));
    if (bucket.versioning != kVersioningEnabled) {
      return MakeError(kInvalidBucketState,
                       "object lock requires versioning; " + VersioningAdvice(bucket.name));
    }
    bucket.object_lock = text;
    return absl::OkStatus();
  }));
  return call.response.Send(200);
}

absl::Status GetObjectRetention(Call& call) {
  ASSIGN_OR_RETURN(const v1::ObjectLock lock, FindLock(call));
  if (!lock.has_retention()) return NoLock("the version has no retention");
  pugi::xml_document document;
  const pugi::xml_node root = AddRoot(document, "Retention");
  AddText(root, "Mode", ModeText(lock.retention().mode()));
  AddText(root, "RetainUntilDate", XmlDate(lock.retention().until_unix_ms()));
  return SendXml(call, ToText(document));
}

absl::Status PutObjectRetention(Call& call) {
  pugi::xml_document document;
  RETURN_IF_ERROR(ReadXml(call, document, "Retention").status());
  const pugi::xml_node root = document.document_element();
  RETURN_IF_ERROR(CheckChildren(root, {"Mode", "RetainUntilDate"}));
  v1::ObjectLock lock;
  ASSIGN_OR_RETURN(*lock.mutable_retention(),
                   ParseRetention(TextOf(root, "Mode"), TextOf(root, "RetainUntilDate"),
                                  call.begun_unix_ms, kMalformedXml));
  return StoreLock(call, lock);
}

absl::Status GetObjectLegalHold(Call& call) {
  ASSIGN_OR_RETURN(const v1::ObjectLock lock, FindLock(call));
  if (lock.legal_hold() == v1::LEGAL_HOLD_UNSPECIFIED)
    return NoLock("the version never had a legal hold");
  pugi::xml_document document;
  AddText(AddRoot(document, "LegalHold"), "Status", LegalHoldText(lock.legal_hold()));
  return SendXml(call, ToText(document));
}

absl::Status PutObjectLegalHold(Call& call) {
  pugi::xml_document document;
  RETURN_IF_ERROR(ReadXml(call, document, "LegalHold").status());
  RETURN_IF_ERROR(CheckChildren(document.document_element(), {"Status"}));
  const std::string status = TextOf(document.document_element(), "Status");
  if (status != "ON" && status != "OFF")
    return MakeError(kMalformedXml, "Status must be ON or OFF");
  v1::ObjectLock lock;
  lock.set_legal_hold(status == "ON" ? v1::LEGAL_HOLD_ON : v1::LEGAL_HOLD_OFF);
  return StoreLock(call, lock);
}

}  // namespace ballast::s3
