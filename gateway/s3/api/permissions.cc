// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/permissions.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "gateway/s3/api/object_writes.h"
#include "gateway/s3/api/request_context.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/stored_access.h"

namespace ballast::s3 {
namespace {

// Checksums, the ETag and the sizes of parts take the rest of what an object can hold.
constexpr size_t kMetadataWithAclBytesMax = kUserMetadataBytesMax - KiB(2);

const iam::BucketAccess& SettingsOf(const Bucket& bucket) {
  static const auto* const kNoBucket = new iam::BucketAccess();
  return bucket.access != nullptr ? *bucket.access : *kNoBucket;
}

absl::string_view RequestedKey(const Call& call) {
  return call.file != nullptr ? call.arguments.Text(param::kFormKey) : call.name.key;
}

iam::AccessRequest Question(const Call& call, const iam::Action& action,
                            const ObjectTarget& target) {
  iam::AccessRequest request{call.principal, action, SettingsOf(target.bucket), target.bucket.name,
                             target.key};
  if (!iam::InvolvesPolicy(call.principal, request.access)) return request;
  request.context = ContextOf(call);
  request.continues_upload =
      call.subresource == param::kUploadId.name && action.name == "s3:PutObject";
  if (target.lock != nullptr) AddLockKeys(*target.lock, call.begun_unix_ms, request.context);
  if (target.version_id.has_value())
    request.context["s3:versionid"] = {VersionIdText(*target.version_id)};
  return request;
}

absl::Status Check(const Call& call, const iam::Action& action, const ObjectTarget& target,
                   const Tags& new_tags = {}) {
  iam::AccessRequest request = Question(call, action, target);
  AddRequestTags(new_tags, request.context);
  iam::ObjectAccess object;
  if (target.object != nullptr && iam::DependsOnObject(call.principal, action, request.access)) {
    object = AccessOf(request.access, *target.object);
    request.object = &object;
  }
  return DenialOf(call.principal, iam::Evaluate(std::move(request)));
}

// For an error about an object on which the action has not been checked. Only those who may list a key
// learn that it is missing.
absl::Status CheckMayLearn(const Call& call, const iam::Action& action, const ObjectTarget& target,
                           bool missing) {
  const iam::Decision decision = iam::Evaluate(Question(call, action, target));
  if (decision.forbidden() || (decision.allowed && !missing))
    return DenialOf(call.principal, decision);
  iam::AccessRequest list = Question(call, *iam::FindAction("s3:ListBucket"), target);
  list.context["s3:prefix"] = {std::string(target.key)};
  return DenialOf(call.principal, iam::Evaluate(std::move(list)));
}

// For the ACL or the tags of a new object.
absl::Status CheckSetting(const Call& call, absl::string_view action, absl::string_view owner) {
  iam::AccessRequest request =
      Question(call, *iam::FindAction(action), {call.bucket, RequestedKey(call)});
  iam::ObjectAccess object;
  object.owner = std::string(owner);
  request.object = &object;
  request.creates_object = true;
  return DenialOf(call.principal, iam::Evaluate(std::move(request)));
}

// Such a copy updates the object's entries, so defaults must replace them explicitly.
bool CopiesOntoItself(const Call& call) {
  std::optional<uint64_t> version_id;
  const auto source = ParseCopySource(call.arguments.Text(param::kCopySource), &version_id);
  return source.ok() && source->bucket == call.name.bucket && source->key == call.name.key;
}

absl::Status AddRequestedAcl(Call& call, const RequestedAcl& acl, client::MetadataPairs& metadata) {
  // Not the cached bucket: another endpoint may just have made it public.
  ASSIGN_OR_RETURN(const Bucket current, call.buckets.FindCurrent(call.name.bucket));
  const iam::BucketAccess& bucket = *current.access;
  const bool full_control =
      acl.canned == "bucket-owner-full-control" ||
      (acl.entries.size() == 1 && acl.entries[0].grant == iam::DefaultGrants(bucket.owner)[0]);
  if (bucket.ownership == iam::Ownership::kBucketOwnerEnforced && !full_control)
    return AclsDisabled();
  const absl::string_view owner = iam::OwnerOfNewObject(call.principal, bucket, full_control);
  ASSIGN_OR_RETURN(const iam::Grants grants, call.rights.Resolve(acl, owner, bucket.owner));
  RETURN_IF_ERROR(CheckPublicGrants(bucket, grants));
  if (iam::GrantsToOthers(grants, owner, bucket.owner))
    RETURN_IF_ERROR(CheckSetting(call, "s3:PutObjectAcl", owner));
  client::MetadataPairs entries = GrantEntries(bucket, owner, grants);
  const bool has_grants = entries.front().second != kDefaultAccess;
  entries.emplace_back(kObjectOwnerName, owner == bucket.owner ? kDefaultAccess : owner);
  const bool replaces = CopiesOntoItself(call);
  for (const auto& [name, value] : entries) {
    if (replaces || value != kDefaultAccess) SetEntry(metadata, name, value);
  }
  size_t bytes = 0;
  for (const auto& [name, value] : metadata) bytes += name.size() + value.size();
  return has_grants && bytes > kMetadataWithAclBytesMax
             ? MakeError(kMetadataTooLarge,
                         absl::StrCat("metadata, tags and grants may have at most ",
                                      kMetadataWithAclBytesMax, " bytes in all"))
             : absl::OkStatus();
}

}  // namespace

absl::Status DenialOf(const iam::Principal& principal, const iam::Decision& decision) {
  if (decision.allowed) return absl::OkStatus();
  const bool unsigned_request = principal.anonymous() && !decision.forbidden();
  return MakeError(kAccessDenied, absl::StrCat("access denied: ",
                                               unsigned_request ? "the request is not signed"
                                                                : iam::Describe(decision, false)));
}

absl::Status Authorize(Call& call, absl::string_view name, const ObjectTarget& target) {
  const iam::Action* const action = iam::FindAction(name, target.version_id.has_value());
  if (action == nullptr) return absl::InternalError(absl::StrCat("unknown action ", name));
  if (target.object != nullptr ||
      !iam::DependsOnObject(call.principal, *action, SettingsOf(target.bucket))) {
    return Check(call, *action, target);
  }
  const auto object =
      client::Versions(call.client)
          .Stat(absl::StrCat(target.bucket.name, "/", target.key), target.version_id);
  if (ReasonOf(object.status()) == v1::REASON_OBJECT_NOT_FOUND)
    return CheckMayLearn(call, *action, target, /*missing=*/true);
  RETURN_IF_ERROR(object.status());
  return Check(call, *action,
               {target.bucket, target.key, target.version_id, &*object, target.lock});
}

absl::Status AuthorizeRead(Call& call, const v1::ObjectInfo& object) {
  return AuthorizeChange(call, object);
}

absl::Status AuthorizeChange(Call& call, const v1::ObjectInfo& object, const Tags& new_tags) {
  if (!call.checks_object) return absl::OkStatus();
  call.object_checked = true;
  return Check(call, call.action, {call.bucket, call.name.key, call.version_id(), &object},
               new_tags);
}

absl::Status AuthorizeOperation(Call& call, bool per_entry) {
  const iam::BucketAccess& access = SettingsOf(call.bucket);
  call.checks_object = iam::DependsOnObject(call.principal, call.action, access);
  if (call.checks_object || (per_entry && iam::InvolvesPolicy(call.principal, access)))
    return absl::OkStatus();
  return Check(call, call.action, {call.bucket, RequestedKey(call), call.version_id()});
}

absl::Status ConcealFailure(Call& call, absl::Status status) {
  if (status.ok() || !call.checks_object || call.object_checked) return status;
  const int code = ErrorOf(ToS3(status)).http_status;
  if (code >= 500) return status;
  // 405 is the response to the id of a delete marker.
  const absl::Status allowed =
      CheckMayLearn(call, call.action, {call.bucket, call.name.key, call.version_id()},
                    code == 404 || code == 405);
  if (allowed.ok()) return status;
  for (const absl::string_view name : {"x-amz-delete-marker", "x-amz-version-id", "Allow"})
    call.response.RemoveHeader(name);
  return allowed;
}

absl::Status AddObjectAccess(Call& call, client::MetadataPairs& metadata) {
  const iam::BucketAccess& bucket = *call.bucket.access;
  const absl::string_view owner = iam::OwnerOfNewObject(call.principal, bucket, false);
  if ((call.arguments.Has(param::kTagging) || call.arguments.Has(param::kFormTagging)) &&
      !RequestedTags(call).empty()) {
    RETURN_IF_ERROR(CheckSetting(call, "s3:PutObjectTagging", owner));
  }
  ASSIGN_OR_RETURN(const std::optional<RequestedAcl> acl, ParseAclHeaders(call.request));
  if (acl.has_value()) return AddRequestedAcl(call, *acl, metadata);
  if (owner != bucket.owner) SetEntry(metadata, kObjectOwnerName, owner);
  return absl::OkStatus();
}

absl::Status CheckPublicGrants(const iam::BucketAccess& bucket, const iam::Grants& grants) {
  return bucket.block.block_acls && iam::HasPublicGrant(grants)
             ? MakeError(kAccessDenied, "access denied: BlockPublicAcls forbids a public ACL")
             : absl::OkStatus();
}

absl::Status AclsDisabled() {
  return MakeError(kAclsNotSupported, "the bucket's ownership setting disables ACLs");
}

bool IsCallersBucket(const Call& call, const Bucket& bucket) {
  const iam::Principal& principal = call.principal;
  if (iam::CheckKeyLimits(principal, *iam::FindAction("s3:ListBucket"), bucket.name)) return false;
  if (principal.is_store() || principal.account == bucket.owner) return true;
  for (const absl::string_view action : {"s3:ListBucket", "s3:GetBucketLocation"}) {
    const iam::Decision decision =
        iam::Evaluate(Question(call, *iam::FindAction(action), {bucket, ""}));
    const bool is_public =
        (decision.grant != nullptr && decision.grant->is_public()) ||
        (decision.basis == iam::Decision::Basis::kBucketPolicy && decision.statement->IsPublic());
    if (decision.allowed && !is_public) return true;
  }
  return false;
}

}  // namespace ballast::s3
