// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/person.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/admin/records.h"
#include "common/security/crypto.h"
#include "gateway/s3/ldap/dn.h"

namespace ballast::s3::ldap {
namespace {

constexpr size_t kAccountHashBytes = 16;
constexpr size_t kDisplayNameBytesMax = 256;
constexpr char kSuspendedClaim[] = "suspended_unix_ms";

std::string ClaimOf(const client::User& user, const char* name) {
  const auto found = user.claims.find(name);
  return found == user.claims.end() || found->second.empty() ? "" : found->second[0];
}

}  // namespace

std::string AccountOf(absl::string_view dn) {
  return "ldap$" + absl::BytesToHexString(security::Sha256(DnKey(dn)).substr(0, kAccountHashBytes));
}

client::User UserOf(const Person& person) {
  client::User user;
  user.name = AccountOf(person.dn);
  user.manages_keys = true;
  user.minio_rules = true;
  user.provider = kProvider;
  user.subject = NormalizeDn(person.dn).value_or("");
  user.display_name = person.username.empty() ? user.subject : person.username;
  if (!client::IsOneLine(user.display_name, kDisplayNameBytesMax)) user.display_name = user.name;
  user.claims = {{"dn", {person.dn}}, {"username", {person.username}}, {"id", {person.id}}};
  std::vector<std::string>& groups = user.claims["groups"];
  for (const std::string& group : person.groups)
    groups.push_back(NormalizeDn(group).value_or(group));
  client::NormalizeNames(groups);
  return user;
}

Person PersonOf(const client::User& user) {
  Person person{
      .dn = ClaimOf(user, "dn"), .username = ClaimOf(user, "username"), .id = ClaimOf(user, "id")};
  if (user.claims.contains("groups")) person.groups = user.claims.at("groups");
  return person;
}

uint64_t SuspendedSince(const client::User& user) {
  uint64_t unix_ms = 0;
  return absl::SimpleAtoi(ClaimOf(user, kSuspendedClaim), &unix_ms) ? unix_ms : 0;
}

bool IsSamePerson(const client::User& user, const Person& found) {
  if (found.inherits) return true;
  const std::string id = ClaimOf(user, "id");
  if (!id.empty() && !found.id.empty()) return id == found.id;
  // Without ids, an entry that returns must be older than its absence. Its time is in whole seconds.
  const uint64_t suspended = SuspendedSince(user);
  return suspended == 0 ||
         (found.created_unix_ms != 0 && found.created_unix_ms + 1000 <= suspended);
}

std::optional<client::User> PlanAccount(client::User user, const std::optional<Person>& found,
                                        absl::Time now) {
  if (!found.has_value() || !IsSamePerson(user, *found)) {
    const auto since = static_cast<int64_t>(SuspendedSince(user));
    if (since == 0) {
      user.claims[kSuspendedClaim] = {absl::StrCat(absl::ToUnixMillis(now))};
    } else if (now - absl::FromUnixMillis(since) > kSuspensionMax && !user.disabled) {
      return std::nullopt;
    }
    return user;
  }
  Person person = *found;
  if (person.id.empty()) person.id = ClaimOf(user, "id");
  // Objects may be stored under the name and the spelling that another store, or the first login, used.
  const std::string known = ClaimOf(user, "username");
  const auto is_known = [&known](const std::string& name) { return Fold(name) == Fold(known); };
  if (person.username.empty() || is_known(person.username) ||
      absl::c_any_of(person.aliases, is_known)) {
    person.username = known;
  }
  client::User current = UserOf(person);
  if (person.username != known) user.display_name = std::move(current.display_name);
  user.subject = std::move(current.subject);
  user.claims = std::move(current.claims);
  return user;
}

}  // namespace ballast::s3::ldap
