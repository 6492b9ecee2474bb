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

bool IsUnrestrictedKey(const client::AccessKey& key) {
  return key.user.empty() && !key.read_only && key.buckets.empty() && key.policy.empty();
}

// A standby needs its administrators, so their keys are not handed over like the others.
void AddFollowingKeys(const StoredIdentities& stored, const Entries& entries,
                      const std::string& caller_key, Entries& offered) {
  for (const auto& [id, key] : stored.keys) {
    if (!IsUnrestrictedKey(key)) continue;
    const auto found = entries.find({Kind::kKey, id});
    const bool is_new = found == entries.end();
    Entry entry = is_new ? Entry{.state = Entry::State::kLocal} : found->second;
    if (!is_new && !entry.follows && entry.state != Entry::State::kShared) continue;
    if (!entry.follows && id == caller_key) continue;
    entry.follows = id != caller_key;
    offered[{Kind::kKey, id}] = entry;
  }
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

Entries PlanDemotion(const StoredIdentities& stored, const Entries& entries,
                     const std::string& caller_key) {
  Entries offered = EntriesExceptKeys(stored);
  for (const auto& [id, key] : stored.keys) {
    if (!IsUnrestrictedKey(key) && IsTransferred(key, stored)) offered[{Kind::kKey, id}];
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
  AddFollowingKeys(stored, entries, caller_key, offered);
  return offered;
}

Entries WithRevokedKeysOffered(const std::vector<api::ReceiveSettingsRequest>& pages,
                               const StoredIdentities& stored, Entries entries) {
  const auto offer = [&entries](const std::string& id) {
    const auto entry = entries.find({Kind::kKey, id});
    if (entry != entries.end() && entry->second.follows)
      entry->second = {.generation = entry->second.generation};
  };
  for (const api::ReceiveSettingsRequest& page : pages) {
    for (const api::StandbyEntry& removed : page.left_out()) {
      if (removed.kind() == KindText(Kind::kKey)) offer(removed.name());
    }
    for (const api::Identities::Key& sent : page.identities().keys()) {
      const auto own = stored.keys.find(sent.id());
      if (own == stored.keys.end()) continue;
      client::AccessKey changed = own->second;
      ApplyEntry(sent, changed);
      if (changed != own->second || NewKey(sent).user != changed.user) offer(sent.id());
    }
  }
  return entries;
}

}  // namespace ballast::admin::standby
