// SPDX-License-Identifier: Apache-2.0
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "catalog/buckets/stored_access.h"
#include "catalog/documents/acl.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "s3/api/access/permissions.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/put.h"
#include "s3/api/objects/versions.h"

namespace ballast::s3 {
namespace {

// From the headers, the body, or both.
absl::StatusOr<std::vector<RequestedAcl>> ReadAcls(Call& call) {
  std::vector<RequestedAcl> acls;
  ASSIGN_OR_RETURN(const std::optional<RequestedAcl> by_headers, ParseAclHeaders(call.request));
  ASSIGN_OR_RETURN(const auto document,
                   ReadXml(call, "AccessControlPolicy", by_headers.has_value()));
  if (document.document_element()) {
    ASSIGN_OR_RETURN(acls.emplace_back(), ParseAclDocument(document.document_element()));
  }
  if (by_headers.has_value()) acls.push_back(*by_headers);
  return acls;
}

absl::StatusOr<iam::Grants> AcceptAcls(Call& call, const std::vector<RequestedAcl>& acls,
                                       const iam::BucketAccess& bucket, absl::string_view owner) {
  if (bucket.ownership == iam::Ownership::kBucketOwnerEnforced) return AclsDisabled();
  ASSIGN_OR_RETURN(iam::Grants grants, call.rights.Resolve(acls.front(), owner, bucket.owner));
  if (acls.size() > 1) {
    ASSIGN_OR_RETURN(iam::Grants other, call.rights.Resolve(acls.back(), owner, bucket.owner));
    // The owner has full control with or without a grant.
    iam::Grants first = grants;
    for (iam::Grants* some : {&first, &other})
      std::erase_if(*some, [&](const iam::Grant& grant) { return grant.grantee == owner; });
    if (!iam::SameGrants(first, other))
      return MakeError(kInvalidRequest, "the headers and the body give different ACLs");
  }
  RETURN_IF_ERROR(CheckPublicGrants(bucket, grants));
  return grants;
}

absl::Status SendAcl(Call& call, absl::string_view owner, iam::Grants grants) {
  for (iam::Grant& grant : grants) grant.grantee = call.rights.ShownAccount(grant.grantee);
  return SendXml(call,
                 AclDocument(
                     call.rights.ShownAccount(owner), grants,
                     [&](absl::string_view account) { return call.rights.DisplayName(account); },
                     call.dialect->has_redundant_elements));
}

// `change` checks the record that it changes, so concurrent settings cannot contradict each other.
absl::Status ChangeAccess(Call& call, int status,
                          const std::function<absl::Status(Bucket&)>& change) {
  RETURN_IF_ERROR(call.buckets.TryChange(call.name.bucket, [&](Bucket& bucket) {
    RETURN_IF_ERROR(CheckEdited(call, bucket));
    if (bucket.created_unix_ms != call.bucket.created_unix_ms || bucket.owner != call.bucket.owner)
      return MakeError(kOperationAborted, "the bucket was replaced or reassigned; try again");
    return change(bucket);
  }));
  return call.response.Send(status);
}

absl::Status SetAccess(Call& call, int status, BucketSetting setting, const std::string& text) {
  return ChangeAccess(call, status, [&](Bucket& bucket) {
    bucket.*setting = text;
    return absl::OkStatus();
  });
}

}  // namespace

absl::Status GetObjectAcl(Call& call) {
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.FindCurrent(call.bucket.name));
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatTarget(call));
  RETURN_IF_ERROR(AuthorizeRead(call, object));
  AddVersionId(call, object.version_id());
  const iam::ObjectAccess access = AccessOf(*bucket.access, object);
  return SendAcl(call, access.owner, access.grants);
}

absl::Status PutObjectAcl(Call& call) {
  ASSIGN_OR_RETURN(const std::vector<RequestedAcl> acls, ReadAcls(call));
  // Not the cached bucket: another endpoint may just have made it public.
  ASSIGN_OR_RETURN(const Bucket current, call.buckets.FindCurrent(call.name.bucket));
  const iam::BucketAccess& bucket = *current.access;
  RETURN_IF_ERROR(AgainIfReplaced(call, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatTarget(call));
    RETURN_IF_ERROR(AuthorizeChange(call, object));
    const absl::string_view owner = OwnerOf(bucket, object);
    ASSIGN_OR_RETURN(const iam::Grants grants, AcceptAcls(call, acls, bucket, owner));
    if (iam::GrantsToOthers(grants, owner, bucket.owner))
      RETURN_IF_ERROR(AuthorizeSharing(call, object));
    iam::Grants present = AccessOf(bucket, object).grants;
    for (const iam::Grant& grant : iam::DefaultGrants(bucket.owner, bucket.publishes_objects))
      present.push_back(grant);
    RETURN_IF_ERROR(CheckAclChange(call, owner, present, grants));
    client::MetadataUpdate update;
    update.metadata = GrantEntries(bucket, owner, grants);
    std::erase_if(update.metadata,
                  [](const auto& entry) { return entry.second == kDefaultAccess; });
    if (HasUnknownAccess(object)) update.metadata.emplace_back(kSentOwnerName, kDefaultAccess);
    update.remove_prefixes = {kObjectGrantsName};
    update.version_id = call.version_id();
    update.if_generation_match = object.generation();
    RETURN_IF_ERROR(ExplainMissing(call, call.client.UpdateMetadata(call.key(), update)));
    AddVersionId(call, object.version_id());
    return absl::OkStatus();
  }));
  return call.response.Send(200);
}

