// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/ldap/stored_mappings.h"

#include "common/base/status_macros.h"
#include "gateway/s3/ldap/mappings.h"

namespace ballast::admin {

absl::StatusOr<MappingEntries> ReadMappingEntries(client::Client& client) {
  ASSIGN_OR_RETURN(const s3::ldap::Mappings stored, s3::ldap::ReadMappings(client));
  MappingEntries entries;
  for (const bool group : {false, true}) {
    for (const auto& [key, mapping] : group ? stored.groups : stored.users) {
      api::Identities::Mapping& entry = entries[MappingName(mapping.dn, group)];
      entry.set_dn(mapping.dn);
      entry.set_group(group);
      for (const std::string& name : mapping.policies) entry.mutable_policies()->add_names(name);
    }
  }
  return entries;
}

absl::Status WriteMappingEntries(client::Client& client, const api::Identities::Mappings& changes) {
  if (changes.mappings().empty()) return absl::OkStatus();
  return s3::ldap::ChangeMappings(client, [&changes](s3::ldap::Mappings& stored) -> absl::Status {
    for (const api::Identities::Mapping& entry : changes.mappings()) {
      ASSIGN_OR_RETURN(
          s3::ldap::Mapping* const mapping,
          s3::ldap::MappingOf(entry.group() ? stored.groups : stored.users, entry.dn()));
      mapping->policies.assign(entry.policies().names().begin(), entry.policies().names().end());
    }
    return absl::OkStatus();
  });
}

}  // namespace ballast::admin
