// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "client/client.h"
#include "gateway/admin/methods/identity_plan.h"
#include "gateway/admin/standby/entries.h"
#include "protos/admin_standby.pb.h"

// A directory user needs no key to log in, so a copy keeps the source's mappings only in its entries
// until it is promoted.

namespace ballast::admin::standby {

// Takes the offered mappings out of force, in one step. A repetition completes it.
absl::Status WithdrawMappings(client::Client& client, const api::Identities::Mappings& withdrawn,
                              absl::FunctionRef<absl::Status()> go_on);

// What a promotion puts in force. Adds the changes and warnings to `response`. Pure.
api::Identities PlanLdapPromotion(const StoredIdentities& stored, const Entries& entries,
                                  api::PromoteCopyResponse& response);

// Applies that plan, and warns if the store has no directory. A repetition completes it.
absl::Status PromoteLdap(client::Client& client, const StoredIdentities& stored,
                         const Entries& entries, bool dry_run, api::PromoteCopyResponse& response);

// The name of a mapping that may deny something, and cannot be put in force; empty if there is none.
std::string FindLackingDeny(const StoredIdentities& stored, const Entries& entries);
bool HasReceivedLdap(const StoredIdentities& stored, const Entries& entries);
// Whether the store has other policies of its own for the entry's DN.
bool HasOwnMapping(const StoredIdentities& stored, const Entry& entry);

}  // namespace ballast::admin::standby
