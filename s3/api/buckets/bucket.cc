// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/forks.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/buckets/views.h"
#include "catalog/documents/acl.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/setting_table.h"
#include "catalog/documents/tags.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "s3/api/access/permissions.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/replicas.h"
#include "s3/api/objects/versions.h"

namespace ballast::s3 {
namespace {

// The tags of a CreateBucketConfiguration, as the bucket stores them. There is one region, so every
// LocationConstraint is accepted.
absl::StatusOr<std::string> ReadBucketConfiguration(Call& call) {
  ASSIGN_OR_RETURN(const auto document,
                   ReadXml(call, "CreateBucketConfiguration", /*optional=*/true));
  const pugi::xml_node root = document.document_element();
  if (root.child("Location") || root.child("Bucket")) {
    return MakeError(kNotImplemented, "directory buckets are not supported");
  }
  RETURN_IF_ERROR(CheckChildren(root, {"LocationConstraint", "Tags/"}));
  ASSIGN_OR_RETURN(const Tags tags, ParseTagSet(root.child("Tags"), kBucketTagsMax));
  return tags.empty() ? "" : TaggingDocument(tags);
}

void AddTransitionMinimum(Call& call, absl::string_view given) {
  call.response.AddHeader(param::kTransitionMinimum.name,
                          given.empty() ? "all_storage_classes_128K" : given);
}

// A sweep that has read the old rules must delete nothing after the response.
absl::Status StoreLifecycle(Call& call, const std::string& text, int status) {
  RETURN_IF_ERROR(call.buckets.TryChange(call.name.bucket, [&](Bucket& bucket) {
    RETURN_IF_ERROR(CheckEdited(call, bucket));
    bucket.lifecycle = text;
    bucket.transition_minimum = std::string(call.arguments.Text(param::kTransitionMinimum));
    return absl::OkStatus();
  }));
  RETURN_IF_ERROR(call.buckets.InvalidateReads());
  return call.response.Send(status);
}

// Only the view that the caller was authorized for.
absl::Status DeleteView(Call& call) {
  ASSIGN_OR_RETURN(const Bucket record,
                   call.buckets.FindRecord(call.name.bucket, Freshness::kCurrent));
  if (record.view.empty() || record.created_unix_ms != call.bucket.through->created_unix_ms) {
    return MakeError(kOperationAborted, "the view was replaced; try again");
  }
  return call.buckets.RemoveView(record);
}

// The source may be the name of a view. Tigris names a snapshot by its time in nanoseconds.
absl::StatusOr<Bucket> CreateRequestedFork(Call& call, const Bucket& fresh) {
  constexpr size_t kNanosecondDigits = 19;
  std::string source(call.arguments.Text(param::kForkSource));
  const absl::string_view moment = call.arguments.Text(param::kForkSnapshot);
  if (uint64_t unix_ns = 0;
      moment.size() == kNanosecondDigits && absl::SimpleAtoi(moment, &unix_ns)) {
    source = TimeViewName(source, unix_ns / 1'000'000);
  } else if (!moment.empty()) {
    RETURN_IF_ERROR(CheckSnapshotName(moment));
    source = SnapshotViewName(source, moment);
  }
  ASSIGN_OR_RETURN(const bool is_listed, call.buckets.HasRecord(source));
  const std::optional<ViewName> past = is_listed ? std::nullopt : ParseViewName(source);
  ASSIGN_OR_RETURN(Bucket parent,
                   FindReadable(call.buckets, past ? past->bucket : source, Freshness::kCurrent));
  if (past.has_value()) {
    if (parent.through != nullptr || *past == ViewName{parent.name})
      return MakeError(kInvalidArgument, "the source of the fork has no such snapshot or time");
    parent.through = std::make_shared<const View>(View{.name = source, .of = *past});
  }
  RETURN_IF_ERROR(AuthorizeFork(call, parent));
  return CreateFork(call.client, call.buckets, fresh, parent,
                    parent.through == nullptr ? ViewName{parent.name} : parent.through->of);
}

}  // namespace

absl::Status CreateBucket(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<RequestedAcl> acl, InitialAcl(call));
  const std::string account(iam::OwnerOfNewBucket(call.principal));
  Bucket fresh;
  fresh.name = call.name.bucket;
  SetOwner(fresh, account);
  ASSIGN_OR_RETURN(const bool ignored, acl.has_value() ? IgnoresInitialAcl(call, *acl) : true);
  if (!ignored) {
    ASSIGN_OR_RETURN(const iam::Grants grants, call.rights.Resolve(*acl, account, account));
    SetGrants(fresh, grants);
  }
  RETURN_IF_ERROR(SetOwnership(fresh, call.arguments.Text(param::kOwnership)));
  ASSIGN_OR_RETURN(fresh.tagging, ReadBucketConfiguration(call));
  if (call.arguments.Text(param::kBucketLock) == "true") {
    fresh.versioning = kVersioningEnabled;
    fresh.object_lock = LockEnabledDocument();
  }
  RETURN_IF_ERROR(AuthorizeBucketSettings(call, fresh));
  fresh.created_unix_ms = NowUnixMs();
  fresh.from_minio = call.arguments.Has(param::kFromMinio);
  const bool forks =
      call.arguments.Has(param::kForkSource) || call.arguments.Has(param::kForkSnapshot);
  bool is_new = forks;  // a fork's creation can be repeated
  ASSIGN_OR_RETURN(const Bucket bucket, forks ? CreateRequestedFork(call, fresh)
                                              : call.buckets.FindOrCreate(fresh, &is_new));
  if (!IsCallersBucket(call, bucket) && OwnerOf(bucket) != account) {
    return MakeError(kBucketAlreadyExists, "the bucket exists and belongs to another account");
  }
  if (call.dialect->refuses_existing_bucket && !is_new) {
    return MakeError(kBucketAlreadyOwned, "you own a bucket with this name already");
  }
  if (!fresh.ownership.empty() && bucket.ownership != fresh.ownership) {
    return MakeError(kBucketAlreadyOwned, "the bucket exists with another ownership setting");
  }
  if ((!ignored && (bucket.public_read != fresh.public_read || bucket.acl != fresh.acl)) ||
      (!fresh.tagging.empty() && bucket.tagging != fresh.tagging)) {
    return MakeError(kBucketAlreadyOwned, "the bucket exists with another ACL or other tags");
  }
  if (!fresh.object_lock.empty() && bucket.object_lock.empty()) {
    return MakeError(kBucketAlreadyOwned, "the bucket exists without object lock");
  }
  call.response.AddHeader("Location", absl::StrCat("/", fresh.name));
  return call.response.Send(200);
}

