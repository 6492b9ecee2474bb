// SPDX-License-Identifier: Apache-2.0
#include <string>

#include "gateway/admin/standby/mappings.h"
#include "gateway/admin/standby/namesakes.h"
#include "gateway/admin/standby/receive_plan.h"

// Which identities are a store's own after a promotion or a demotion.

namespace ballast::admin::standby {
namespace {

// Empty records for all but the built-in policies and the users of OpenID providers.
Entries EntriesExceptKeys(const StoredIdentities& stored) {
  Entries all;
  for (const auto& [name, policy] : stored.policies) {
    if (!policy.built_in) all[{Kind::kPolicy, name}];
  }
  for (const auto& [name, group] : stored.groups) all[{Kind::kGroup, name}];
  for (const auto& [name, mapping] : stored.mappings) all[{Kind::kMapping, name}];
  for (const auto& [name, user] : stored.users) {
    if (IsTransferred(user)) all[{Kind::kUser, name}];
  }
  return all;
}

}  // namespace

Entries PlanLocal(const StoredIdentities& stored, const Entries& entries) {
  Entries local = EntriesExceptKeys(stored);
  for (const auto& [id, key] : stored.keys) local[{Kind::kKey, id}];
  for (const auto& [name, entry] : entries) local.erase(name);
  for (const std::string& user : FindNamesakes(stored, entries, "").users) {
    const auto found = entries.find({Kind::kUser, user});
    if (found != entries.end() && found->second.is_own())
      local[found->first] = {.generation = found->second.generation, .conflicts = true};
  }
  for (auto& [name, entry] : local) entry.state = Entry::State::kLocal;
  return local;
}

Entries PlanDemotion(const StoredIdentities& stored, const Entries& entries) {
  Entries offered = EntriesExceptKeys(stored);
  for (const auto& [id, key] : stored.keys) {
    const bool is_restricted = key.read_only || !key.buckets.empty() || !key.policy.empty();
    if (key.user.empty() ? is_restricted : IsTransferred(key, stored)) {
      offered[{Kind::kKey, id}];
    }
  }
  for (const auto& [name, entry] : entries) {
    if (entry.state == Entry::State::kLocal) offered.erase(name);
    if (entry.state == Entry::State::kLocal ||
        (entry.state == Entry::State::kShared && !offered.contains(name))) {
      continue;
    }
    Entry& record = offered[name] = entry.is_own() ? Entry() : entry;
    record.source.clear();
    record.generation = entry.generation;
  }
  for (auto& [name, entry] : offered) {
    entry.offered = name.kind == Kind::kMapping && stored.mappings.contains(name.name) &&
                    !HasOwnMapping(stored, entry);
  }
  return offered;
}

}  // namespace ballast::admin::standby
