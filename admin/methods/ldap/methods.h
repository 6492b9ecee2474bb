// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "admin/methods/ldap/entries.h"
#include "client/client.h"

// The record of the mappings, as entries. Failure: that of s3::ldap::ChangeMappings.

namespace ballast::admin {

// None has `only_allows`.
absl::StatusOr<MappingEntries> ReadMappingEntries(client::Client& client);
// In one step, so that no Allow precedes a Deny. An entry without policies removes its mapping.
absl::Status WriteMappingEntries(client::Client& client, const api::Identities::Mappings& changes);

}  // namespace ballast::admin
