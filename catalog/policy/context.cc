// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/context.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/policy/pattern.h"

namespace ballast::s3::iam {
namespace {

enum KeyTrait { kFromHeader = 1, kOfNewObject = 2, kOfCaller = 4 };

struct KnownKey {
  absl::string_view name;  // ends with "/" or ":": followed by the name of a tag or claim
  int traits = 0;
  absl::string_view actions = "*";  // patterns of those that can have it
};

constexpr absl::string_view kWriteActions = "s3:PutObject* s3:ReplicateObject";
constexpr absl::string_view kAclActions =
    "s3:PutObject* s3:ReplicateObject s3:PutBucketAcl s3:CreateBucket";
constexpr absl::string_view kConditionalActions =
    "s3:PutObject* s3:DeleteObject s3:DeleteObjectVersion s3:GetObject s3:GetObjectVersion "
    "s3:GetObject*Attributes s3:Replicate*";

constexpr KnownKey kKnownKeys[] = {
    {"aws:currenttime"},
    {"aws:epochtime"},
    {"aws:groups"},
    {"aws:principalaccount", kOfCaller},
    {"aws:principalarn", kOfCaller},
    {kPrincipalTagPrefix},
    {"aws:principaltype"},
    {"aws:referer"},
    {kSessionTagPrefix, 0, "sts:*"},
    {"aws:resourceaccount"},
    {"aws:securetransport"},
    {"aws:sourceip", kOfCaller},
    {"aws:tagkeys", 0, "sts:*"},
    {"aws:useragent"},
    {"aws:userid", kOfCaller},
    {"aws:username", kOfCaller},
    {kClaimPrefix},
    {"s3:authtype"},
    {"s3:delimiter", 0, "s3:ListBucket*"},
    {"s3:locationconstraint"},
    {"s3:max-keys", 0, "s3:ListBucket s3:ListBucketVersions"},
    {"s3:objectcreationoperation", 0, kWriteActions},
    {"s3:prefix", 0, "s3:ListBucket* s3:ListAllMyBuckets s3:Listen*"},
    {"s3:resourceaccount"},
    {"s3:signatureage"},
    {"s3:signatureversion"},
    {"s3:tlsversion"},
    {"s3:versionid", 0, "s3:*ObjectVersion* s3:*Retention s3:*LegalHold"},
    {"s3:x-amz-copy-source", 0, "s3:PutObject* s3:ReplicateObject s3:GetObject*"},
    {kExistingTagPrefix},
    {kRequestTagPrefix, kOfNewObject, kWriteActions},
    {"s3:requestobjecttagkeys", kOfNewObject, kWriteActions},
    {"s3:object-lock-legal-hold", kOfNewObject, kWriteActions},
    {"s3:object-lock-mode", kOfNewObject, kWriteActions},
    {"s3:object-lock-remaining-retention-days", kOfNewObject, kWriteActions},
    {"s3:object-lock-retain-until-date", kOfNewObject, kWriteActions},
    {"s3:if-match", kFromHeader, kConditionalActions},
    {"s3:if-none-match", kFromHeader, kConditionalActions},
    {"s3:x-amz-content-sha256"},
    {"s3:x-amz-object-ownership", kFromHeader, "s3:CreateBucket"},
    {"s3:x-amz-acl", kFromHeader | kOfNewObject, kAclActions},
    {"s3:x-amz-grant-full-control", kFromHeader | kOfNewObject, kAclActions},
    {"s3:x-amz-grant-read", kFromHeader | kOfNewObject, kAclActions},
    {"s3:x-amz-grant-read-acp", kFromHeader | kOfNewObject, kAclActions},
    {"s3:x-amz-grant-write", kFromHeader | kOfNewObject, kAclActions},
    {"s3:x-amz-grant-write-acp", kFromHeader | kOfNewObject, kAclActions},
    {"s3:x-amz-metadata-directive", kFromHeader | kOfNewObject, kWriteActions},
    {"s3:x-amz-server-side-encryption", kFromHeader | kOfNewObject, kWriteActions},
    {"s3:x-amz-server-side-encryption-aws-kms-key-id", kFromHeader | kOfNewObject, kWriteActions},
    {"s3:x-amz-server-side-encryption-customer-algorithm", kFromHeader | kOfNewObject,
     "s3:PutObject* s3:ReplicateObject s3:GetObject* s3:ListMultipartUploadParts"},
    {"s3:x-amz-storage-class", kFromHeader | kOfNewObject, kWriteActions},
    {"s3:x-amz-website-redirect-location", kFromHeader | kOfNewObject, kWriteActions},
    // They describe Amazon's own services and networks, so no request has them.
    {"aws:principalorgid", kOfCaller},
    {"aws:sourceaccount", kOfCaller},
    {"aws:sourcearn", kOfCaller},
    {"aws:sourcevpc", kOfCaller},
    {"aws:sourcevpce", kOfCaller},
    // LDAP users have ldap:user, ldap:username and ldap:groups.
    {"ldap:"},
};

const KnownKey* FindKey(absl::string_view key) {
  for (const KnownKey& known : kKnownKeys) {
    if (known.name.back() == '/' || known.name.back() == ':'
            ? key.size() > known.name.size() && absl::StartsWith(key, known.name)
            : key == known.name) {
      return &known;
    }
  }
  return nullptr;
}

bool HasTrait(absl::string_view key, KeyTrait trait) {
  const KnownKey* const known = FindKey(key);
  return known != nullptr && (known->traits & trait) != 0;
}

}  // namespace

absl::StatusOr<std::string> ParseKey(absl::string_view name) {
  std::string key = absl::AsciiStrToLower(name);
  if (FindKey(key) != nullptr) return key;
  return absl::InvalidArgumentError(absl::StrCat("unsupported condition key '", name, "'"));
}

bool IsHeaderKey(absl::string_view key) { return HasTrait(key, kFromHeader); }
bool DescribesNewObject(absl::string_view key) { return HasTrait(key, kOfNewObject); }
bool IdentifiesCaller(absl::string_view key) { return HasTrait(key, kOfCaller); }

bool CanHaveKey(const Action& action, absl::string_view key) {
  if (absl::StartsWith(key, kExistingTagPrefix)) return action.scope == Action::Scope::kObject;
  const KnownKey* const known = FindKey(key);
  if (known == nullptr) return false;
  const std::vector<absl::string_view> patterns = absl::StrSplit(known->actions, ' ');
  return absl::c_any_of(patterns, [&](absl::string_view pattern) {
    return Pattern::Plain(pattern, {.wildcards = true}).Matches(action.name, {});
  });
}

void AddTagKeys(absl::string_view prefix, const std::map<std::string, std::string>& tags,
                Context& context) {
  for (const auto& [name, value] : tags)
    context[absl::StrCat(prefix, absl::AsciiStrToLower(name))].push_back(value);
}

void AddTimeKeys(absl::Time now, Context& context) {
  context["aws:currenttime"] = {absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", now, absl::UTCTimeZone())};
  context["aws:epochtime"] = {absl::StrCat(absl::ToUnixSeconds(now))};
}

}  // namespace ballast::s3::iam
