// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "admin/contract.h"
#include "catalog/identity/users.h"
#include "protos/admin_identities.pb.h"

// Directory users and their mappings as entries of api::Identities. Pure.

namespace ballast::admin {

using MappingEntries = std::map<std::string, api::Identities::Mapping>;  // by MappingName

// Whether a name is meant as a DN. No local user or group has a comma.
bool IsDn(absl::string_view name);

// The same for all spellings of the DN.
std::string MappingName(absl::string_view dn, bool group);
std::string MappingName(const api::Identities::Mapping& mapping);
// Of the mappings that apply to the user, if they exist.
std::vector<std::string> MappingNamesOf(const api::Identities::LdapUser& user);
bool HasSamePolicies(const api::Identities::Mapping& one, const api::Identities::Mapping& other);
// Why no mapping is stored without this one: only the directory knows whom it restricts.
std::string LacksDenyingMapping(absl::string_view name);

// Requires: it is a directory user.
api::Identities::LdapUser DescribeLdapUser(const client::User& user);
// For an entry with `ldap`. INVALID_ARGUMENT.
absl::Status CheckLdapUser(const api::Identities::User& entry);
// Requires: the DN is valid.
client::User UserOfLdapEntry(const api::Identities::LdapUser& entry);

}  // namespace ballast::admin
