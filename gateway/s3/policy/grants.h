// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

// The entries of an access control list. Pure.

namespace ballast::s3::iam {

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

}  // namespace ballast::s3::iam
