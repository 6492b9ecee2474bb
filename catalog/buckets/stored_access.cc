// SPDX-License-Identifier: Apache-2.0
#include "catalog/buckets/stored_access.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "catalog/documents/acl.h"
#include "catalog/documents/tags.h"
#include "catalog/identity/users.h"
#include "catalog/objects/replicas.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "catalog/protocol/errors.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

iam::Grants GrantsOf(const Bucket& bucket) {
  return iam::DecodeGrants(bucket.acl)
      .value_or(iam::DefaultGrants(OwnerOf(bucket), bucket.public_read));
}

std::shared_ptr<const iam::Policy> PolicyOf(const Bucket& bucket) {
  std::shared_ptr<const iam::Policy> stored = iam::LoadPolicy(bucket.policy, bucket.name);
  if (stored == nullptr || !bucket.policy_for_anonymous) return stored;
  auto policy = std::make_shared<iam::Policy>(*stored);
  policy->needs_context = true;
  for (iam::Statement& statement : policy->statements) {
    statement.from_minio = true;
    statement.conditions.push_back(*iam::Condition::Parse("StringEquals", "aws:PrincipalType",
                                                          {"Anonymous"}, /*variables=*/false));
  }
  return policy;
}

// Whether it was written with signed requests in mind. An import adds statements of its own for a while.
bool SinglesOutCallers(const iam::Statement& statement) {
  if (absl::StartsWith(statement.sid, "BallastImport")) return false;
  constexpr absl::string_view kOfSigners[] = {
      "aws:principal", "aws:userid", "aws:username", "aws:groups",
      "jwt:",          "ldap:",      "s3:authtype",  "s3:signature"};
  return statement.not_principal || !absl::c_linear_search(statement.principals, "*") ||
         absl::c_any_of(statement.conditions, [&](const iam::Condition& condition) {
           return absl::c_any_of(kOfSigners, [&](absl::string_view prefix) {
             return absl::StartsWith(condition.key(), prefix);
           });
         });
}

nlohmann::json StatementListOf(const std::string& policy) {
  const auto json = nlohmann::json::parse(policy, nullptr, /*allow_exceptions=*/false);
  const auto found = json.is_object() ? json.value("Statement", nlohmann::json()) : json;
  return found.is_array() ? found : nlohmann::json::array({found});
}

// Statements that are kept from `before` had no effect on signed requests, and get none by an edit of others.
bool AddsStatementForSigners(const std::string& before, const iam::Policy& after) {
  const nlohmann::json kept = StatementListOf(before);
  const nlohmann::json written = StatementListOf(after.text);
  return absl::c_any_of(after.statements, [&](const iam::Statement& statement) {
    return SinglesOutCallers(statement) &&
           !absl::c_linear_search(kept, written[statement.number - 1]);
  });
}

std::map<std::string, std::string> NamesakesOf(const Bucket& bucket) {
  std::map<std::string, std::string> ids;
  for (const absl::string_view name : absl::StrSplit(bucket.namesakes, ' ', absl::SkipEmpty()))
    ids[std::string(name)] = iam::NobodysId(name);
  return ids;
}

void WarnIfRefused(absl::string_view kind, const std::string& name, const std::string& policy) {
  if (policy.empty()) return;
  const absl::Status status = iam::ParsePolicy(policy, kind == "bucket" ? name : "").status();
  if (status.ok()) return;
  LogWarning("s3.ineffective_deny",
             {{"policy_of", kind}, {"name", name}, {"problem", status.message()}});
}

}  // namespace

absl::string_view LocalAccount(const iam::BucketAccess& bucket, absl::string_view sent) {
  const auto found = bucket.namesakes.find(std::string(iam::NameOfAccount(sent)));
  return found == bucket.namesakes.end() ? sent : found->second;
}

absl::string_view OwnerOf(const Bucket& bucket) {
  return bucket.owner.empty() ? absl::string_view(iam::kStoreAccount) : bucket.owner;
}

iam::BucketAccess ParseAccess(const Bucket& bucket) {
  return {.owner = std::string(OwnerOf(bucket)),
          .grants = GrantsOf(bucket),
          .publishes_objects = bucket.public_read,
          .versioned = !bucket.versioning.empty(),
          .ownership = ParseOwnership(bucket.ownership),
          .block = LoadPublicAccessBlock(bucket.public_access_block),
          .policy = PolicyOf(bucket),
          .promoted = bucket.promoted,
          .namesakes = NamesakesOf(bucket),
          .policy_strangers = absl::StrSplit(bucket.policy_strangers, ' ', absl::SkipEmpty())};
}