absl::Status DeleteBucket(Call& call) {
  if (call.arguments.Text(param::kForceDelete) == "true" && call.bucket.through == nullptr) {
    RETURN_IF_ERROR(Purge(call));
  }
  RETURN_IF_ERROR(call.bucket.through == nullptr ? call.buckets.Delete(call.name.bucket)
                                                 : DeleteView(call));
  return call.response.Send(204);
}

absl::Status HeadBucket(Call& call) {
  RETURN_IF_ERROR(CheckNotDenied(call, "s3:HeadBucket", {call.bucket, ""}));
  call.response.AddHeader("x-amz-bucket-region", call.options.region);
  call.response.AddHeader("Content-Type", "application/xml");
  if (const std::optional<Fork> fork = ForkOf(call.bucket).value_or(std::nullopt))
    call.response.AddHeader(param::kForkSource.name, fork->of.bucket);
  if (const View* const view = call.bucket.through.get(); view != nullptr) {
    call.response.AddHeader(kViewOfHeader, call.bucket.name);
    if (view->of.snapshot.empty()) {
      call.response.AddHeader(kViewTimeHeader, absl::StrCat(view->of.at_unix_ms));
    } else {
      call.response.AddHeader(kViewSnapshotHeader, view->of.snapshot);
    }
  }
  return call.response.Send(200);
}

