// SPDX-License-Identifier: Apache-2.0
#include "s3/api/access/permissions.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/buckets/views.h"
#include "catalog/documents/cors.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/documents/object_lock.h"
#include "catalog/identity/users.h"
#include "catalog/objects/object_facts.h"
#include "catalog/policy/clients.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "client/object/versions.h"
#include "common/base/ip_network.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "s3/admission/rate_limiter.h"
#include "s3/api/dialect.h"
#include "s3/api/objects/put.h"
#include "s3/api/objects/replicas.h"
#include "s3/api/objects/versions.h"
#include "s3/http/forwarded.h"

namespace ballast::s3 {
namespace {

constexpr char kAllowOriginHeader[] = "Access-Control-Allow-Origin";

bool IsFromUnnamedOrigin(const Call& call) {
  if (call.response.FindHeader(kAllowOriginHeader).empty() || !call.bucket.cors.empty())
    return false;
  const absl::string_view origin = call.received.Get("origin");
  if (absl::EndsWithIgnoreCase(origin, absl::StrCat("://", call.received.Get("host"))))
    return false;
  std::vector<std::string> named = call.options.cors_origins;
  std::erase_if(named, [](const std::string& pattern) {
    return pattern == "*" || absl::EndsWith(pattern, "://*");
  });
  return DefaultCorsHeaders(named, origin, "", /*preflight=*/false).empty();
}

// As iam::Evaluate. A browser acts for the page that it shows, so a page that only the default of every origin
// admits gets nothing that is allowed because of the browser's address: a read loses its CORS headers,
// and a change is denied.
iam::Decision EvaluateFor(const Call& call, iam::AccessRequest request) {
  if (!iam::NeedsContext(request.principal, request.access) || !IsFromUnnamedOrigin(call))
    return iam::Evaluate(std::move(request));
  const iam::Decision of_browser = iam::Evaluate(request);
  if (!of_browser.allowed) return of_browser;
  iam::AddUnknownClient(request.context);
  const iam::Decision of_page = iam::Evaluate(std::move(request));
  const bool reads = call.received.method == "GET" || call.received.method == "HEAD";
  // A stream has sent its headers already.
  if (of_page.allowed || !reads || call.response.begun()) return of_page;
  for (const char* name :
       {kAllowOriginHeader, "Access-Control-Allow-Credentials", "Access-Control-Expose-Headers"}) {
    call.response.RemoveHeader(name);
  }
  return of_browser;
}

// This shows what the caller means, and gives no right: whoever may set an ACL may set a policy.
absl::StatusOr<bool> ExpectsMinio(const Call& call) {
  if (!call.of_application || !(call.principal.is_store() || call.principal.minio_rules))
    return false;
  // Not the router's cached answer: another machine may have been given MinIO's root key since.
  return call.buckets.ReplacesMinio();
}

// Checksums, the ETag and the sizes of parts take the rest of what an object can hold.
constexpr size_t kMetadataWithAclBytesMax = kUserMetadataBytesMax - KiB(2);

const iam::BucketAccess& SettingsOf(const Bucket& bucket) {
  static const auto* const kNoBucket = new iam::BucketAccess();
  return bucket.access != nullptr ? *bucket.access : *kNoBucket;
}

bool ListsAsMinio(const iam::Principal& principal) {
  return principal.minio_rules || principal.key_policy != nullptr;
}

absl::string_view RequestedKey(const Call& call) {
  return call.file != nullptr ? call.arguments.Text(param::kFormKey) : call.name.key;
}

// A request to a view counts as one to its source that names the version which the view shows.
iam::AccessRequest Question(const Call& call, const iam::Action& action,
                            const ObjectTarget& target) {
  const bool in_view = target.bucket.through != nullptr;
  iam::AccessRequest request{
      call.principal, in_view ? *iam::FindAction(action.name, /*names_version=*/true) : action,
      SettingsOf(target.bucket), target.bucket.name, target.key};
  request.in_view = in_view;
  // A kept id is as hard to guess as it was in MinIO.
  if (!IsKeptVersionId(target.version_id.value_or(0))) request.version_id = target.version_id;
  if (!iam::NeedsContext(call.principal, request.access)) return request;
  request.context = ContextOf(call);
  // The parameters of a listing satisfy no condition for reading the listed objects.
  if (action.scope == iam::Action::Scope::kObject) {
    for (const char* key : {"s3:prefix", "s3:delimiter", "s3:max-keys"}) request.context.erase(key);
  }
  request.continues_upload =
      call.subresource == param::kUploadId.name && action.name == "s3:PutObject";
  if (target.lock != nullptr) AddLockKeys(*target.lock, call.begun_unix_ms, request.context);
  if (target.object != nullptr && (in_view || target.version_id == target.object->version_id())) {
    request.context["s3:versionid"] = {VersionIdOf(*target.object)};
  } else if (target.version_id.has_value()) {
    request.context["s3:versionid"] = {KnownVersionId(call, *target.version_id)};
  }
  return request;
}

iam::Decision Decide(const Call& call, const iam::Action& action, const ObjectTarget& target,
                     const Tags& new_tags = {}, bool as_writer = false) {
  iam::AccessRequest request = Question(call, action, target);
  AddRequestTags(new_tags, request.context);
  request.creates_object = as_writer;
  iam::ObjectAccess object;
  if (target.object != nullptr && iam::DependsOnObject(call.principal, action, request.access)) {
    object = AccessOf(request.access, *target.object);
    object.noncurrent |= target.bucket.through != nullptr;  // no public ACL opens a view
    request.object = &object;
  }
  return EvaluateFor(call, std::move(request));
}

bool IsDenied(const iam::Decision& decision) {
  return decision.statement != nullptr && !decision.statement->allows;
}

// Only after an action is allowed, so that a caller without rights cannot use up the allowance.
absl::Status ThrottleBucket(const Call& call, const Bucket& bucket) {
  if (call.throttle == nullptr) return absl::OkStatus();
  return call.throttle->Admit(LimitScope::kBucket, bucket.name, bucket.limits());
}

iam::Decision DecideListing(const Call& call, const ObjectTarget& target) {
  iam::AccessRequest list = Question(call, *iam::FindAction("s3:ListBucket"), target);
  list.context["s3:prefix"] = {std::string(target.key)};
  return EvaluateFor(call, std::move(list));
}

// For an error about an object on which the action has not been checked. Only those who may list a key
// learn that it is missing, or under MinIO's rules those who may read it.
absl::Status CheckMayLearn(const Call& call, const iam::Action& action, const ObjectTarget& target,
                           bool missing) {
  const iam::Decision decision = EvaluateFor(call, Question(call, action, target));
  if (decision.forbidden() || call.principal.acts_as_in_minio() ||
      (decision.allowed && (!missing || call.dialect->readers_see_missing_keys)))
    return DenialOf(call.principal, decision);
  const iam::Decision listing = DecideListing(call, target);
  if (listing.allowed || call.principal.anonymous()) return DenialOf(call.principal, listing);
  if (!decision.allowed) return DenialOf(call.principal, decision);
  return MakeError(kAccessDenied,
                   absl::StrCat("access denied: the object is missing, or ", decision.action,
                                " is not allowed on it; telling which needs s3:ListBucket, but ",
                                iam::DescribeDenial(listing)));
}

absl::Status Check(const Call& call, const iam::Action& action, const ObjectTarget& target,
                   const Tags& new_tags = {}) {
  const iam::Decision decision = Decide(call, action, target, new_tags);
  if (decision.allowed) return ThrottleBucket(call, target.bucket);
  // A reason that follows from the object's tags or ACL would reveal that it exists.
  if (target.object != nullptr && !DecideListing(call, target).allowed) {
    RETURN_IF_ERROR(CheckMayLearn(
        call, action, {target.bucket, target.key, target.version_id, nullptr, target.lock},
        /*missing=*/true));
  }
  return DenialOf(call.principal, decision);
}

// For the ACL or the tags of a new object. `inherited` are tags that the request does not name.
absl::Status CheckSetting(const Call& call, absl::string_view action, const Tags& inherited = {}) {
  const iam::Decision decision =
      Decide(call, *iam::FindAction(action), {call.bucket, RequestedKey(call)}, inherited, true);
  // In MinIO, the right to write an object includes its first tags.
  const bool implied =
      call.principal.acts_as_in_minio() && action == "s3:PutObjectTagging" && !IsDenied(decision);
  return implied ? absl::OkStatus() : DenialOf(call.principal, decision);
}

absl::StatusOr<std::string> ImportedOwner(Call& call, const std::string& writer) {
  absl::string_view name = call.arguments.Text(param::kImportedOwner);
  RequestedAcl named;
  named.entries.push_back({iam::DefaultGrants(name)[0]});
  if (absl::ConsumePrefix(&name, iam::kRemovedUserPrefix) && client::CanBeUser(name))
    return iam::NobodysId(name);
  ASSIGN_OR_RETURN(const iam::Grants found,
                   call.rights.Resolve(named, writer, call.bucket.access->owner));
  if (found.empty() || found[0].is_group())
    return MakeError(kInvalidArgument, "the owner must be a user");
  return found[0].grantee;
}

absl::Status AddRequestedAcl(Call& call, const RequestedAcl& acl, client::MetadataPairs& metadata) {
  // Not the cached bucket: another endpoint may just have made it public.
  ASSIGN_OR_RETURN(const Bucket current, call.buckets.FindCurrent(call.name.bucket));
  const iam::BucketAccess& bucket = *current.access;
  const bool full_control =
      acl.canned == "bucket-owner-full-control" ||
      (acl.entries.size() == 1 &&
       acl.entries[0].grant == iam::DefaultGrants(iam::NameOfAccount(bucket.owner))[0]);
  // A replica may have become private before its source's bucket disabled ACLs.
  const bool private_replica = acl.canned == kPrivate && call.arguments.Has(param::kReplica);
  if (bucket.ownership == iam::Ownership::kBucketOwnerEnforced && !private_replica)
    return full_control ? absl::OkStatus() : AclsDisabled();
  std::string owner(iam::OwnerOfNewObject(call.principal, bucket, full_control));
  if (call.arguments.Has(param::kImportedOwner)) {
    RETURN_IF_ERROR(AuthorizePeer(call, kOwnerHeader));
    ASSIGN_OR_RETURN(owner, ImportedOwner(call, owner));
  }
  ASSIGN_OR_RETURN(const iam::Grants grants, call.rights.Resolve(acl, owner, bucket.owner));
  RETURN_IF_ERROR(CheckPublicGrants(bucket, grants));
  if (iam::GrantsToOthers(grants, owner, bucket.owner))
    RETURN_IF_ERROR(CheckSetting(call, "s3:PutObjectAcl"));
  client::MetadataPairs entries = GrantEntries(bucket, owner, grants);
  const bool has_grants = entries.front().second != kDefaultAccess;
  entries.emplace_back(kObjectOwnerName, owner == bucket.owner ? kDefaultAccess : owner);
  for (const auto& [name, value] : entries) {
    if (value != kDefaultAccess) SetEntry(metadata, name, value);
  }
  size_t bytes = 0;
  for (const auto& [name, value] : metadata) bytes += name.size() + value.size();
  return has_grants && bytes > kMetadataWithAclBytesMax
             ? MakeError(kMetadataTooLarge,
                         absl::StrCat("metadata, tags and grants may have at most ",
                                      kMetadataWithAclBytesMax, " bytes in all"))
             : absl::OkStatus();
}

// Applications send ACLs that MinIO ignores, so these must neither grant anything nor fail. They only
// decide whether a public bucket publishes the object.
void AddAclWithoutGrants(const Call& call, const RequestedAcl& acl,
                         client::MetadataPairs& metadata) {
  const iam::BucketAccess& bucket = *call.bucket.access;
  if (!RequestsPublicRead(acl)) {
    SetEntry(metadata, kAclName, kPrivate);
  } else if (bucket.publishes_objects && !bucket.block.block_acls &&
             CheckNotDenied(call, "s3:PutObjectAcl", {call.bucket, RequestedKey(call)}).ok()) {
    SetEntry(metadata, kAclName, kPublicRead);  // replaces what a copy inherits
  }
}

void AddSignatureKeys(const Call& call, iam::Context& context) {
  if (call.caller.anonymous()) return;
  const bool in_header = !call.received.Get("authorization").empty();
  context["s3:authtype"] = {call.file != nullptr ? "POST"
                            : in_header          ? "REST-HEADER"
                                                 : "REST-QUERY-STRING"};
  context["s3:signatureversion"] = {call.caller.signature_v2 ? "AWS" : "AWS4-HMAC-SHA256"};
  const int64_t age_ms =
      static_cast<int64_t>(call.begun_unix_ms) - absl::ToUnixMillis(call.caller.signed_at);
  context["s3:signatureage"] = {absl::StrCat(std::max<int64_t>(age_ms, 0))};
  const absl::string_view hash = call.received.Get(param::kContentSha256.name);
  context["s3:x-amz-content-sha256"] = {
      call.caller.chunks.has_value() && !hash.empty() ? std::string(hash) : "UNSIGNED-PAYLOAD"};
}

void AddClientKeys(const Request& request, iam::Context& context) {
  ClaimedClients clients = ClaimedClientsOf(request, iam::kClientAddressesMax + 1);
  if (clients.addresses.empty()) {
    if (!clients.plain || !request.over_tls) return;
    clients.addresses.emplace_back(SourceAddressOf(request));
  }
  context[iam::kClientAddressesKey] = std::move(clients.addresses);
  context[iam::kClientsSecureKey] = {request.over_tls && !clients.plain ? "true" : "false"};
}

}  // namespace

absl::Status DenialOf(const iam::Principal& principal, const iam::Decision& decision) {
  if (decision.allowed) return absl::OkStatus();
  // It names no resource, which could be the source of a view, or a key that a purge has found.
  if (!principal.anonymous() && !decision.action.empty()) {
    return MakeError(kAccessDenied,
                     absl::StrCat("access denied: the request needs ", decision.action, ", but ",
                                  iam::DescribeDenial(decision)));
  }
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
  const auto object = client::Versions(call.client)
                          .Stat(absl::StrCat(KeyPrefixOf(target.bucket.name), target.key),
                                target.version_id, AsOfOf(target.bucket));
  if (ReasonOf(object.status()) == v1::REASON_OBJECT_NOT_FOUND)
    return CheckMayLearn(call, *action, target, /*missing=*/true);
  RETURN_IF_ERROR(object.status());
  return Check(call, *action,
               {target.bucket, target.key, target.version_id, &*object, target.lock});
}

bool IsAllowedByIdentity(const Call& call, absl::string_view action, const ObjectTarget& target) {
  using Basis = iam::Decision::Basis;
  const iam::Decision decision =
      Decide(call, *iam::FindAction(action), target, RequestedTags(call));
  return decision.allowed &&
         (decision.basis == Basis::kStore || decision.basis == Basis::kUserPolicy ||
          decision.basis == Basis::kNamedPolicy);
}

absl::Status CheckNotDenied(const Call& call, absl::string_view action,
                            const ObjectTarget& target) {
  if (!iam::InvolvesPolicy(call.principal, SettingsOf(target.bucket))) return absl::OkStatus();
  const iam::Decision decision =
      Decide(call, *iam::FindAction(action, target.version_id.has_value()), target);
  return IsDenied(decision) ? DenialOf(call.principal, decision) : absl::OkStatus();
}

absl::Status AuthorizeAttributes(const Call& call, const ObjectTarget& target) {
  constexpr absl::string_view kAction = "s3:GetObjectAttributes";
  return call.principal.acts_as_in_minio()
             ? Check(call, *iam::FindAction(kAction, target.version_id.has_value()), target)
             : CheckNotDenied(call, kAction, target);
}

absl::Status AuthorizeListing(const Call& call, const ObjectTarget& target) {
  return DenialOf(call.principal, DecideListing(call, target));
}

absl::Status AuthorizeComparison(Call& call, const ObjectTarget& target) {
  absl::Status reads = Authorize(call, "s3:GetObject", target);
  return reads.ok() || AuthorizeListing(call, target).ok() ? absl::OkStatus() : reads;
}

absl::Status AuthorizeRead(Call& call, const v1::ObjectInfo& object) {
  if (NamesReadEvents(call.bucket.notification)) call.accessed = object;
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
  if (call.action.name == "s3:ListAllMyBuckets" && ListsAsMinio(call.principal))
    return absl::OkStatus();
  call.checks_object = iam::DependsOnObject(call.principal, call.action, access);
  if (call.checks_object || (per_entry && iam::InvolvesPolicy(call.principal, access)) ||
      (call.subresource == "delete" && call.dialect->denies_deletions_by_entry))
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
  if (allowed.ok()) {
    RETURN_IF_ERROR(ThrottleBucket(call, call.bucket));
    return status;
  }
  for (const absl::string_view name : {"x-amz-delete-marker", "x-amz-version-id", "Allow"})
    call.response.RemoveHeader(name);
  return allowed;
}

absl::Status AddObjectAccess(Call& call, client::MetadataPairs& metadata) {
  const iam::BucketAccess& bucket = *call.bucket.access;
  const absl::string_view owner = iam::OwnerOfNewObject(call.principal, bucket, false);
  if ((call.arguments.Has(param::kTagging) || call.arguments.Has(param::kFormTagging)) &&
      !RequestedTags(call).empty()) {
    RETURN_IF_ERROR(CheckSetting(call, "s3:PutObjectTagging"));
  }
  ASSIGN_OR_RETURN(const std::optional<RequestedAcl> acl, InitialAcl(call));
  if (call.arguments.Has(param::kImportedOwner) &&
      (!acl.has_value() || call.principal.acts_as_in_minio())) {
    return MakeError(kAccessDenied,
                     absl::StrCat(kOwnerHeader, " needs an ACL and a key without a policy"));
  }
  if (acl.has_value()) {
    ASSIGN_OR_RETURN(const bool ignored, IgnoresInitialAcl(call, *acl));
    if (!ignored) return AddRequestedAcl(call, *acl, metadata);
    AddAclWithoutGrants(call, *acl, metadata);
  }
  if (owner != bucket.owner) SetEntry(metadata, kObjectOwnerName, owner);
  return absl::OkStatus();
}

absl::Status AuthorizeCopiedTags(Call& call, const ObjectTarget& source) {
  const Tags tags = DecodeTags(MetadataOf(*source.object, kTaggingName));
  if (tags.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(call.principal.acts_as_in_minio()
                      ? CheckNotDenied(call, "s3:GetObjectTagging", source)
                      : Authorize(call, "s3:GetObjectTagging", source));
  RETURN_IF_ERROR(CheckSetting(call, "s3:PutObjectTagging", tags));
  return Check(call, call.action, {call.bucket, call.name.key}, tags);
}

absl::Status AuthorizeSharing(const Call& call, const v1::ObjectInfo& object) {
  if (call.principal.id() != OwnerOf(*call.bucket.access, object)) return absl::OkStatus();
  const ObjectTarget target{call.bucket, call.name.key, call.version_id(), &object};
  return DenialOf(call.principal, Decide(call, call.action, target, {}, /*as_writer=*/true));
}

absl::Status AuthorizeBucketSettings(Call& call, Bucket fresh) {
  fresh.access = std::make_shared<iam::BucketAccess>(ParseAccess(fresh));
  const std::pair<bool, absl::string_view> settings[] = {
      {iam::GrantsToOthers(fresh.access->grants, fresh.access->owner), "s3:PutBucketAcl"},
      {!fresh.ownership.empty(), "s3:PutBucketOwnershipControls"},
      {!fresh.tagging.empty(), "s3:PutBucketTagging"},
      {!fresh.versioning.empty(), "s3:PutBucketVersioning"},
      {!fresh.object_lock.empty(), "s3:PutBucketObjectLockConfiguration"}};
  for (const auto& [given, action] : settings) {
    if (given) RETURN_IF_ERROR(Authorize(call, action, {fresh, ""}));
  }
  return absl::OkStatus();
}

absl::Status AuthorizeFork(const Call& call, const Bucket& parent) {
  for (const absl::string_view action : {"s3:ListBucket", "s3:GetObject", "s3:GetObjectTagging"}) {
    iam::AccessRequest request = Question(call, *iam::FindAction(action), {parent, ""});
    request.every_object = true;
    const iam::Decision decision = EvaluateFor(call, std::move(request));
    // As for a copy under MinIO's rules, tags need no right of their own.
    const bool implied =
        action == "s3:GetObjectTagging" && call.principal.acts_as_in_minio() && !IsDenied(decision);
    if (decision.allowed || implied) continue;
    return MakeError(kAccessDenied,
                     absl::StrCat("access denied: a fork needs ", decision.action,
                                  " on all of its parent, but ", iam::DescribeDenial(decision)));
  }
  return absl::OkStatus();
}

absl::Status AuthorizeSessionTags(const Call& call, const Tags& tags) {
  for (const absl::string_view action : {"sts:AssumeRole", "sts:TagSession"}) {
    iam::AccessRequest request = Question(call, *iam::FindAction(action), {call.bucket, ""});
    iam::AddTagKeys(iam::kSessionTagPrefix, tags, request.context);
    for (const auto& [name, value] : tags) request.context["aws:tagkeys"].push_back(name);
    RETURN_IF_ERROR(DenialOf(call.principal, EvaluateFor(call, std::move(request))));
  }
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

absl::StatusOr<std::vector<Bucket>> VisibleBuckets(const Call& call, std::vector<Bucket> buckets) {
  const iam::Principal& principal = call.principal;
  const absl::Status listing =
      ListsAsMinio(principal) ? Check(call, call.action, {call.bucket, ""}) : absl::OkStatus();
  const bool sees_all = listing.ok() && (principal.minio_rules || principal.is_store());
  std::erase_if(buckets, [&](const Bucket& bucket) {
    return sees_all ? iam::CheckKeyLimits(principal, *iam::FindAction("s3:ListBucket"), bucket.name)
                          .has_value()
                    : !IsCallersBucket(call, bucket);
  });
  if (buckets.empty()) RETURN_IF_ERROR(listing);
  return buckets;
}

bool IsCallersBucket(const Call& call, const Bucket& bucket) {
  const iam::Principal& principal = call.principal;
  if (iam::CheckKeyLimits(principal, *iam::FindAction("s3:ListBucket"), bucket.name)) return false;
  if (!ListsAsMinio(principal) && (principal.is_store() || principal.id() == bucket.owner))
    return true;
  for (const absl::string_view action : {"s3:ListBucket", "s3:GetBucketLocation"}) {
    iam::AccessRequest request = Question(call, *iam::FindAction(action), {bucket, ""});
    if (ListsAsMinio(principal)) {
      request.context["s3:prefix"] = {""};
      request.context["s3:delimiter"] = {"/"};
    }
    const iam::Decision decision = EvaluateFor(call, std::move(request));
    const bool is_public =
        (decision.grant != nullptr && decision.grant->is_public()) ||
        (decision.basis == iam::Decision::Basis::kBucketPolicy && decision.statement->IsPublic());
    if (decision.allowed && !is_public) return true;
  }
  return false;
}

absl::StatusOr<std::optional<RequestedAcl>> InitialAcl(const Call& call) {
  const auto acl = ParseAclHeaders(call.request);
  return call.dialect->ignores_invalid_acls ? acl.value_or(std::nullopt) : acl;
}

absl::StatusOr<bool> IgnoresInitialAcl(const Call& call, const RequestedAcl& acl) {
  if (call.principal.acts_as_in_minio()) return true;
  // Some clients send this with every upload.
  if (acl.canned == kPrivate) return false;
  return ExpectsMinio(call);
}

absl::Status CheckAclChange(const Call& call, absl::string_view owner, const iam::Grants& present,
                            const iam::Grants& grants) {
  const bool widens = absl::c_any_of(grants, [&](const iam::Grant& grant) {
    return grant.grantee != owner && !absl::c_linear_search(present, grant);
  });
  if (!widens) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool expects_minio, ExpectsMinio(call));
  return expects_minio ? MakeError(kNotImplemented,
                                   "as in MinIO, this key cannot give access through an ACL; use "
                                   "a bucket policy or 'ballast bucket public'")
                       : absl::OkStatus();
}

absl::string_view SourceAddressOf(const Request& request) { return AddressOfPeer(request.peer); }

void AddConnectionKeys(const Request& request, iam::Context& context) {
  if (const absl::string_view address = SourceAddressOf(request); !address.empty())
    context["aws:sourceip"] = {std::string(address)};
  context["aws:securetransport"] = {request.over_tls ? "true" : "false"};
  if (!request.tls_version.empty()) context["s3:tlsversion"] = {std::string(request.tls_version)};
  for (const auto& [key, header] :
       {std::pair("aws:referer", "referer"), std::pair("aws:useragent", "user-agent")}) {
    if (const auto value = request.Find(header)) context[key] = {std::string(*value)};
  }
  AddClientKeys(request, context);
}

iam::Context ContextOf(const Call& call) {
  iam::Context context;
  iam::AddTimeKeys(absl::FromUnixMillis(static_cast<int64_t>(call.begun_unix_ms)), context);
  AddConnectionKeys(call.received, context);
  AddSignatureKeys(call, context);
  context["s3:locationconstraint"] = {call.options.region};
  // Only parameters that the operation acts on, so that an ignored header satisfies no condition.
  const Arguments& given = call.arguments;
  for (const HeaderField& header : call.request.headers) {
    std::string key = absl::StrCat("s3:", header.name);
    if (!header.value.empty() && iam::IsHeaderKey(key))
      context[std::move(key)] = {std::string(header.value)};
  }
  for (const Parameter* parameter : {&param::kPrefix, &param::kDelimiter, &param::kMaxKeys}) {
    if (given.Has(*parameter))
      context[absl::StrCat("s3:", parameter->name)] = {std::string(given.Text(*parameter))};
  }
  // In one spelling, however the client encoded it, and with the bucket in place of a view of it.
  std::optional<uint64_t> version_id;
  if (const auto source = ParseCopySource(given.Text(param::kCopySource), &version_id);
      source.ok()) {
    const absl::StatusOr<Bucket> bucket =
        FindReadable(call.buckets, source->bucket, Freshness::kRecent);
    const std::string key =
        bucket.ok()
            ? ResolveKey(*call.dialect, call.client, *bucket, source->key).value_or(source->key)
            : source->key;
    context["s3:x-amz-copy-source"] = {
        absl::StrCat(bucket.ok() ? bucket->name : source->bucket, "/", key)};
  }
  AddLockKeys(RequestedLock(call).value_or(v1::ObjectLock()), call.begun_unix_ms, context);
  if (call.action.name == "s3:PutObject") {
    const bool prepares = call.subresource == "uploads" || given.Has(param::kPartNumber);
    context["s3:objectcreationoperation"] = {prepares ? "false" : "true"};
    AddRequestTags(RequestedTags(call), context);
  }
  return context;
}

Tags RequestedTags(const Call& call) {
  const Arguments& given = call.arguments;
  if (given.Has(param::kCopySource) && given.Text(param::kTaggingDirective) != "REPLACE") return {};
  const absl::string_view field = given.Text(param::kFormTagging);
  if (field.empty()) return ParseTagHeader(given.Text(param::kTagging)).value_or(Tags());
  pugi::xml_document document;
  const auto root = ParseRoot(document, field, "Tagging");
  return root.ok() ? ParseTagging(*root, kObjectTagsMax).value_or(Tags()) : Tags();
}

void AddLockKeys(const v1::ObjectLock& lock, uint64_t now_unix_ms, iam::Context& context) {
  if (lock.legal_hold() != v1::LEGAL_HOLD_UNSPECIFIED) {
    context["s3:object-lock-legal-hold"] = {std::string(LegalHoldText(lock.legal_hold()))};
  }
  const v1::Retention& retention = lock.retention();
  if (retention.mode() == v1::RETENTION_MODE_UNSPECIFIED) return;
  constexpr uint64_t kDayMs = uint64_t{24} * 3600 * 1000;
  context["s3:object-lock-mode"] = {std::string(ModeText(retention.mode()))};
  context["s3:object-lock-retain-until-date"] = {XmlDate(retention.until_unix_ms())};
  context["s3:object-lock-remaining-retention-days"] = {
      absl::StrCat(CeilDiv(retention.until_unix_ms() - now_unix_ms, kDayMs))};
}

void AddRequestTags(const Tags& tags, iam::Context& context) {
  iam::AddTagKeys(iam::kRequestTagPrefix, tags, context);
  for (const auto& [name, value] : tags) context["s3:requestobjecttagkeys"].push_back(name);
}

}  // namespace ballast::s3
