// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/mappings.h"

#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/master/cache_age.h"
#include "common/base/status_macros.h"
#include "gateway/admin/methods/identity_transfer.h"
#include "gateway/s3/ldap/directory.h"

namespace ballast::admin::standby {
namespace {

// Why a received mapping cannot be put in force; empty if it can.
std::string MappingObstacle(const StoredIdentities& stored, const Entry& entry) {
  if (!entry.mapping.has_value()) return entry.conflicts ? "its record cannot be read" : "";
  if (HasOwnMapping(stored, entry)) return "this store has its own policies for that DN";
  const bool has_policies =
      absl::c_all_of(entry.mapping->policies().names(),
                     [&stored](const std::string& name) { return stored.policies.contains(name); });
  return has_policies && !entry.conflicts ? "" : "this store lacks the source's policy";
}

}  // namespace

std::string FindLackingDeny(const StoredIdentities& stored, const Entries& entries) {
  for (const auto& [name, entry] : entries) {
    if (name.kind != Kind::kMapping || entry.state != Entry::State::kReceived) continue;
    const bool only_allows = entry.mapping.has_value() && entry.mapping->only_allows();
    if (!only_allows && !MappingObstacle(stored, entry).empty()) return name.name;
  }
  return "";
}

bool HasReceivedLdap(const StoredIdentities& stored, const Entries& entries) {
  return absl::c_any_of(entries, [&stored](const auto& one) {
    if (one.second.state != Entry::State::kReceived) return false;
    const auto user = stored.users.find(one.first.name);
    return one.first.kind == Kind::kMapping ||
           (user != stored.users.end() && s3::ldap::IsDirectoryUser(user->second));
  });
}

bool HasOwnMapping(const StoredIdentities& stored, const Entry& entry) {
  if (!entry.mapping.has_value()) return false;
  const auto own = stored.mappings.find(MappingName(*entry.mapping));
  return own != stored.mappings.end() && !HasSamePolicies(own->second, *entry.mapping);
}

api::Identities PlanLdapPromotion(const StoredIdentities& stored, const Entries& entries,
                                  api::PromoteCopyResponse& response) {
  api::Identities changes;
  const std::string lacking = FindLackingDeny(stored, entries);
  for (const auto& [name, entry] : entries) {
    if (entry.state != Entry::State::kReceived) continue;
    if (entry.enables_user && stored.users.contains(name.name)) {
      api::Identities::User& user = *changes.add_users();
      user.set_name(name.name);
      user.set_disabled(false);
      *response.add_changes() = EntryMessage(name, "is enabled, with a policy of its own");
    }
    if (!entry.mapping.has_value()) continue;
    std::string obstacle = MappingObstacle(stored, entry);
    if (obstacle.empty() && stored.mappings.contains(name.name)) continue;
    if (obstacle.empty() && !lacking.empty()) obstacle = LacksDenyingMapping(lacking);
    const std::string policies = absl::StrJoin(entry.mapping->policies().names(), ", ");
    if (obstacle.empty()) {
      *changes.mutable_ldap()->add_mappings() = *entry.mapping;
      *response.add_changes() = EntryMessage(name, "gets the policies " + policies);
    } else {
      response.add_warnings(
          absl::StrCat("mapping '", name.name, "' does not get ", policies, ": ", obstacle));
    }
  }
  return changes;
}

absl::Status PromoteLdap(client::Client& client, const StoredIdentities& stored,
                         const Entries& entries, bool dry_run, api::PromoteCopyResponse& response) {
  const api::Identities changes = PlanLdapPromotion(stored, entries, response);
  if (changes.ByteSizeLong() == 0) return absl::OkStatus();
  if (s3::ldap::Directory(client).FindSettings().value_or(nullptr) == nullptr) {
    response.add_warnings(
        "directory users and their keys have no access until you run 'ballast integration add "
        "identity_ldap' at this store");
  }
  if (dry_run) return absl::OkStatus();
  // Every endpoint learns the buckets' policies, then the mappings, and then the keys.
  client::CacheAge::AwaitExpiry();
  RETURN_IF_ERROR(WriteIdentities(client, changes, stored, [] { return absl::OkStatus(); }));
  if (!stored.mappings.empty()) client::CacheAge::AwaitExpiry();
  return absl::OkStatus();
}

}  // namespace ballast::admin::standby
