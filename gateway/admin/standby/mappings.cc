// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/mappings.h"

#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/master/cache_age.h"
#include "common/base/status_macros.h"
#include "gateway/admin/ldap/stored_mappings.h"
#include "gateway/admin/methods/identity_transfer.h"
#include "gateway/admin/standby/entry_records.h"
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

// Whether the DN is going to have all policies of another source's mapping.
bool CoversMapping(const StoredIdentities& stored, const Entry& entry,
                   const api::Identities::Mapping& other) {
  api::Identities::Mapping future;
  if (!entry.offered && stored.mappings.contains(MappingName(other))) {
    future = stored.mappings.at(MappingName(other));
  } else if (entry.state == Entry::State::kReceived && MappingObstacle(stored, entry).empty()) {
    future = entry.mapping.value_or(future);
  }
  return other.has_policies() &&
         absl::c_all_of(other.policies().names(), [&future](const std::string& policy) {
           return absl::c_linear_search(future.policies().names(), policy);
         });
}

void WarnOfOtherDenies(const StoredIdentities& stored, const Entry& entry,
                       api::PromoteCopyResponse& response) {
  for (const auto& [source, other] : entry.other_denies) {
    if (CoversMapping(stored, entry, other)) continue;
    response.add_warnings(
        absl::StrCat("mapping '", MappingName(other), "' lacks a Deny of the source ", source, ": ",
                     other.has_policies() ? absl::StrJoin(other.policies().names(), ", ")
                                          : "its policy is left out"));
  }
}

}  // namespace

absl::Status WithdrawMappings(client::Client& client, const api::Identities::Mappings& withdrawn,
                              absl::FunctionRef<absl::Status()> go_on) {
  RETURN_IF_ERROR(go_on());
  RETURN_IF_ERROR(WriteMappingEntries(client, withdrawn));
  ASSIGN_OR_RETURN(Entries entries, ReadEntries(client));
  for (auto& [name, entry] : entries) {
    if (!std::exchange(entry.offered, false)) continue;
    RETURN_IF_ERROR(go_on());
    RETURN_IF_ERROR(WriteEntry(client, name, entry));
  }
  return absl::OkStatus();
}

std::string FindLackingDeny(const StoredIdentities& stored, const Entries& entries) {
  for (const auto& [name, entry] : entries) {
    for (const auto& [source, other] : entry.other_denies) {
      if (!CoversMapping(stored, entry, other)) return name.name;
    }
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
  if (!entry.mapping.has_value() || entry.offered) return false;
  const auto own = stored.mappings.find(MappingName(*entry.mapping));
  return own != stored.mappings.end() && !HasSamePolicies(own->second, *entry.mapping);
}

api::Identities PlanLdapPromotion(const StoredIdentities& stored, const Entries& entries,
                                  api::PromoteCopyResponse& response) {
  api::Identities changes;
  const std::string lacking = FindLackingDeny(stored, entries);
  for (const auto& [name, entry] : entries) {
    WarnOfOtherDenies(stored, entry, response);
    if (entry.state != Entry::State::kReceived) continue;
    if (entry.enables_user && stored.users.contains(name.name)) {
      api::Identities::User& user = *changes.add_users();
      user.set_name(name.name);
      user.set_disabled(false);
      *response.add_changes() = EntryMessage(name, "is enabled, with a policy of its own");
    }
    if (!entry.mapping.has_value()) continue;
    std::string obstacle = MappingObstacle(stored, entry);
    if (obstacle.empty() && !entry.offered && stored.mappings.contains(name.name)) continue;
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
