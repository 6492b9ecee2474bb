// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/identity/identity_plan.h"

#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "admin/rate_limits.h"
#include "catalog/documents/setting_plan.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "s3/auth/sessions.h"
#include "s3/integrations/ldap/person.h"

namespace ballast::admin {
namespace {

using Identities = api::Identities;

template <typename... Parts>
absl::Status Problem(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(parts...));
}

std::vector<std::string> SortedNames(const Identities::Names& list) {
  std::vector<std::string> names(list.names().begin(), list.names().end());
  client::NormalizeNames(names);
  return names;
}

void SetNames(const std::vector<std::string>& names, Identities::Names& list) {
  list.mutable_names()->Add(names.begin(), names.end());
}

template <typename Value>
const Value* FindStored(const std::map<std::string, Value>& stored, const std::string& name) {
  const auto found = stored.find(name);
  return found == stored.end() ? nullptr : &found->second;
}

// Goes through the kinds in the order in which they refer to each other.
class IdentityPlanner {
 public:
  IdentityPlanner(const Identities& wanted, const StoredIdentities& stored, Reach reach,
                  bool refreshes_ldap)
      : wanted_(wanted), stored_(stored), reach_(reach), refreshes_ldap_(refreshes_ldap) {
    for (const auto& entry : wanted.ldap().mappings()) ++mentions_[{"mapping", MappingName(entry)}];
    for (const auto& [id, key] : stored.keys) {
      if (refreshes_ldap && !key.disabled) active_users_.insert(key.user);
    }
    for (const auto& entry : wanted.policies()) ++mentions_[{"policy", entry.name()}];
    for (const auto& entry : wanted.groups()) ++mentions_[{"group", entry.name()}];
    for (const auto& entry : wanted.keys()) ++mentions_[{"key", entry.id()}];
    for (const auto& entry : wanted.users()) {
      ++mentions_[{"user", entry.name()}];
      if (entry.has_secret()) ++mentions_[{"key", entry.name()}];
    }
    for (const auto& [name, user] : stored.users) {
      if (!user.email.empty()) emails_[absl::AsciiStrToLower(user.email)] = name;
    }
  }

  IdentityPlan Plan() && {
    for (const auto& entry : wanted_.policies()) Settle("policy", entry.name(), PlanPolicy(entry));
    for (const auto& entry : wanted_.groups()) {
      Settle("group", entry.name(), PlanGroup(entry));
      for (const std::string& member : entry.members()) joins_[member].push_back(entry.name());
    }
    PlanMappings();
    for (const auto& entry : wanted_.users()) Settle("user", entry.name(), PlanUser(entry));
    for (const auto& [name, groups] : joins_) {
      if (mentions_.contains({"user", name})) continue;
      Identities::User member;
      member.set_name(name);
      if (stored_.users.contains(name)) {
        Settle("user", name, PlanUser(member));
      } else {
        Settle("group", groups.front(), Problem("no such user: '", name, "'"));
      }
    }
    for (const auto& entry : wanted_.keys()) Settle("key", entry.id(), PlanKey(entry));
    for (const std::string& id : wanted_.removed_users().names()) PlanRemovedUser(id);
    return std::move(plan_);
  }

 private:
  using Name = std::pair<std::string, std::string>;  // kind and name
  enum class Effect { kNone, kCreate, kUpdate };

  template <typename Value>
  static Effect EffectOf(const Value* before, const Value& after) {
    return before == nullptr ? Effect::kCreate : *before == after ? Effect::kNone : Effect::kUpdate;
  }

  void Settle(const std::string& kind, const std::string& name,
              const absl::StatusOr<Effect>& effect) {
    api::ImportIdentitiesResponse& report = plan_.report;
    if (effect.ok() && *effect == Effect::kNone)
      return report.set_unchanged(report.unchanged() + 1);
    auto& entry = *(!effect.ok()                 ? report.add_problems()
                    : *effect == Effect::kCreate ? report.add_created()
                                                 : report.add_updated());
    entry.set_kind(kind);
    entry.set_name(name);
    entry.set_problem(std::string(effect.status().message()));
    if (!effect.ok()) left_out_.insert({kind, name});
  }

