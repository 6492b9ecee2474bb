// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/identity/users.h"

namespace ballast::s3::ldap {

// A user of the directory, and the stored user that stands for it (catalog/FORMATS.md).
// Pure.

// User::provider. No OpenID provider can have this name.
inline constexpr char kProvider[] = "LDAP directory";
// How long the keys of a suspended account are kept.
inline constexpr absl::Duration kSuspensionMax = absl::Hours(30 * 24);

struct Person {
  std::string dn;                         // as the directory spells it
  std::string username = "";              // the login name; empty: unknown
  std::vector<std::string> groups = {};   // DNs
  std::string id = "";                    // entryUUID or the like; empty: unknown
  uint64_t created_unix_ms = 0;           // of the entry; 0: unknown. It is not stored.
  bool inherits = false;                  // counts as whoever had the DN before. Not stored.
  std::vector<std::string> aliases = {};  // further login names. Not stored.
};

// "ldap$" and a hash, the same for all spellings.
std::string AccountOf(absl::string_view dn);
inline bool IsDirectoryUser(const client::User& user) { return user.provider == kProvider; }

// Requires: the DN is valid. User::subject is the normalized DN.
client::User UserOf(const Person& person);
Person PersonOf(const client::User& user);
// Since when the directory lacks the user, whose keys then do not work. 0: it has the user.
uint64_t SuspendedSince(const client::User& user);

// False for a later entry with the same DN.
bool IsSamePerson(const client::User& user, const Person& found);
// What the user becomes, given what the directory has at its DN. Nothing: it is removed.
std::optional<client::User> PlanAccount(client::User user, const std::optional<Person>& found,
                                        absl::Time now);

// Distinguished names (RFC 4514). Pure.

// The form for people and policies: types in lower case, no optional spaces, UTF-8, and only the
// necessary escapes. Values keep their case. INVALID_ARGUMENT.
absl::StatusOr<std::string> NormalizeDn(absl::string_view dn);
// Equal for all spellings of a DN. Empty if it is invalid. Account names depend on it, so its
// results must never change.
std::string DnKey(absl::string_view dn);
// Also true for the base itself.
bool IsBelow(absl::string_view dn, absl::string_view base);

// Lower case for Latin, Greek and Cyrillic, with the common accents composed.
std::string Fold(absl::string_view text);

// Search filters (RFC 4515), and what the entries that they find mean. Pure.

struct Entry {
  std::string dn;
  std::multimap<std::string, std::string> values = {};  // by the lower-case name of the attribute
};

// Replaces %s and %d with escaped values.
std::string FillFilter(absl::string_view filter, absl::string_view name, absl::string_view dn = "");
std::string FilterForAnyName(absl::string_view filter);
// Matches at least what the filter for groups matches for any user.
std::string FilterForAnyMember(absl::string_view filter);
// Matches every entry, unless terms that are undefined for the server keep `filter` from matching.
std::string FilterIfDefined(absl::string_view filter);

// Those that the following functions read, in lower case.
std::vector<std::string> UserAttributes(absl::string_view filter);
// The readable values of the attributes that the filter compares with %s, without the text around the %s,
// in the filter's order. The filter need not accept them.
std::vector<std::string> LoginNamesOf(const Entry& entry, absl::string_view filter);
// A temporary lockout does not count, because anybody can cause one.
bool IsDisabled(const Entry& entry, absl::Time now);
// Whether it is a user of Active Directory, and lacks the attribute that would show it as disabled.
bool HidesAccountState(const Entry& entry);
// Empty or 0 if the entry does not tell.
std::string IdOf(const Entry& entry);
uint64_t CreatedUnixMs(const Entry& entry);

}  // namespace ballast::s3::ldap
