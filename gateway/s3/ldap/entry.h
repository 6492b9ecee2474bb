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
  std::map<std::string, std::string> values =
      {};  // the first of each attribute, by lower-case name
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
// From the first attribute that the filter compares with %s, so it does not depend on what the user
// typed. Empty if that is unreadable.
std::string LoginNameOf(const Entry& entry, absl::string_view filter);
// A temporary lockout does not count, because anybody can cause one.
bool IsDisabled(const Entry& entry, absl::Time now);
// Empty or 0 if the entry does not tell.
std::string IdOf(const Entry& entry);
uint64_t CreatedUnixMs(const Entry& entry);

}  // namespace ballast::s3::ldap