absl::Status GetBucketLocation(Call& call) {
  pugi::xml_document document;
  AddRoot(document, "LocationConstraint")
      .text()
      .set(call.options.region == "us-east-1" ? "" : call.options.region.c_str());
  return SendXml(call, ToText(document));
}

absl::Status GetBucketSetting(Call& call) {
  const setting::Row& row = setting::RowOf(call.subresource);
  const std::string& text = call.bucket.*row.text();
  return text.empty() ? MakeError(row.missing, "the bucket has no such configuration")
                      : SendXml(call, text);
}

absl::Status PutBucketSetting(Call& call) {
  const setting::Row& row = setting::RowOf(call.subresource);
  ASSIGN_OR_RETURN(const std::string text, ReadXmlText(call, row.root));
  RETURN_IF_ERROR(call.buckets.TryChange(call.name.bucket, [&](Bucket& bucket) {
    RETURN_IF_ERROR(CheckEdited(call, bucket));
    bucket.*row.text() = text;
    return row.Check(bucket);
  }));
  return call.response.Send(200);
}

absl::Status DeleteBucketSetting(Call& call) {
  RETURN_IF_ERROR(StoreSetting(call, setting::RowOf(call.subresource).text(), ""));
  return call.response.Send(call.subresource == "website" ? call.dialect->website_deletion_status
                                                          : 204);
}

absl::Status DeleteBucketCors(Call& call) {
  RETURN_IF_ERROR(CheckNotDenied(call, "s3:DeleteBucketCors", {call.bucket, ""}));
  return DeleteBucketSetting(call);
}

absl::Status GetBucketLifecycle(Call& call) {
  if (!call.bucket.lifecycle.empty()) AddTransitionMinimum(call, call.bucket.transition_minimum);
  return GetBucketSetting(call);
}

absl::Status PutBucketLifecycle(Call& call) {
  ASSIGN_OR_RETURN(const auto document, ReadXml(call, "LifecycleConfiguration"));
  const pugi::xml_node root = document.document_element();
  const absl::Status valid = CheckLifecycle(root, call.bucket.lifecycle);
  RETURN_IF_ERROR(root.child("Rule") ? valid : WithCause(valid, "no rule"));
  AddTransitionMinimum(call, call.arguments.Text(param::kTransitionMinimum));
  return StoreLifecycle(call, ToText(document), 200);
}

absl::Status DeleteBucketLifecycle(Call& call) { return StoreLifecycle(call, "", 204); }

// The operations that configure versioning and object lock.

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
  AddBucketId(call);
  return SendXml(call, SimpleDocument("VersioningConfiguration", "Status", bucket.versioning));
}

absl::Status PutBucketVersioning(Call& call) {
  ASSIGN_OR_RETURN(const auto document, ReadXml(call, "VersioningConfiguration"));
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
  ASSIGN_OR_RETURN(const std::string text, ReadXmlText(call, "ObjectLockConfiguration"));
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
  ASSIGN_OR_RETURN(const auto document, ReadXml(call, "Retention"));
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
  return SendXml(call, SimpleDocument("LegalHold", "Status", LegalHoldText(lock.legal_hold())));
}

absl::Status PutObjectLegalHold(Call& call) {
  ASSIGN_OR_RETURN(const auto document, ReadXml(call, "LegalHold"));
  RETURN_IF_ERROR(CheckChildren(document.document_element(), {"Status"}));
  const std::string status = TextOf(document.document_element(), "Status");
  if (status != "ON" && status != "OFF")
    return MakeError(kMalformedXml, "Status must be ON or OFF");
  v1::ObjectLock lock;
  lock.set_legal_hold(status == "ON" ? v1::LEGAL_HOLD_ON : v1::LEGAL_HOLD_OFF);
  return StoreLock(call, lock);
}

}  // namespace ballast::s3
