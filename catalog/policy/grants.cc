// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/grants.h"

#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/policy/policy.h"

namespace ballast::s3::iam {
namespace {

// In the order of Permission.
constexpr absl::string_view kPermissionNames[] = {"",         "READ",      "WRITE",
                                                  "READ_ACP", "WRITE_ACP", "FULL_CONTROL"};

// A member that is one value or a list.
std::vector<nlohmann::json*> ElementsOf(nlohmann::json& parent, const char* name) {
  if (!parent.contains(name)) return {};
  if (!parent[name].is_array()) return {&parent[name]};
  std::vector<nlohmann::json*> elements;
  for (nlohmann::json& element : parent[name]) elements.push_back(&element);
  return elements;
}

std::vector<nlohmann::json*> FavoredPrincipals(nlohmann::json& policy) {
  std::vector<nlohmann::json*> names;
  for (nlohmann::json* statement : ElementsOf(policy, "Statement")) {
    const bool allows = statement->contains("Effect") && (*statement)["Effect"] == "Allow";
    for (nlohmann::json* list : ElementsOf(*statement, allows ? "Principal" : "NotPrincipal")) {
      for (const char* type : {"AWS", "CanonicalUser"}) {
        const std::vector<nlohmann::json*> some = ElementsOf(*list, type);
        names.insert(names.end(), some.begin(), some.end());
      }
    }
  }
  return names;
}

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

std::string AccountId(absl::string_view name, uint32_t incarnation) {
  return incarnation == 0 ? std::string(name) : absl::StrCat(name, " ", incarnation);
}

std::string NobodysId(absl::string_view name) { return AccountId(name, UINT32_MAX); }

absl::string_view NameOfAccount(absl::string_view id) { return id.substr(0, id.find(' ')); }

uint32_t IncarnationOfAccount(absl::string_view id) {
  uint32_t incarnation = 0;
  return absl::SimpleAtoi(id.substr(NameOfAccount(id).size()), &incarnation) ? incarnation : 0;
}

std::string RevokePrincipals(const std::string& policy,
                             absl::FunctionRef<bool(const std::string& name)> is_removed) {
  auto json = nlohmann::json::parse(policy, nullptr, /*allow_exceptions=*/false);
  std::vector<nlohmann::json*> revoked;
  for (nlohmann::json* principal : FavoredPrincipals(json)) {
    if (!principal->is_string()) continue;
    const std::optional<std::string> name = AccountOfPrincipal(principal->get<std::string>());
    if (!name.has_value() || !is_removed(*name)) continue;
    *principal = absl::StrCat(kRemovedUserPrefix, *name);
    revoked.push_back(principal);
  }
  if (revoked.empty()) return policy;
  // A policy above the limit would deny everything.
  if (json.dump().size() > kPolicyBytesMax) {
    for (nlohmann::json* principal : revoked) *principal = "-";
  }
  return json.dump();
}

std::string ArnOfAccount(absl::string_view account) {
  return account == kStoreAccount ? absl::StrCat("arn:aws:iam::", account, ":root")
                                  : absl::StrCat("arn:aws:iam:::user/", account);
}

std::string ArnOfSession(absl::string_view account, absl::string_view session_id) {
  return absl::StrCat("arn:aws:sts:::assumed-role/", account, "/", session_id);
}

std::optional<std::string> AccountOfPrincipal(const std::string& principal) {
  if (principal == "*") return principal;
  if (principal.empty() || principal.find_first_of("*?") != principal.npos) return std::nullopt;
  if (!absl::StrContains(principal, ':')) return principal;
  const std::vector<absl::string_view> parts = absl::StrSplit(principal, ':');
  if (parts.size() != 6 || parts[0] != "arn" || (parts[2] != "iam" && parts[2] != "sts"))
    return std::nullopt;
  if (parts[5] == "root" && !parts[4].empty()) return std::string(parts[4]);
  const size_t slash = parts[5].rfind('/');
  if (slash == parts[5].npos || slash + 1 == parts[5].size()) return std::nullopt;
  return absl::StartsWith(parts[5], "user/") ? std::string(parts[5].substr(slash + 1)) : principal;
}

std::string NormalizedPrincipalArn(const std::string& arn) {
  const std::vector<absl::string_view> parts = absl::StrSplit(arn, absl::MaxSplits(':', 5));
  if (parts.size() != 6 || parts[0] != "arn" || parts[2] != "iam") return arn;
  if (const auto account = AccountOfPrincipal(arn); account.has_value() && *account != arn)
    return ArnOfAccount(*account);
  return absl::StartsWith(parts[5], "user/") ? absl::StrCat("arn:aws:iam:::", parts[5]) : arn;
}

}  // namespace ballast::s3::iam
