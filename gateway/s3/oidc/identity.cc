// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/oidc/identity.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/s3/http/s3_error.h"
#include "gateway/s3/oidc/service_accounts.h"
#include "gateway/s3/policy/pattern.h"

namespace ballast::s3::oidc {
namespace {

constexpr size_t kDisplayNameBytesMax = 256;

// The list is fixed, so that a policy's Deny does not depend on how much else a token holds.
constexpr const char* kKeptClaims[] = {"sub",
                                       "iss",
                                       "aud",
                                       "upn",
                                       "name",
                                       "groups",
                                       "given_name",
                                       "family_name",
                                       "middle_name",
                                       "nickname",
                                       "preferred_username",
                                       "profile",
                                       "website",
                                       "email",
                                       "email_verified",
                                       "gender",
                                       "birthdate",
                                       "phone_number",
                                       "scope",
                                       "client_id"};

// If no claim has this name, it is a path such as realm_access.roles.
const Json& FindClaim(const Json& claims, const std::string& name) {
  if (claims.contains(name)) return Member(claims, name);
  const Json* value = &claims;
  for (const absl::string_view step : absl::StrSplit(name, '.')) {
    value = &Member(*value, std::string(step));
  }
  return *value;
}

// Only a string is split: an array's element with a comma is one name, such as an LDAP group's.
std::vector<std::string> NamesIn(const Json& claim) {
  return claim.is_string() ? SplitList(claim.get<std::string>(), ",") : ValuesOf(claim);
}

// MinIO splits the elements of this claim too, and one of the names may be that of a Deny.
std::vector<std::string> PolicyNamesIn(const Json& claim) {
  return SplitList(absl::StrJoin(ValuesOf(claim), ","), ",");
}

std::vector<std::string> SortedNames(const std::vector<std::string>& names) {
  const std::set<std::string> unique(names.begin(), names.end());
  return {unique.begin(), unique.end()};
}

bool AnyMatches(const std::vector<std::string>& patterns, const std::vector<std::string>& values) {
  const iam::Context none;
  return absl::c_any_of(patterns, [&](const std::string& text) {
    const auto pattern = iam::Pattern::Plain(text, {.wildcards = true});
    return absl::c_any_of(values,
                          [&](const std::string& value) { return pattern.Matches(value, none); });
  });
}

}  // namespace

absl::StatusOr<Identity> IdentityOf(const Provider& provider, const Json& claims) {
  Identity identity{TextOf(claims, "sub")};
  for (const auto& [name, patterns] : provider.conditions) {
    std::vector<std::string> values = ValuesOf(FindClaim(claims, name));
    if (!AnyMatches(patterns, values)) {
      return MakeError(kAccessDenied,
                       absl::StrCat("access denied: the claim '", name,
                                    "' does not have a value that the store requires"));
    }
    identity.claims[absl::AsciiStrToLower(name)] = std::move(values);
  }
  for (const char* const name : kKeptClaims) {
    std::vector<std::string> values = ValuesOf(Member(claims, name));
    // An empty name in a policy variable would stand for everybody's directory.
    std::erase(values, "");
    if (!values.empty()) identity.claims[name] = std::move(values);
  }
  identity.policies = SortedNames(provider.policy_claim.empty()
                                      ? provider.role_policies
                                      : PolicyNamesIn(FindClaim(claims, provider.policy_claim)));
  if (!provider.groups_claim.empty())
    identity.groups = SortedNames(NamesIn(FindClaim(claims, provider.groups_claim)));
  if (!provider.service_accounts.empty())
    RETURN_IF_ERROR(ApplyServiceAccountRules(provider.service_accounts, identity));
  return identity;
}

absl::Status KeepKnownNames(const Provider& provider, const iam::Principal& principal,
                            Identity& identity) {
  std::erase_if(identity.policies, [&](const std::string& name) {
    return absl::c_none_of(principal.attached,
                           [&](const iam::AttachedPolicy& policy) { return policy.name == name; });
  });
  std::erase_if(identity.groups, [&](const std::string& name) {
    return !absl::c_linear_search(principal.groups, name);
  });
  if (!principal.attached.empty()) return absl::OkStatus();
  if (!provider.service_accounts.empty())
    return MakeError(kAccessDenied, "access denied: none of the service account's policies exists");
  return MakeError(kAccessDenied,
                   provider.policy_claim.empty()
                       ? "access denied: none of the provider's role policies exists"
                       : absl::StrCat("access denied: the token's claim '", provider.policy_claim,
                                      "' names no policy of this store"));
}

std::string DescribeSubject(absl::string_view provider, absl::string_view subject) {
  return absl::StrCat("provider ", provider, ", subject ", subject);
}

std::string DisplayNameOf(const Identity& identity) {
  for (const char* const claim : {"preferred_username", "email", "name"}) {
    const auto found = identity.claims.find(claim);
    if (found == identity.claims.end() || found->second.empty()) continue;
    std::string name = PrintableText(found->second.front());
    if (name.size() <= kDisplayNameBytesMax) return name;
  }
  return identity.subject;
}

std::string EncodeIdentity(const Identity& identity) {
  return Serialize({{"sub", identity.subject},
                    {"policies", identity.policies},
                    {"groups", identity.groups},
                    {"claims", identity.claims}});
}

std::optional<Identity> DecodeIdentity(absl::string_view text) {
  const Json json = ParseObject(text);
  Identity identity{TextOf(json, "sub"), ValuesOf(Member(json, "policies")),
                    ValuesOf(Member(json, "groups"))};
  const Json& claims = Member(json, "claims");
  if (identity.subject.empty() || !claims.is_object()) return std::nullopt;
  for (const auto& claim : claims.items()) identity.claims[claim.key()] = ValuesOf(claim.value());
  return identity;
}

}  // namespace ballast::s3::oidc
