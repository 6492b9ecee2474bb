// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

// Search filters (RFC 4515), and what the entries that they find mean. Pure.

namespace ballast::s3::ldap {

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
