// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/closures.h"

#include <string>

#include "gateway/s3/model/unreadable_records.h"

namespace ballast::admin::standby {
namespace {

// New keys are disabled, and a new user has no other, but one of a directory can log in.
api::Identities ChangesInUse(const ReceivePlan& plan, const StoredIdentities& stored) {
  api::Identities used;
  for (const api::Identities* const part : {&plan.changes, &plan.revocations}) {
    used.mutable_policies()->MergeFrom(part->policies());
    used.mutable_groups()->MergeFrom(part->groups());
    for (const api::Identities::User& user : part->users()) {
      if (stored.users.contains(user.name()) || user.has_ldap()) *used.add_users() = user;
    }
    for (const api::Identities::Key& key : part->keys()) {
      const auto before = stored.keys.find(key.id());
      if (before != stored.keys.end() && !before->second.disabled) *used.add_keys() = key;
    }
  }
  return used;
}

}  // namespace

bool NeedsClosures(const ReceivePlan& plan, const StoredIdentities& stored) {
  const api::Identities used = ChangesInUse(plan, stored);
  const int of_users = used.users().empty() ? 0 : 1;  // a request has one
  const int shared = used.policies_size() + used.groups_size();
  // A promotion that abandons the transfer still puts the buckets' entries in force.
  const bool has_bucket =
      !plan.records.empty() && plan.records.rbegin()->first.kind == Kind::kBucket;
  return !used.keys().empty() || shared + of_users > 1 || (shared > 0 && has_bucket);
}

api::Identities PlanClosures(const ReceivePlan& plan, const StoredIdentities& stored) {
  api::Identities closures = ChangesInUse(plan, stored);
  if (!closures.groups().empty()) closures.add_policies()->set_name(kClosedGroupPolicy);
  for (api::Identities::Policy& policy : *closures.mutable_policies()) {
    policy.set_policy(s3::kDenyAllPolicy);
  }
  for (api::Identities::Group& group : *closures.mutable_groups()) {
    group.set_disabled(false);  // a disabled group denies nothing
    group.mutable_policies()->add_names(kClosedGroupPolicy);
  }
  for (const std::string& name : plan.unmapped_users) closures.add_users()->set_name(name);
  for (api::Identities::User& user : *closures.mutable_users()) user.set_disabled(true);
  return closures;
}

}  // namespace ballast::admin::standby