void SetGrants(Bucket& bucket, const iam::Grants& grants) {
  // As released, for the store's own buckets. On Amazon a bucket's ACL never opens its objects.
  // A bucket that allows only listing stays so: its objects were stored as unpublished.
  const bool begins_publishing = bucket.owner.empty() && !iam::AllowsPublicRead(GrantsOf(bucket));
  bucket.public_read = (begins_publishing || bucket.public_read) && iam::AllowsPublicRead(grants);
  const bool is_default =
      iam::SameGrants(grants, iam::DefaultGrants(OwnerOf(bucket), bucket.public_read));
  bucket.acl = is_default ? "" : iam::EncodeGrants(grants);
}

void SetOwner(Bucket& bucket, const std::string& account) {
  iam::Grants grants = GrantsOf(bucket);
  for (iam::Grant& grant : grants) {
    if (grant.grantee == OwnerOf(bucket)) grant.grantee = account;
  }
  bucket.owner = account == iam::kStoreAccount ? "" : account;
  // Not by SetGrants: a change of owner must not publish objects.
  if (!bucket.acl.empty()) bucket.acl = iam::EncodeGrants(grants);
}

absl::Status SetPolicy(Bucket& bucket, const std::string& text) {
  bool ends_scope = text.empty() || bucket.policy.empty();
  if (!text.empty()) {
    const absl::StatusOr<iam::Policy> policy = iam::ParsePolicy(text, bucket.name);
    if (!policy.ok()) return MakeError(kMalformedPolicy, policy.status().message());
    if (policy->is_public && LoadPublicAccessBlock(bucket.public_access_block).block_policy)
      return MakeError(kAccessDenied, "access denied: BlockPublicPolicy forbids a public policy");
    ends_scope |= bucket.policy_for_anonymous && AddsStatementForSigners(bucket.policy, *policy);
  }
  if (ends_scope) bucket.policy_for_anonymous = false;
  if (text != bucket.policy) bucket.policy_strangers.clear();
  bucket.policy = text;
  return absl::OkStatus();
}

absl::Status SetOwnership(Bucket& bucket, absl::string_view name) {
  if (ParseOwnership(name) == iam::Ownership::kBucketOwnerEnforced &&
      iam::GrantsToOthers(GrantsOf(bucket), OwnerOf(bucket))) {
    return MakeError(kAclWithOwnership, "BucketOwnerEnforced requires a private bucket ACL");
  }
  bucket.ownership = std::string(name);
  return absl::OkStatus();
}

bool HasUnknownAccess(const v1::ObjectInfo& object) {
  return !MetadataOf(object, kReplicaName).empty() && MetadataOf(object, kSentOwnerName).empty();
}

bool StaysPrivate(bool promoted, const v1::ObjectInfo& object) {
  return MetadataOf(object, kAclName).empty() ? promoted && HasUnknownAccess(object)
                                              : IsPrivate(object);
}

iam::ObjectAccess AccessOf(const iam::BucketAccess& bucket, const v1::ObjectInfo& object) {
  iam::ObjectAccess access;
  access.owner = std::string(OwnerOf(bucket, object));
  std::optional<iam::Grants> grants =
      iam::DecodeGrants(AccessEntry(bucket.promoted, object, kObjectGrantsName, kSentGrantsName));
  if (grants.has_value() && MetadataOf(object, kObjectGrantsName).empty()) {
    for (iam::Grant& grant : *grants)
      grant.grantee = std::string(LocalAccount(bucket, grant.grantee));
  }
  access.grants =
      grants.has_value() && bucket.ownership != iam::Ownership::kBucketOwnerEnforced
          ? *std::move(grants)
          : iam::DefaultGrants(access.owner,
                               bucket.publishes_objects && !StaysPrivate(bucket.promoted, object));
  access.noncurrent = object.noncurrent_unix_ms() != 0;
  access.tags = DecodeTags(MetadataOf(object, kTaggingName));
  return access;
}

client::MetadataPairs GrantEntries(const iam::BucketAccess& bucket, absl::string_view owner,
                                   const iam::Grants& grants) {
  const bool is_public = iam::AllowsPublicRead(grants);
  const bool is_default =
      iam::SameGrants(grants, iam::DefaultGrants(owner, is_public && bucket.publishes_objects));
  // Copies inherit the second entry. A private bucket needs it too, because the bucket may become public.
  return {{kObjectGrantsName, is_default ? kDefaultAccess : iam::EncodeGrants(grants)},
          {kAclName, is_public ? kPublicRead : kPrivate}};
}

absl::Status WarnOfIneffectiveDenies(client::Client& client, Buckets& buckets) {
  const auto warn = [](const Bucket& bucket) {
    WarnIfRefused("bucket", bucket.name, bucket.policy);
    return false;
  };
  RETURN_IF_ERROR(buckets.SelectUnlessPlain(warn).status());
  ASSIGN_OR_RETURN(const auto users, client::Users(client).List());
  for (const client::User& user : users) WarnIfRefused("user", user.name, user.policy);
  return absl::OkStatus();
}

}  // namespace ballast::s3