  absl::Status CheckOnce(const Name& name) const {
    const auto found = mentions_.find(name);
    return found != mentions_.end() && found->second > 1
               ? Problem("the ", name.first, " is given twice")
               : absl::OkStatus();
  }

  absl::Status CheckReference(const Name& name, bool is_stored) const {
    if (left_out_.contains(name)) return Problem(name.first, " '", name.second, "' has a problem");
    return is_stored || mentions_.contains(name)
               ? absl::OkStatus()
               : Problem("no such ", name.first, ": '", name.second, "'");
  }

  absl::Status CheckPolicies(const Identities::Names& list) const {
    for (const std::string& name : list.names())
      RETURN_IF_ERROR(CheckReference({"policy", name}, stored_.policies.contains(name)));
    return absl::OkStatus();
  }

  absl::StatusOr<Effect> PlanPolicy(const Identities::Policy& entry) {
    RETURN_IF_ERROR(CheckOnce({"policy", entry.name()}));
    RETURN_IF_ERROR(client::ValidatePolicyName(entry.name()));
    RETURN_IF_ERROR(s3::iam::ParseNamedPolicy(entry.policy()).status());
    const client::NamedPolicy* const before = FindStored(stored_.policies, entry.name());
    if (before != nullptr && s3::setting::IsEquivalent(before->text, entry.policy()))
      return Effect::kNone;
    *plan_.changes.add_policies() = entry;
    return before == nullptr ? Effect::kCreate : Effect::kUpdate;
  }

  absl::StatusOr<Effect> PlanGroup(const Identities::Group& entry) {
    RETURN_IF_ERROR(CheckOnce({"group", entry.name()}));
    RETURN_IF_ERROR(client::ValidateGroupName(entry.name()));
    RETURN_IF_ERROR(CheckPolicies(entry.policies()));
    const client::UserGroup* const before = FindStored(stored_.groups, entry.name());
    client::UserGroup after = before == nullptr ? client::UserGroup() : *before;
    ApplyEntry(entry, after);
    const Effect effect = EffectOf(before, after);
    if (effect != Effect::kNone) *plan_.changes.add_groups() = entry;
    return effect;
  }

  absl::Status CheckMapping(const Identities::Mapping& entry) const {
    RETURN_IF_ERROR(s3::ldap::NormalizeDn(entry.dn()).status());
    RETURN_IF_ERROR(CheckOnce({"mapping", MappingName(entry)}));
    return entry.has_policies() ? CheckPolicies(entry.policies()) : Problem("it needs 'policies'");
  }

  absl::StatusOr<Effect> PlanMapping(const Identities::Mapping& entry, const std::string& lacking) {
    RETURN_IF_ERROR(CheckMapping(entry));
    const Identities::Mapping* const before = FindStored(stored_.mappings, MappingName(entry));
    if (HasSamePolicies(entry, before == nullptr ? Identities::Mapping() : *before))
      return Effect::kNone;
    if (!lacking.empty()) return Problem(LacksDenyingMapping(lacking));
    *plan_.changes.mutable_ldap()->add_mappings() = entry;
    return before == nullptr ? Effect::kCreate : Effect::kUpdate;
  }

  void PlanMappings() {
    std::string lacking;
    for (const auto& entry : wanted_.ldap().mappings()) {
      if (!entry.only_allows() && !CheckMapping(entry).ok()) lacking = MappingName(entry);
    }
    for (const auto& entry : wanted_.ldap().mappings())
      Settle("mapping", MappingName(entry), PlanMapping(entry, lacking));
  }

  // Clears the entry's `ldap` where this store's own knowledge of the directory takes precedence.
  absl::Status PlanProvider(Identities::User& entry, const client::User* before) const {
    if (!entry.has_ldap()) {
      return before == nullptr || before->provider.empty() ? absl::OkStatus()
                                                           : SetByProvider(*before);
    }
    RETURN_IF_ERROR(CheckLdapUser(entry));
    if (joins_.contains(entry.name())) return SetByProvider(NewUser(entry));
    for (const std::string& name : MappingNamesOf(entry.ldap()))
      RETURN_IF_ERROR(CheckReference({"mapping", name}, /*is_stored=*/true));
    if (before == nullptr) return absl::OkStatus();
    if (!s3::ldap::IsDirectoryUser(*before)) return Problem("a local user has this name");
    if (refreshes_ldap_ && !active_users_.contains(entry.name())) return absl::OkStatus();
    const std::string id = s3::ldap::PersonOf(*before).id;
    if (!id.empty() && !entry.ldap().id().empty() && id != entry.ldap().id())
      return Problem("another person has the DN '", before->subject, "' here");
    entry.clear_ldap();
    return absl::OkStatus();
  }

