// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/policy/grants.h"

#include <iterator>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace ballast::s3::iam {
namespace {

// In the order of Permission.
constexpr absl::string_view kPermissionNames[] = {"",         "READ",      "WRITE",
                                                  "READ_ACP", "WRITE_ACP", "FULL_CONTROL"};

}  // namespace

absl::string_view PermissionName(Permission permission) {
  return kPermissionNames[static_cast<size_t>(permission)];
}

Permission ParsePermission(absl::string_view name) {
  const auto* const found = absl::c_find(kPermissionNames, name);
  return found == std::end(kPermissionNames) ? Permission::kNone
                                             : static_cast<Permission>(found - kPermissionNames);
}

Grants DefaultGrants(absl::string_view owner, bool public_read) {
  Grants grants = {{std::string(owner), Permission::kFullControl}};
  if (public_read) grants.push_back({kAllUsers, Permission::kRead});
  return grants;
}

bool HasPublicGrant(const Grants& grants) {
  return absl::c_any_of(grants, [](const Grant& grant) { return grant.is_public(); });
}

bool AllowsPublicRead(const Grants& grants) {
  return absl::c_linear_search(grants, Grant{kAllUsers, Permission::kRead}) ||
         absl::c_linear_search(grants, Grant{kAllUsers, Permission::kFullControl});
}

bool GrantsToOthers(const Grants& grants, absl::string_view one, absl::string_view other) {
  return absl::c_any_of(
      grants, [&](const Grant& grant) { return grant.grantee != one && grant.grantee != other; });
}

bool SameGrants(const Grants& a, const Grants& b) {
  const auto within = [](const Grants& some, const Grants& all) {
    return absl::c_all_of(some, [&](const Grant& one) { return absl::c_linear_search(all, one); });
  };
  return within(a, b) && within(b, a);
}

std::string EncodeGrants(const Grants& grants) {
  std::string text = "[";
  for (const Grant& grant : grants) {
    absl::StrAppend(&text, text.size() > 1 ? "," : "", grant.grantee, "=",
                    PermissionName(grant.permission));
  }
  return text + "]";
}

std::optional<Grants> DecodeGrants(absl::string_view text) {
  if (!absl::ConsumePrefix(&text, "[") || !absl::ConsumeSuffix(&text, "]")) return std::nullopt;
  Grants grants;
  for (const absl::string_view entry : absl::StrSplit(text, ',')) {
    const std::pair<absl::string_view, absl::string_view> sides = absl::StrSplit(entry, '=');
    const Permission permission = ParsePermission(sides.second);
    if (sides.first.empty() || permission == Permission::kNone) continue;
    grants.push_back({std::string(sides.first), permission});
  }
  return grants;
}

}  // namespace ballast::s3::iam
