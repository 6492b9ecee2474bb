// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "client/client_parts.h"
#include "gateway/admin/methods/identity_plan.h"
#include "gateway/admin/standby/entries.h"
#include "protos/admin_standby.pb.h"

// A directory user needs no key to log in, so a copy keeps the source's mappings only in its entries
// until it is promoted.

namespace ballast::admin::standby {

// Splits the records of a transfer so that a Deny is written first and removed last. Pure.
std::array<Entries, 3> OrderByDenies(const Entries& records, const Entries& before,
                                     const StoredIdentities& stored);

// The entry with the policies that a page with an empty range sends ahead. A later page brings the
// whole mapping, and reports its problems. Pure.
Entry AddDenies(Entry entry, const api::Identities::Mapping& denies, const std::string& source,
                const StoredIdentities& stored, const std::set<EntryName>& left_out);

// Ends a transfer that began with the entries `before`. The mappings go in one step, and after the
// keys are disabled, so that no Allow outlasts a Deny. A repetition completes it.
absl::Status WithdrawMappings(client::Client& client, const api::Identities::Mappings& withdrawn,
                              const Entries& before, absl::FunctionRef<absl::Status()> go_on);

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
