// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/namesakes.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "gateway/s3/ldap/person.h"
#include "gateway/s3/policy/account_ids.h"
#include "gateway/s3/policy/grants.h"
#include "gateway/s3/policy/policy.h"

namespace ballast::admin::standby {
namespace {

Entry RecordOrLocal(const Entries& entries, const EntryName& name) {
  const auto found = entries.find(name);
  return found == entries.end() ? Entry{.state = Entry::State::kLocal} : found->second;
}

void AddToNameList(std::set<std::string> names, std::string& list) {
  for (const absl::string_view name : absl::StrSplit(list, ' ', absl::SkipEmpty()))
    names.emplace(name);
  list = absl::StrJoin(names, " ");
}

}  // namespace

Namesakes FindNamesakes(const StoredIdentities& stored, const Entries& entries,
                        const std::string& source) {
  using State = Entry::State;
  std::map<std::string, std::set<State>> key_states;  // by user
  for (const auto& [id, key] : stored.keys)
    key_states[key.user].insert(RecordOrLocal(entries, {Kind::kKey, id}).state);
  const auto is_named_at_source = [&entries](const std::string& group) {
    const Entry entry = RecordOrLocal(entries, {Kind::kGroup, group});
    return entry.conflicts || entry.state == State::kShared;
  };
  Namesakes namesakes;
  for (const auto& [name, user] : stored.users) {
    const Entry entry = RecordOrLocal(entries, {Kind::kUser, name});
    const std::set<State>& keys = key_states[name];
    const bool is_sent = !entry.is_own() && (entry.source.empty() || entry.source == source);
    if (is_sent || keys.contains(State::kShared)) continue;
    // The same person can log in to both stores.
    if (s3::ldap::IsDirectoryUser(user) && !entry.conflicts) continue;
    const bool is_equal = entry.state == State::kShared || keys.contains(State::kReceived);
    // Objects keep their grants to a user whom the source has removed.
    const auto removed = stored.removed_users.find(name);
    if (entry.conflicts || (is_equal && keys.contains(State::kLocal)) ||
        (removed != stored.removed_users.end() &&
         removed->second.incarnation >= user.incarnation)) {
      namesakes.users.insert(name);
    } else if (entry.state != State::kShared && absl::c_any_of(user.groups, is_named_at_source)) {
      namesakes.members.insert(name);
    }
  }
  return namesakes;
}

void ExcludeNamesakes(const Namesakes& namesakes, s3::Bucket& bucket) {
  const auto is_namesake = [&](const std::string& name) { return namesakes.users.contains(name); };
  AddToNameList(namesakes.users, bucket.namesakes);
  if (auto grants = s3::iam::DecodeGrants(bucket.acl)) {
    for (s3::iam::Grant& grant : *grants) {
      const std::string name(s3::iam::NameOfAccount(grant.grantee));
      if (is_namesake(name)) grant.grantee = s3::iam::NobodysId(name);
    }
    bucket.acl = s3::iam::EncodeGrants(*grants);
  }
  bucket.policy = s3::iam::RevokePrincipals(bucket.policy, is_namesake);
  const auto policy = s3::iam::LoadPolicy(bucket.policy, bucket.name);
  if (policy == nullptr || !policy->needs_context) return;
  AddToNameList(namesakes.users, bucket.policy_strangers);
  AddToNameList(namesakes.members, bucket.policy_strangers);
}

}  // namespace ballast::admin::standby
