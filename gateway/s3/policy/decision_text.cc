// SPDX-License-Identifier: Apache-2.0
// The wording of the evaluator's decisions.
#include <string>

#include "absl/strings/str_cat.h"
#include "gateway/s3/policy/account_ids.h"
#include "gateway/s3/policy/evaluator.h"

namespace ballast::s3::iam {
namespace {

using Basis = Decision::Basis;

struct BasisText {
  absl::string_view name;
  absl::string_view phrase;
};
// In the order of Basis.
constexpr BasisText kBasisTexts[] = {
    {"none", "no policy, ownership or grant allows it"},
    {"read_only_key", "the access key is read-only"},
    {"key_buckets", "the access key is restricted to other buckets"},
    {"user_policy", "the user's policy"},
    {"session_policy", "the session's policy"},
    {"bucket_policy", "the bucket's policy"},
    {"store_key", "the access key belongs to the store's own account"},
    {"every_user", "every user may do this"},
    {"creates_buckets", "the user may create buckets"},
    {"bucket_owner", "the user owns the bucket"},
    {"object_owner", "the user owns the object"},
    {"bucket_acl", "the bucket's ACL"},
    {"object_acl", "the object's ACL"},
    {"ignore_public_acls", "IgnorePublicAcls disables the public ACL"},
    {"restrict_public_buckets", "RestrictPublicBuckets disables the bucket's public policy"},
    {"named_policy", "a named policy"},
    {"key_policy", "the access key's policy"},
};

}  // namespace

absl::string_view BasisName(Basis basis) { return kBasisTexts[static_cast<size_t>(basis)].name; }

std::string Describe(const Decision& decision, bool details) {
  std::string text(kBasisTexts[static_cast<size_t>(decision.basis)].phrase);
  const Statement* const statement = decision.statement;
  if (decision.attached != nullptr && decision.attached->name.empty()) {
    return details ? absl::StrCat("the user's group '", decision.attached->group, "' is disabled")
                   : "a group of the user is disabled";
  }
  if (details && decision.attached != nullptr) {
    const AttachedPolicy& attached = *decision.attached;
    text = absl::StrCat("policy '", attached.name, "'");
    if (!attached.group.empty()) absl::StrAppend(&text, " of group '", attached.group, "'");
  }
  if ((decision.basis == Basis::kSessionPolicy || decision.basis == Basis::kKeyPolicy) &&
      statement == nullptr)
    return text + " does not allow it";
  if (statement != nullptr && statement->number == 0)
    return absl::StrCat(text, " ", statement->sid.empty() ? "cannot be read" : statement->sid);
  if (statement != nullptr && decision.basis != Basis::kRestrictedPolicy)
    text += decision.allowed ? " allows it" : " denies it";
  if (details && statement != nullptr) {
    absl::StrAppend(&text, " in statement ", statement->number);
    if (!statement->sid.empty()) absl::StrAppend(&text, " (", statement->sid, ")");
  }
  if (const Grant* const grant = decision.grant; details && grant != nullptr) {
    absl::StrAppend(&text, decision.allowed ? " grants " : " that grants ",
                    PermissionName(grant->permission), " to ",
                    NameOfAccount(grant->grantee).substr(grant->is_group() ? 1 : 0));
  }
  return text;
}

std::string DescribeDenial(const Decision& decision) {
  // A disabled group and an unreadable policy act as a Deny that nobody wrote.
  const bool is_explicit = decision.statement != nullptr && !decision.statement->allows &&
                           decision.statement->number != 0 &&
                           (decision.attached == nullptr || !decision.attached->name.empty());
  return absl::StrCat(Describe(decision, /*details=*/false), is_explicit ? " (explicit Deny)" : "");
}

}  // namespace ballast::s3::iam
