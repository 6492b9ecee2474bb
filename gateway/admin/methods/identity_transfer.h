// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "gateway/admin/contract.h"
#include "gateway/admin/methods/identity_plan.h"

namespace ballast::admin {

absl::StatusOr<StoredIdentities> ReadIdentities(client::Client& client);

struct UnreadableIdentities {
  std::set<std::string> policies;
  std::set<std::string> groups;
};
// For identities that leave the store: finds the policies and groups that `stored` lacks, and disables in it the users
// whom they may restrict. If they may restrict a directory user, it also removes all mappings.
absl::StatusOr<UnreadableIdentities> DisableUsersOfUnreadable(client::Client& client,
                                                              StoredIdentities& stored);

// Writes an IdentityPlan's changes, in an order in which no key works before all that restricts it is stored. An error of
// `go_on` stops it between two entries.
absl::Status WriteIdentities(client::Client& client, const api::Identities& changes,
                             const StoredIdentities& stored,
                             absl::FunctionRef<absl::Status()> go_on);

}  // namespace ballast::admin