  absl::StatusOr<Effect> PlanUser(Identities::User entry) {
    const std::string& name = entry.name();
    RETURN_IF_ERROR(CheckOnce({"user", name}));
    const client::User* const before = FindStored(stored_.users, name);
    RETURN_IF_ERROR(PlanProvider(entry, before));
    RETURN_IF_ERROR(CheckPolicies(entry.policies()));
    std::vector<std::string> groups = SortedNames(entry.groups());
    const auto* const joined = FindStored(joins_, name);
    if (joined != nullptr) groups.insert(groups.end(), joined->begin(), joined->end());
    for (const std::string& group : groups)
      RETURN_IF_ERROR(CheckReference({"group", group}, stored_.groups.contains(group)));
    if (joined != nullptr) {
      if (!entry.has_groups() && before != nullptr)
        SetNames(before->groups, *entry.mutable_groups());
      SetNames(*joined, *entry.mutable_groups());
    }
    client::User after = before == nullptr ? NewUser(entry) : *before;
    ApplyEntry(entry, after);
    RETURN_IF_ERROR(client::ValidateUser(after));
    if (!after.policy.empty() && (before == nullptr || after.policy != before->policy))
      RETURN_IF_ERROR(s3::iam::ParsePolicy(after.policy).status());
    if (!after.email.empty()) {
      const std::string& holder =
          emails_.try_emplace(absl::AsciiStrToLower(after.email), name).first->second;
      if (holder != name) return Problem("user '", holder, "' already has this email address");
    }
    Effect effect = EffectOf(before, after);
    const bool writes_user = effect != Effect::kNone;
    if (entry.has_secret()) {
      Identities::Key primary;
      primary.set_id(name);
      primary.set_user(name);
      primary.set_secret(entry.secret());
      ASSIGN_OR_RETURN(const Effect on_key, PlanKey(primary));
      if (effect == Effect::kNone && on_key != Effect::kNone) effect = Effect::kUpdate;
    }
    if (writes_user) *plan_.changes.add_users() = std::move(entry);
    return effect;
  }

  void PlanRemovedUser(const std::string& id) {
    const std::string name(s3::iam::NameOfAccount(id));
    const uint32_t incarnation = s3::iam::IncarnationOfAccount(id);
    if (!client::CanBeUser(name) || id != s3::iam::AccountId(name, incarnation))
      return Settle("user", id, Problem("this is not the id of a removed user"));
    const client::RemovedUser* const known = FindStored(stored_.removed_users, name);
    if (known == nullptr || known->incarnation < incarnation)
      plan_.changes.mutable_removed_users()->add_names(id);
  }

  absl::StatusOr<Effect> PlanKey(const Identities::Key& entry) {
    const std::string& id = entry.id();
    RETURN_IF_ERROR(CheckOnce({"key", id}));
    if (id.empty() || entry.user().empty()) return Problem("a key needs an id and a user");
    client::AccessKey after = NewKey(entry);
    const client::User* const user = FindStored(stored_.users, after.user);
    if (after.user.empty()) {
      if (reach_ != Reach::kStore) return StoreKeyDenied();
    } else {
      RETURN_IF_ERROR(CheckReference({"user", after.user}, user != nullptr));
      if (user != nullptr && !IsTransferred(*user)) return SetByProvider(*user);
      if (s3::IsLoginKey(id)) return Problem("this id is reserved for logins");
    }
    const client::AccessKey* before = FindStored(stored_.keys, id);
    if (before != nullptr && before->user != after.user) return KeyOfAnotherAccount(id);
    // A key that a removed user left behind goes when the user is created.
    if (!after.user.empty() && user == nullptr) before = nullptr;
    const client::User* const namesake = FindStored(stored_.users, id);
    if (before == nullptr && id != after.user && namesake != nullptr && namesake->minio_rules)
      return Problem("'", id, "' is the name of a user");
    if (before != nullptr) after = *before;
    ApplyEntry(entry, after);
    if (after.secret.empty()) return Problem("the key needs a secret");
    RETURN_IF_ERROR(client::ValidateAdoptedKey(after));
    RETURN_IF_ERROR(CheckKeyPolicy(entry.policy()));
    const Effect effect = EffectOf(before, after);
    if (effect != Effect::kNone) *plan_.changes.add_keys() = entry;
    return effect;
  }

