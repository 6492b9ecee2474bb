// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/ldap/entries.h"

#include <optional>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "s3/integrations/ldap/person.h"

namespace ballast::admin {
namespace {

constexpr size_t kNamedDnBytesMax = 512;  // the name is part of a record's key

}  // namespace

bool IsDn(absl::string_view name) {
  return absl::StrContains(name, ',') && s3::ldap::NormalizeDn(name).ok();
}

std::string MappingName(absl::string_view dn, bool group) {
  std::string key = s3::ldap::DnKey(dn);
  if (key.empty()) key = std::string(dn);
  return absl::StrCat(group ? "group " : "user ",
                      client::IsOneLine(key, kNamedDnBytesMax) ? key : s3::ldap::AccountOf(dn));
}

std::string MappingName(const api::Identities::Mapping& mapping) {
  return MappingName(mapping.dn(), mapping.group());
}

std::vector<std::string> MappingNamesOf(const api::Identities::LdapUser& user) {
  if (user.dn().empty()) return {};
  std::vector<std::string> names = {MappingName(user.dn(), /*group=*/false)};
  for (const std::string& dn : user.groups()) names.push_back(MappingName(dn, /*group=*/true));
  return names;
}

bool HasSamePolicies(const api::Identities::Mapping& one, const api::Identities::Mapping& other) {
  const auto policies = [](const api::Identities::Mapping& mapping) {
    return std::set<std::string>(mapping.policies().names().begin(),
                                 mapping.policies().names().end());
  };
  return policies(one) == policies(other);
}

std::string LacksDenyingMapping(absl::string_view name) {
  return absl::StrCat("the mapping '", name, "' is left out, and may deny what this one allows");
}

api::Identities::LdapUser DescribeLdapUser(const client::User& user) {
  const s3::ldap::Person person = s3::ldap::PersonOf(user);
  api::Identities::LdapUser entry;
  entry.set_dn(person.dn);
  entry.set_username(person.username);
  entry.mutable_groups()->Add(person.groups.begin(), person.groups.end());
  entry.set_id(person.id);
  entry.set_suspended_unix_ms(s3::ldap::SuspendedSince(user));
  return entry;
}

absl::Status CheckLdapUser(const api::Identities::User& entry) {
  RETURN_IF_ERROR(s3::ldap::NormalizeDn(entry.ldap().dn()).status());
  for (const std::string& dn : entry.ldap().groups())
    RETURN_IF_ERROR(s3::ldap::NormalizeDn(dn).status());
  if (const std::string name = s3::ldap::AccountOf(entry.ldap().dn()); name != entry.name())
    return absl::InvalidArgumentError("the user with this DN must be named " + name);
  if (entry.has_secret() || !entry.policies().names().empty() || !entry.groups().names().empty())
    return absl::InvalidArgumentError("a directory user has no secret, policies or local groups");
  return absl::OkStatus();
}

client::User UserOfLdapEntry(const api::Identities::LdapUser& entry) {
  client::User user = s3::ldap::UserOf({.dn = entry.dn(),
                                        .username = entry.username(),
                                        .groups = {entry.groups().begin(), entry.groups().end()},
                                        .id = entry.id()});
  if (entry.suspended_unix_ms() == 0) return user;
  const absl::Time since = absl::FromUnixMillis(static_cast<int64_t>(entry.suspended_unix_ms()));
  return s3::ldap::PlanAccount(user, std::nullopt, since).value_or(user);
}

}  // namespace ballast::admin
