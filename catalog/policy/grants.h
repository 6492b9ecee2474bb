// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"

namespace ballast::s3::iam {

// The entries of an access control list. Pure.

// The account of access keys that belong to no user.
inline constexpr char kStoreAccount[] = "ballast";

// The groups. No user has such a name.
inline constexpr char kAllUsers[] = "*AllUsers";
inline constexpr char kAuthenticatedUsers[] = "*AuthenticatedUsers";
inline constexpr char kLogDelivery[] = "*LogDelivery";

enum class Permission { kNone, kRead, kWrite, kReadAcp, kWriteAcp, kFullControl };

absl::string_view PermissionName(Permission permission);
// kNone if there is no such permission.
Permission ParsePermission(absl::string_view name);

struct Grant {
  std::string grantee;  // a user, kStoreAccount or a group
  Permission permission = Permission::kNone;

  bool is_group() const { return !grantee.empty() && grantee[0] == '*'; }
  bool is_public() const { return grantee == kAllUsers || grantee == kAuthenticatedUsers; }
  bool operator==(const Grant&) const = default;
};
using Grants = std::vector<Grant>;

// Full control for the owner, and with `public_read` READ for everybody.
Grants DefaultGrants(absl::string_view owner, bool public_read = false);
bool HasPublicGrant(const Grants& grants);
bool AllowsPublicRead(const Grants& grants);
// Whether they grant anything to somebody other than these two.
bool GrantsToOthers(const Grants& grants, absl::string_view one, absl::string_view other = "");
// Regardless of order and repetition.
bool SameGrants(const Grants& a, const Grants& b);

// "[alice=FULL_CONTROL,*AllUsers=READ]".
std::string EncodeGrants(const Grants& grants);
// Absent unless the text is in brackets. Entries that cannot be read are left out.
std::optional<Grants> DecodeGrants(absl::string_view text);

// Tells a user from removed users of the same name. Stored owners and grants hold an account id, and
// requests and responses a name. Pure.

// Followed by the name, in ACLs and policies. No user's name has a space.
inline constexpr absl::string_view kRemovedUserPrefix = "removed user ";

// The name for its first user, and "NAME INCARNATION" for later ones.
std::string AccountId(absl::string_view name, uint32_t incarnation);
// An id with this name that no user ever has.
std::string NobodysId(absl::string_view name);
absl::string_view NameOfAccount(absl::string_view id);
uint32_t IncarnationOfAccount(absl::string_view id);

// A bucket's policy in which these users are no longer the Principal of an Allow, or exempt from a Deny.
// The same text if it gives them nothing, or cannot be parsed.
std::string RevokePrincipals(const std::string& policy,
                             absl::FunctionRef<bool(const std::string& name)> is_removed);

// The ARNs of accounts and sessions. Pure.

// The value of aws:PrincipalArn.
std::string ArnOfAccount(absl::string_view account);
std::string ArnOfSession(absl::string_view account, absl::string_view session_id);

// The account that a policy's principal names. "*", roles and sessions keep their text. Absent if it is invalid.
std::optional<std::string> AccountOfPrincipal(const std::string& principal);

// Rewrites a value for aws:PrincipalArn, which may have wildcards, into the form of ArnOfAccount.
std::string NormalizedPrincipalArn(const std::string& arn);

}  // namespace ballast::s3::iam
