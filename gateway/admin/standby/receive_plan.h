// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/admin/contract.h"
#include "gateway/admin/methods/identity_plan.h"
#include "gateway/admin/standby/entries.h"
#include "protos/admin_identities.pb.h"
#include "protos/admin_standby.pb.h"

// What a copy changes when it receives settings. Pure.
//
// The source is not trusted. Whatever it sends, every key that it creates or changes is disabled and read-only, no mapping takes effect,
// and the store's own entries stay as they are, unless a demotion has handed them over.

namespace ballast::admin::standby {

// To be written in this order, so that a repetition completes an interrupted one.
struct ReceivePlan {
  api::Identities revocations;  // disables what the source no longer has
  Entries records;              // those that differ from the stored ones
  api::Identities changes;      // as in IdentityPlan
  std::vector<api::BucketSettings> buckets;
  api::ReceiveSettingsResponse response;
  // Offered mappings, to take out of force before the above, and the directory users who lose them.
  api::Identities::Mappings withdrawn = {};
  std::vector<std::string> unmapped_users = {};
};

// `caller_key` may be empty. It, its user, and their groups and policies are never changed. INVALID_ARGUMENT.
absl::StatusOr<ReceivePlan> PlanReceive(const api::ReceiveSettingsRequest& request,
                                        const StoredIdentities& stored, const Entries& entries,
                                        const std::string& caller_key);
// The same for all pages of a transfer.
absl::StatusOr<ReceivePlan> PlanTransfer(const std::vector<api::ReceiveSettingsRequest>& pages,
                                         const StoredIdentities& stored, const Entries& entries,
                                         const std::string& caller_key);

// The records that mark, at a promotion, the identities that only this store has.
Entries PlanLocal(const StoredIdentities& stored, const Entries& entries);

// The records that let any source change the present identities, except the local ones and `caller_key`.
Entries PlanDemotion(const StoredIdentities& stored, const Entries& entries,
                     const std::string& caller_key);

// Hands over the keys that follow the source, if it has changed or removed them.
Entries WithRevokedKeysOffered(const std::vector<api::ReceiveSettingsRequest>& pages,
                               const StoredIdentities& stored, Entries entries);

}  // namespace ballast::admin::standby
