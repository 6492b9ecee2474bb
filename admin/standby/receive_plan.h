// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "admin/contract.h"
#include "admin/methods/identity/identity_plan.h"
#include "admin/standby/entries.h"
#include "catalog/buckets/bucket.h"
#include "protos/admin_identities.pb.h"
#include "protos/admin_standby.pb.h"

namespace ballast::admin::standby {

// What a copy changes when it receives settings. Pure.
//
// The source is not trusted. Whatever it sends, every key that it creates or changes is disabled and read-only, no mapping takes effect,
// and the store's own entries stay as they are, unless a demotion has handed them over.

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

// For all pages of a transfer.
// `caller_key` may be empty. It, its user, and their groups and policies are never changed. INVALID_ARGUMENT.
absl::StatusOr<ReceivePlan> PlanTransfer(const std::vector<api::ReceiveSettingsRequest>& pages,
                                         const StoredIdentities& stored, const Entries& entries,
                                         const std::string& caller_key);

// The records that mark, at a promotion, the identities that only this store has.
Entries PlanLocal(const StoredIdentities& stored, const Entries& entries);

// The records that let any source change the present identities, except the local ones and `caller_key`.
Entries PlanDemotion(const StoredIdentities& stored, const Entries& entries,
                     const std::string& caller_key);

// Some callers have rights at a copy before its promotion: its own users may have a source's policies and groups, and a demoted
// store still has its keys. So that none sees a part of a transfer, all that it changes is first made to deny everything. Pure.

// Denies everything. It exists only while a group is closed.
inline constexpr char kClosedGroupPolicy[] = "ballast-transfer-in-progress";

// Whether the plan changes several records that one request may depend on.
bool NeedsClosures(const ReceivePlan& plan, const StoredIdentities& stored);

// The changes that close them. Planning the same transfer again yields those that open them.
api::Identities PlanClosures(const ReceivePlan& plan, const StoredIdentities& stored);

// Keeps what a source's buckets give to a user or group from the copy's own ones of that name. Pure.

struct Namesakes {
  std::set<std::string> users;    // their name means somebody else at the source
  std::set<std::string> members;  // users that the source lacks, in a group whose name it has
};

// Two users of one name are the same if they share a key, or if they are equal and the copy's has no key.
Namesakes FindNamesakes(const StoredIdentities& stored, const Entries& entries,
                        const std::string& source);

// `bucket` has the source's settings, and an owner who is none of them.
void ExcludeNamesakes(const Namesakes& namesakes, s3::Bucket& bucket);

}  // namespace ballast::admin::standby