  const Identities& wanted_;
  const StoredIdentities& stored_;
  const Reach reach_;
  const bool refreshes_ldap_;
  std::set<std::string> active_users_;
  std::map<Name, int> mentions_;
  std::set<Name> left_out_;
  std::map<std::string, std::vector<std::string>> joins_;  // groups by member
  std::map<std::string, std::string> emails_;              // users by lower-case address
  IdentityPlan plan_;
};

void DescribeUser(const client::User& user, Identities::User& entry) {
  entry.set_name(user.name);
  entry.set_disabled(user.disabled);
  SetNames(user.policies, *entry.mutable_policies());
  SetNames(user.groups, *entry.mutable_groups());
  entry.set_minio_rules(user.minio_rules);
  entry.set_create_buckets(user.creates_buckets);
  entry.set_manage_keys(user.manages_keys);
  entry.set_display_name(user.display_name);
  entry.set_email(user.email);
  entry.set_policy(user.policy);
  if (user.incarnation != 0) entry.set_incarnation(user.incarnation);
  if (user.limits.any()) *entry.mutable_limits() = LimitsMessage(user.limits);
  if (!s3::ldap::IsDirectoryUser(user)) return;
  *entry.mutable_ldap() = DescribeLdapUser(user);
  entry.clear_display_name();
}

// Whether a user's `secret` says all about it.
bool IsPlainPrimaryKey(const client::AccessKey& key) {
  return !key.secret.empty() &&
         key == client::AccessKey{key.user, key.secret, false, {}, key.created_unix_ms, key.user};
}

}  // namespace

absl::Status CheckKeyPolicy(const std::string& text) {
  return text.empty() ? absl::OkStatus() : s3::iam::ParseNamedPolicy(text).status();
}

absl::Status KeyOfAnotherAccount(const std::string& id) {
  return absl::AlreadyExistsError(absl::StrCat("access key '", id, "' belongs to another account"));
}

bool IsTransferred(const client::User& user) {
  return user.provider.empty() || s3::ldap::IsDirectoryUser(user);
}

bool IsTransferred(const client::AccessKey& key, const StoredIdentities& stored) {
  const client::User* const user = FindStored(stored.users, key.user);
  return key.user.empty() || (user != nullptr && IsTransferred(*user) && !s3::IsLoginKey(key.id));
}

absl::Status SetByProvider(const client::User& user) {
  if (s3::ldap::IsDirectoryUser(user)) {
    return absl::FailedPreconditionError(
        absl::StrCat("user '", user.name,
                     "' gets groups from the directory, and policies from 'ballast ldap attach'"));
  }
  return absl::FailedPreconditionError(
      absl::StrCat("user '", user.name, "' gets policies and groups from the OpenID provider '",
                   user.provider, "'"));
}

absl::Status StoreKeyDenied() {
  return absl::PermissionDeniedError(
      "the keys of the store's own account need an unrestricted key of that account");
}

IdentityPlan PlanIdentities(const Identities& wanted, const StoredIdentities& stored, Reach reach,
                            bool refreshes_ldap) {
  return IdentityPlanner(wanted, stored, reach, refreshes_ldap).Plan();
}

void ApplyEntry(const Identities::Group& entry, client::UserGroup& group) {
  if (entry.has_disabled()) group.disabled = entry.disabled();
  if (entry.has_policies()) group.policies = SortedNames(entry.policies());
}