absl::Status GetBucketAcl(Call& call) {
  // For imports: the document does not say this.
  call.response.AddHeader("x-amz-ballast-publishes-objects",
                          call.bucket.public_read ? "true" : "false");
  return SendAcl(call, call.bucket.access->owner, call.bucket.access->grants);
}

absl::Status PutBucketAcl(Call& call) {
  ASSIGN_OR_RETURN(const std::vector<RequestedAcl> acls, ReadAcls(call));
  return ChangeAccess(call, 200, [&](Bucket& bucket) -> absl::Status {
    ASSIGN_OR_RETURN(const iam::Grants grants,
                     AcceptAcls(call, acls, *bucket.access, OwnerOf(bucket)));
    RETURN_IF_ERROR(CheckAclChange(call, OwnerOf(bucket), bucket.access->grants, grants));
    SetGrants(bucket, grants);
    return absl::OkStatus();
  });
}

absl::Status GetBucketPolicy(Call& call) {
  if (call.bucket.policy.empty()) return MakeError(kNoSuchPolicy, "the bucket has no policy");
  call.response.AddHeader("Content-Type", "application/json");
  if (call.bucket.policy_for_anonymous)
    call.response.AddHeader(param::kPolicyScope.name, "anonymous");
  // For imports: the document does not say this.
  if (!call.bucket.policy_for_anonymous && !call.bucket.policy_strangers.empty())
    call.response.AddHeader("x-amz-ballast-policy-strangers", call.bucket.policy_strangers);
  return call.response.Send(200, call.bucket.policy);
}

absl::Status PutBucketPolicy(Call& call) {
  ASSIGN_OR_RETURN(const std::string text, ReadDocument(call, kXmlBytesMax));
  if (text.empty()) return WithCause(MakeError(kMalformedPolicy, "the policy is empty"), "no body");
  const absl::string_view scope = call.arguments.Text(param::kPolicyScope);
  // It outlasts this policy, and so could weaken one that somebody else sets later.
  if (scope == "anonymous" && (!call.principal.is_store() || call.principal.narrowed())) {
    return MakeError(kAccessDenied,
                     "access denied: only an unrestricted key of the store limits a policy to "
                     "anonymous requests");
  }
  return ChangeAccess(call, 204, [&](Bucket& bucket) {
    RETURN_IF_ERROR(SetPolicy(bucket, text));
    if (!scope.empty()) bucket.policy_for_anonymous = scope == "anonymous";
    return absl::OkStatus();
  });
}

absl::Status DeleteBucketPolicy(Call& call) {
  return ChangeAccess(call, 204, [](Bucket& bucket) { return SetPolicy(bucket, ""); });
}

absl::Status GetBucketPolicyStatus(Call& call) {
  const iam::BucketAccess& access = *call.bucket.access;
  const bool is_public = (access.policy != nullptr && access.policy->is_public) ||
                         (iam::HasPublicGrant(access.grants) && !access.block.ignore_acls);
  return SendXml(call, SimpleDocument("PolicyStatus", "IsPublic", is_public ? "true" : "false"));
}

absl::Status GetOwnershipControls(Call& call) {
  return call.bucket.ownership.empty()
             ? MakeError(kNoSuchOwnership, "the bucket has no such configuration")
             : SendXml(call, OwnershipDocument(call.bucket.ownership));
}

absl::Status PutOwnershipControls(Call& call) {
  ASSIGN_OR_RETURN(const auto document, ReadXml(call, "OwnershipControls"));
  ASSIGN_OR_RETURN(const std::string name, ParseOwnershipControls(document.document_element()));
  return ChangeAccess(call, 200, [&](Bucket& bucket) { return SetOwnership(bucket, name); });
}

absl::Status DeleteOwnershipControls(Call& call) {
  return SetAccess(call, 204, &Bucket::ownership, "");
}

absl::Status PutPublicAccessBlock(Call& call) {
  ASSIGN_OR_RETURN(const auto document, ReadXml(call, "PublicAccessBlockConfiguration"));
  ASSIGN_OR_RETURN(const auto block, ParsePublicAccessBlock(document.document_element()));
  return SetAccess(call, 200, &Bucket::public_access_block, PublicAccessBlockDocument(block));
}

absl::Status DeletePublicAccessBlock(Call& call) {
  return SetAccess(call, 204, &Bucket::public_access_block, "");
}

}  // namespace ballast::s3
