// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/contract.h"
#include "admin/methods/identity/identity_plan.h"
#include "catalog/config/origins.h"
#include "client/public/client.h"
#include "protos/admin_identities.pb.h"

namespace ballast::admin {

absl::StatusOr<StoredIdentities> ReadIdentities(client::Client& client);

// The record of the mappings, as entries. Failure: that of s3::ldap::ChangeMappings.

// None has `only_allows`.
absl::StatusOr<MappingEntries> ReadMappingEntries(client::Client& client);
// In one step, so that no Allow precedes a Deny. An entry without policies removes its mapping.
absl::Status WriteMappingEntries(client::Client& client, const api::Identities::Mappings& changes);

struct UnreadableIdentities {
  std::set<std::string> policies;
  std::set<std::string> groups;
};
// For identities that leave the store: finds the policies and groups that `stored` lacks, and disables in it the users
// whom they may restrict. If they may restrict a directory user, it also removes all mappings.
absl::StatusOr<UnreadableIdentities> DisableUsersOfUnreadable(client::Client& client,
                                                              StoredIdentities& stored);

// Writes an IdentityPlan's changes, in an order in which no key works before all that restricts it is stored. An error of
// `go_on` stops it between two entries. Up to `writers_max` threads write entries of one kind, and call `go_on`.
absl::Status WriteIdentities(client::Client& client, const api::Identities& changes,
                             const StoredIdentities& stored,
                             absl::FunctionRef<absl::Status()> go_on, size_t writers_max = 1);

// Identities in the records of their origin. Pure.

// Such as "user alice".
std::string OriginName(const api::Identities::Policy& policy);
std::string OriginName(const api::Identities::Group& group);
std::string OriginName(const api::Identities::User& user);
std::string OriginName(const api::Identities::Mapping& mapping);
std::string OriginName(const api::Identities::Key& key);

// Of the fields that an entry of api::Identities sets, and never empty. Each member of a group is a field,
// "members NAME". A default value has an empty digest.
s3::FieldDigests DigestFields(const Message& entry);
s3::Supplied DigestIdentities(const api::Identities& identities);

// Omits fields, so that an import leaves their stored values. A named policy loses its text.
void OmitFields(Message& entry,
                absl::FunctionRef<bool(const std::string& field, const std::string& digest)> omits);

// As many as the limit of a request makes necessary.
std::vector<api::RecordOriginRequest> PlanOriginRequests(const std::string& source,
                                                         const s3::Supplied& changes);

// Moves each user's secret to an entry for the primary key.
void SplitPrimaryKeys(api::Identities& identities);

}  // namespace ballast::admin