void ApplyEntry(const Identities::User& entry, client::User& user) {
  if (entry.has_ldap()) user.claims = UserOfLdapEntry(entry.ldap()).claims;
  if (entry.has_disabled()) user.disabled = entry.disabled();
  if (entry.has_policies()) user.policies = SortedNames(entry.policies());
  if (entry.has_groups()) user.groups = SortedNames(entry.groups());
  if (entry.has_minio_rules()) user.minio_rules = entry.minio_rules();
  if (entry.has_create_buckets()) user.creates_buckets = entry.create_buckets();
  if (entry.has_manage_keys()) user.manages_keys = entry.manage_keys();
  if (entry.has_display_name())
    user.display_name = entry.display_name().empty() ? user.name : entry.display_name();
  if (entry.has_email()) user.email = entry.email();
  if (entry.has_policy() && !s3::setting::IsEquivalent(user.policy, entry.policy()))
    user.policy = entry.policy();
  if (entry.has_incarnation()) user.incarnation = entry.incarnation();
  user.limits = MergeLimits(entry.limits(), user.limits);
}

void ApplyEntry(const Identities::Key& entry, client::AccessKey& key) {
  if (entry.has_secret()) key.secret = entry.secret();
  if (entry.has_disabled()) key.disabled = entry.disabled();
  if (entry.has_name()) key.name = entry.name();
  if (entry.has_description()) key.description = entry.description();
  if (entry.has_policy() && !s3::setting::IsEquivalent(key.policy, entry.policy()))
    key.policy = entry.policy();
  if (entry.has_expires_unix_ms()) key.expires_unix_ms = entry.expires_unix_ms();
  if (entry.has_read_only()) key.read_only = entry.read_only();
  if (entry.has_buckets())
    key.buckets.assign(entry.buckets().names().begin(), entry.buckets().names().end());
}

client::User NewUser(const Identities::User& entry) {
  if (entry.has_ldap()) return UserOfLdapEntry(entry.ldap());
  client::User user;
  user.name = entry.name();
  user.manages_keys = entry.minio_rules();
  return user;
}

client::AccessKey NewKey(const Identities::Key& entry) {
  client::AccessKey key;
  key.id = entry.id();
  if (entry.user() != s3::iam::kStoreAccount) key.user = entry.user();
  return key;
}

void DescribeKey(const client::AccessKey& key, Identities::Key& entry) {
  entry.set_id(key.id);
  entry.set_user(key.user.empty() ? s3::iam::kStoreAccount : key.user);
  if (!key.secret.empty()) entry.set_secret(key.secret);
  entry.set_disabled(key.disabled);
  entry.set_name(key.name);
  entry.set_description(key.description);
  entry.set_policy(key.policy);
  entry.set_expires_unix_ms(key.expires_unix_ms);
  entry.set_read_only(key.read_only);
  SetNames(key.buckets, *entry.mutable_buckets());
}

Identities DescribeIdentities(const StoredIdentities& stored, Reach reach) {
  Identities all;
  for (const auto& [name, policy] : stored.policies) {
    if (policy.built_in) continue;
    Identities::Policy& entry = *all.add_policies();
    entry.set_name(name);
    entry.set_policy(policy.text);
  }
  std::map<std::string, Identities::Group*> groups;
  for (const auto& [name, group] : stored.groups) {
    Identities::Group& entry = *(groups[name] = all.add_groups());
    entry.set_name(name);
    entry.set_disabled(group.disabled);
    SetNames(group.policies, *entry.mutable_policies());
  }
  for (const auto& [name, mapping] : stored.mappings) *all.mutable_ldap()->add_mappings() = mapping;
  std::map<std::string, Identities::User*> users;
  for (auto [name, user] : stored.users) {
    if (!IsTransferred(user)) continue;
    std::erase_if(user.groups, [&](const std::string& group) { return !groups.contains(group); });
    std::erase_if(user.policies,
                  [&](const std::string& policy) { return !stored.policies.contains(policy); });
    DescribeUser(user, *(users[name] = all.add_users()));
    for (const std::string& group : user.groups) groups[group]->add_members(name);
  }
  for (const auto& [id, key] : stored.keys) {
    if (key.user.empty() ? reach != Reach::kStore : !IsTransferred(key, stored)) continue;
    if (IsPlainPrimaryKey(key)) {
      users[key.user]->set_secret(key.secret);
    } else {
      DescribeKey(key, *all.add_keys());
    }
  }
  for (const auto& [name, user] : stored.removed_users)
    all.mutable_removed_users()->add_names(s3::iam::AccountId(name, user.incarnation));
  return all;
}

}  // namespace ballast::admin
