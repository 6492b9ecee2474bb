// SPDX-License-Identifier: Apache-2.0
#include "admin/standby/receive_plan.h"

#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "admin/rate_limits.h"
#include "admin/standby/bucket_settings.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "catalog/records/unreadable_records.h"
#include "common/base/status_macros.h"
#include "s3/integrations/ldap/person.h"

namespace ballast::admin::standby {
namespace {

using Identities = api::Identities;

constexpr char kKeptReason[] = "the destination has a different one of its own, and keeps it";

EntryName NameOf(const Identities::Policy& policy) { return {Kind::kPolicy, policy.name()}; }
EntryName NameOf(const Identities::Group& group) { return {Kind::kGroup, group.name()}; }
EntryName NameOf(const Identities::User& user) { return {Kind::kUser, user.name()}; }
EntryName NameOf(const Identities::Key& key) { return {Kind::kKey, key.id()}; }

void Append(const Identities::Policy& policy, Identities& to) { *to.add_policies() = policy; }
// Members and secrets would reach entries other than the named one.
void Append(const Identities::Group& group, Identities& to) {
  Identities::Group& added = *to.add_groups() = group;
  added.clear_members();
  added.set_disabled(group.disabled());  // an omitted field would keep its closure
  added.mutable_policies();
}
void Append(const Identities::User& user, Identities& to) {
  Identities::User& added = *to.add_users() = user;
  added.clear_secret();
  added.set_disabled(user.disabled());
  if (user.has_ldap()) {  // so that HasRightsWithoutMapping sees all that the user will have
    added.set_policy(user.policy());
    added.set_create_buckets(user.create_buckets());
    added.set_minio_rules(user.minio_rules());
  }
  added.set_incarnation(user.incarnation());  // also 0, which the source omits
  *added.mutable_limits() = LimitsMessage(MergeLimits(user.limits()));  // likewise
}
void Append(const Identities::Key& key, Identities& to) { *to.add_keys() = key; }

template <typename Names>
void AddNames(Kind kind, const Names& names, std::set<EntryName>& to) {
  for (const std::string& name : names) to.insert({kind, name});
}

template <typename Item>
std::set<EntryName> ReferencesOf(const Item& item) {
  std::set<EntryName> names;
  if constexpr (requires { item.policies(); }) {
    AddNames(Kind::kPolicy, item.policies().names(), names);
  }
  if constexpr (requires { item.groups(); }) AddNames(Kind::kGroup, item.groups().names(), names);
  if constexpr (requires { item.user(); }) names.insert({Kind::kUser, item.user()});
  if constexpr (requires { item.ldap(); })
    AddNames(Kind::kMapping, MappingNamesOf(item.ldap()), names);
  return names;
}

// A login would give the user these rights before the promotion.
bool HasRightsWithoutMapping(const Identities::User& user) {
  return user.has_ldap() && !user.disabled() &&
         (!user.policy().empty() || user.create_buckets() || !user.minio_rules());
}

template <typename Visit>
void ForEachEntry(const Identities& identities, const Visit& visit) {
  for (const auto& item : identities.policies()) visit(item);
  for (const auto& item : identities.groups()) visit(item);
  for (const auto& item : identities.users()) visit(item);
  for (const auto& item : identities.keys()) visit(item);
}

Entry RecordOrLocal(const Entries& entries, const EntryName& name) {
  const auto found = entries.find(name);
  return found == entries.end() ? Entry{.state = Entry::State::kLocal} : found->second;
}

class ReceivePlanner {
 public:
  ReceivePlanner(const std::vector<api::ReceiveSettingsRequest>& pages,
                 const StoredIdentities& stored, const Entries& entries)
      : pages_(pages), stored_(stored), entries_(entries) {
    for (const api::ReceiveSettingsRequest& page : pages) request_.MergeFrom(page);
  }

  absl::StatusOr<ReceivePlan> Plan(const std::string& caller_key) && {
    for (const api::StandbyEntry& entry : request_.left_out()) {
      ASSIGN_OR_RETURN(EntryName name, ParseEntryName(entry.kind(), entry.name()));
      left_out_.insert(std::move(name));
    }
    FindOwn(caller_key);
    RETURN_IF_ERROR(CompareOwn());
    PlanMappings();
    RETURN_IF_ERROR(PlanOthers());
    for (const api::BucketSettings& settings : request_.buckets()) PlanBucket(settings);
    for (const api::ReceiveSettingsRequest& page : pages_) RETURN_IF_ERROR(PlanAbsent(page));
    if (!offered_.empty()) PlanWithdrawal();
    ReportKeysOfNamesakes();
    return std::move(plan_);
  }

 private:
  bool MayChange(const Entry& entry) const {
    return !entry.is_own() && (entry.source.empty() || entry.source == request_.source());
  }
  bool IsReceived(const EntryName& name) const {
    const auto found = entries_.find(name);
    return found != entries_.end() && MayChange(found->second);
  }

  void FindOwn(const std::string& caller_key) {
    for (const auto& [id, key] : stored_.keys) {
      const EntryName name{Kind::kKey, id};
      // A received key is read-only, so one that can write has replaced it.
      if (id == caller_key || !IsReceived(name) ||
          (!key.read_only && !entries_.at(name).source.empty())) {
        own_.insert(name);
      }
      if (id == caller_key) caller_user_ = key.user;
    }
    std::set<EntryName> held;    // by the store's own users and groups
    std::set<EntryName> needed;  // by the caller
    for (const auto& [name, user] : stored_.users) {
      if (name != caller_user_ && IsReceived({Kind::kUser, name})) continue;
      own_.insert({Kind::kUser, name});
      AddNames(Kind::kPolicy, user.policies, name == caller_user_ ? needed : held);
      if (name == caller_user_) AddNames(Kind::kGroup, user.groups, needed);
    }
    for (const auto& [name, group] : stored_.groups) {
      const bool is_needed = needed.contains({Kind::kGroup, name});
      if (!is_needed && IsReceived({Kind::kGroup, name})) continue;
      own_.insert({Kind::kGroup, name});
      AddNames(Kind::kPolicy, group.policies, is_needed ? needed : held);
    }
    FindOwnMappings(held, needed);
    for (const auto& [name, policy] : stored_.policies) {
      const EntryName entry{Kind::kPolicy, name};
      if (!IsReceived(entry) && !policy.built_in) own_.insert(entry);
    }
    // To create a missing policy would give its rights to those who still name it.
    for (const EntryName& policy : held) {
      if (!IsReceived(policy)) own_.insert(policy);
    }
    own_.merge(needed);
  }

  // A mapping in force is the store's own, unless a demotion has offered it.
  void FindOwnMappings(std::set<EntryName>& held, std::set<EntryName>& needed) {
    std::set<EntryName> of_caller;
    const auto caller = stored_.users.find(caller_user_);
    if (caller != stored_.users.end() && s3::ldap::IsDirectoryUser(caller->second))
      AddNames(Kind::kMapping, MappingNamesOf(DescribeLdapUser(caller->second)), of_caller);
    for (const auto& [key, mapping] : stored_.mappings) {
      const EntryName name{Kind::kMapping, key};
      const auto entry = entries_.find(name);
      if (entry != entries_.end() && entry->second.offered && !of_caller.contains(name)) {
        offered_.insert(name);
        (*plan_.withdrawn.add_mappings() = mapping).clear_policies();
      } else {
        AddNames(Kind::kPolicy, mapping.policies().names(),
                 of_caller.contains(name) ? needed : held);
      }
    }
  }

  // Records even those that are left out, because a promotion must know whether they deny.
  void PlanMappings() {
    if (!request_.identities().has_ldap()) return;
    Identities checked;
    *checked.mutable_policies() = request_.identities().policies();
    *checked.mutable_ldap() = request_.identities().ldap();
    for (auto& mapping : *checked.mutable_ldap()->mutable_mappings()) mapping.set_only_allows(true);
    const IdentityPlan checks = PlanIdentities(checked, stored_, Reach::kStore);
    for (const auto& entry : checks.report.problems()) {
      if (entry.kind() == "mapping") LeaveOut({Kind::kMapping, entry.name()}, entry.problem());
    }
    for (const auto& mapping : request_.identities().ldap().mappings()) PlanMapping(mapping);
  }

  void PlanMapping(const Identities::Mapping& mapping) {
    const EntryName name{Kind::kMapping, MappingName(mapping)};
    for (const EntryName& policy : ReferencesOf(mapping)) {
      if (left_out_.contains(policy))
        LeaveOut(name, absl::StrCat("its policy '", policy.name, "' is left out"));
    }
    const auto before = entries_.find(name);
    if (before != entries_.end() && before->second.state == Entry::State::kReceived &&
        !IsReceived(name)) {
      return PlanSecondMapping(name, before->second, mapping);
    }
    Entry entry{
        .source = request_.source(), .conflicts = left_out_.contains(name), .mapping = mapping};
    entry.offered = offered_.contains(name);
    if (before != entries_.end()) entry.other_denies = DeniesOfOthers(before->second);
    if (HasOwnMapping(stored_, entry)) LeaveOut(name, kKeptReason);
    Accept(name, std::move(entry));
  }

  // Even an equal Deny is recorded, because the first source may detach its own.
  void PlanSecondMapping(const EntryName& name, const Entry& first,
                         const Identities::Mapping& mapping) {
    Entry entry = first;
    entry.other_denies = DeniesOfOthers(first);
    if (!mapping.only_allows()) {
      Identities::Mapping& kept = entry.other_denies[request_.source()] = mapping;
      if (left_out_.contains(name)) kept.clear_policies();
    }
    Accept(name, std::move(entry));
    if (!HasSamePolicies(first.mapping.value_or(mapping), mapping))
      LeaveOut(name, "it has the policies of another source");
  }

  // The first transfer after a demotion replaces what all earlier sources have sent.
  std::map<std::string, Identities::Mapping> DeniesOfOthers(const Entry& entry) const {
    if (entry.source.empty()) return {};
    auto denies = entry.other_denies;
    denies.erase(request_.source());
    return denies;
  }

  void LeaveOut(const EntryName& name, absl::string_view reason) {
    if (left_out_.insert(name).second) *plan_.response.add_left_out() = EntryMessage(name, reason);
  }

  template <typename Item>
  bool IsShared(const Item& item) const {
    return !left_out_.contains(NameOf(item));
  }
  bool IsShared(const Identities::Key& key) const {
    const auto kept = stored_.keys.find(key.id());
    return kept != stored_.keys.end() && kept->second.secret == key.secret();
  }

  void RecordOwn(const EntryName& name, bool is_shared) {
    Entry entry = RecordOrLocal(entries_, name);
    if (is_shared) {
      if (!entries_.contains(name) || (entry.conflicts && entry.is_own()) ||
          (entry.follows && entry.state == Entry::State::kLocal)) {
        plan_.records[name] = {.state = Entry::State::kShared,
                               .generation = entry.generation,
                               .follows = entry.follows};
      }
    } else if ((name.kind == Kind::kUser || name.kind == Kind::kGroup) && !entry.conflicts) {
      entry.conflicts = true;
      plan_.records[name] = std::move(entry);
    }
  }

  // They are stored all the same, so that the conflict can be resolved after the source is lost.
  void ReportKeysOfNamesakes() {
    Entries after = plan_.records;
    after.insert(entries_.begin(), entries_.end());
    const Namesakes namesakes = FindNamesakes(stored_, after, request_.source());
    for (const Identities::Key& key : request_.identities().keys()) {
      if (!namesakes.users.contains(key.user())) continue;
      LeaveOut(NameOf(key), absl::StrCat("the destination has its own user '", key.user(),
                                         "', with other keys"));
    }
  }

  // An own entry that equals the source's is no conflict.
  absl::Status CompareOwn() {
    Identities own;
    ForEachEntry(request_.identities(), [&](const auto& item) {
      if (own_.contains(NameOf(item))) Append(item, own);
    });
    const api::ImportIdentitiesResponse report = PlanIdentities(own, stored_, Reach::kStore).report;
    for (const auto* const list : {&report.created(), &report.updated(), &report.problems()}) {
      for (const auto& entry : *list) {
        ASSIGN_OR_RETURN(const EntryName name, ParseEntryName(entry.kind(), entry.name()));
        LeaveOut(name, kKeptReason);
      }
    }
    ForEachEntry(own, [&](const auto& item) { RecordOwn(NameOf(item), IsShared(item)); });
    for (const Identities::Key& key : own.keys()) {
      const auto kept = stored_.keys.find(key.id());
      if (kept != stored_.keys.end() && kept->second.secret == key.secret() &&
          !kept->second.read_only && !kept->second.disabled) {
        plan_.response.add_shared_keys(key.id());
      }
    }
    return absl::OkStatus();
  }

  template <typename Item>
  void Select(const Item& item, Identities& wanted) {
    const EntryName name = NameOf(item);
    if (own_.contains(name)) return;
    for (const EntryName& other : ReferencesOf(item)) {
      if (left_out_.contains(other)) {
        return LeaveOut(
            name, absl::StrCat("its ", KindText(other.kind), " '", other.name, "' is left out"));
      }
    }
    Append(item, wanted);
  }

  absl::Status PlanOthers() {
    Identities wanted;
    ForEachEntry(request_.identities(), [&](const auto& item) { Select(item, wanted); });
    Identities restricted = wanted;
    *restricted.mutable_removed_users() = request_.identities().removed_users();
    for (Identities::Key& key : *restricted.mutable_keys()) {
      key.set_read_only(true);
      key.set_disabled(true);
    }
    for (Identities::User& user : *restricted.mutable_users()) {
      if (HasRightsWithoutMapping(user)) user.set_disabled(true);
    }
    IdentityPlan identities =
        PlanIdentities(restricted, stored_, Reach::kStore, /*refreshes_ldap=*/true);
    for (const auto& entry : identities.report.problems()) {
      ASSIGN_OR_RETURN(const EntryName name, ParseEntryName(entry.kind(), entry.name()));
      LeaveOut(name, entry.problem());
    }
    plan_.changes = std::move(identities.changes);
    ForEachEntry(wanted, [&](const auto& item) {
      if (!left_out_.contains(NameOf(item))) Accept(NameOf(item), RecordOf(item));
    });
    return absl::OkStatus();
  }

  template <typename Item>
  Entry RecordOf(const Item& /*item*/) const {
    return {.source = request_.source()};
  }
  Entry RecordOf(const Identities::User& user) const {
    return {.source = request_.source(), .enables_user = HasRightsWithoutMapping(user)};
  }
  Entry RecordOf(const Identities::Key& key) const {
    // With a source, a key that has yet to become read-only would count as the store's own.
    const auto before = stored_.keys.find(key.id());
    const bool can_write = before != stored_.keys.end() && !before->second.read_only;
    return {.source = can_write ? "" : request_.source(),
            .key = Entry::KeyRights{.read_only = key.read_only(), .disabled = key.disabled()}};
  }

  void Accept(const EntryName& name, Entry entry) {
    accepted_.insert(name);
    if (const auto before = entries_.find(name); before != entries_.end()) {
      if (name.kind != Kind::kMapping)
        entry.conflicts = before->second.conflicts && !before->second.is_own();
      entry.other_policies = before->second.other_policies;
      entry.other_policies.erase(request_.source());
      if (EncodeEntry(before->second) == EncodeEntry(entry)) return;
      entry.generation = before->second.generation;
    }
    plan_.records[name] = std::move(entry);
  }

  void PlanBucket(const api::BucketSettings& settings) {
    const EntryName name{Kind::kBucket, settings.name()};
    if (entries_.contains(name) && !IsReceived(name)) {
      Entry entry = entries_.at(name);
      entry.other_policies[request_.source()] = OnlyPolicy(settings);
      if (EncodeEntry(entry) != EncodeEntry(entries_.at(name)))
        plan_.records[name] = std::move(entry);
      return LeaveOut(name, "it has the settings of another source");
    }
    if (const absl::Status status = CheckSettings(settings); !status.ok()) {
      if (s3::CheckBucketName(name.name).ok()) {
        Accept(name, {.state = Entry::State::kAbsent,
                      .source = request_.source(),
                      .bucket = OnlyDenies(settings)});
      }
      return LeaveOut(name, status.message());
    }
    Accept(name, {.source = request_.source(), .bucket = settings});
    plan_.buckets.push_back(settings);
  }

  // One that was left out counts as absent: its old form may have rights that the source has taken away.
  absl::Status PlanAbsent(const api::ReceiveSettingsRequest& page) {
    auto next = entries_.begin();
    if (page.has_after()) {
      ASSIGN_OR_RETURN(const EntryName after,
                       ParseEntryName(page.after().kind(), page.after().name()));
      next = entries_.upper_bound(after);
    }
    std::optional<EntryName> through;
    if (page.has_through()) {
      ASSIGN_OR_RETURN(through, ParseEntryName(page.through().kind(), page.through().name()));
    }
    for (; next != entries_.end() && (!through.has_value() || next->first <= *through); ++next) {
      const auto& [name, entry] = *next;
      if (accepted_.contains(name) || own_.contains(name)) continue;
      const auto denies = DeniesOfOthers(entry);
      if (denies.size() != entry.other_denies.size())
        (plan_.records[name] = entry).other_denies = denies;
      if (entry.state != Entry::State::kReceived || !MayChange(entry)) continue;
      Revoke(name);
      Entry& absent = plan_.records[name] = entry;
      absent.other_denies = denies;
      absent.state = Entry::State::kAbsent;
      if (absent.key.has_value()) absent.key->disabled = true;
    }
    return absl::OkStatus();
  }

  // A promotion restores the offered mappings that no page covers.
  void PlanWithdrawal() {
    for (const EntryName& name : offered_) {
      if (accepted_.contains(name) || plan_.records.contains(name)) continue;
      (plan_.records[name] = entries_.at(name)).mapping = stored_.mappings.at(name.name);
    }
    for (const auto& [name, user] : stored_.users) {
      if (!s3::ldap::IsDirectoryUser(user) || own_.contains({Kind::kUser, name})) continue;
      plan_.unmapped_users.push_back(name);
    }
  }

  void Revoke(const EntryName& name) {
    if (name.kind == Kind::kGroup && stored_.groups.contains(name.name)) {
      Identities::Group& group = *plan_.revocations.add_groups();
      group.set_name(name.name);
      group.set_disabled(true);
      Identities::Names& kept = *group.mutable_policies();
      for (const std::string& policy : stored_.groups.at(name.name).policies) {
        if (policy != kClosedGroupPolicy) kept.add_names(policy);
      }
    } else if (name.kind == Kind::kUser && stored_.users.contains(name.name)) {
      Identities::User& user = *plan_.revocations.add_users();
      user.set_name(name.name);
      user.set_disabled(true);
    } else if (name.kind == Kind::kKey && stored_.keys.contains(name.name)) {
      Identities::Key& key = *plan_.revocations.add_keys();
      key.set_id(name.name);
      key.set_user(stored_.keys.at(name.name).user);
      key.set_disabled(true);
    }
  }

  const std::vector<api::ReceiveSettingsRequest>& pages_;
  api::ReceiveSettingsRequest request_;  // their contents
  const StoredIdentities& stored_;
  const Entries& entries_;
  std::string caller_user_;
  std::set<EntryName> own_;
  std::set<EntryName> offered_;  // mappings to take out of force
  std::set<EntryName> left_out_;
  std::set<EntryName> accepted_;
  ReceivePlan plan_;
};

// Hands over the keys that follow the source, if it has changed or removed them.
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
    const bool is_new = !entries.contains({Kind::kKey, id});
    Entry entry = RecordOrLocal(entries, {Kind::kKey, id});
    if (!is_new && !entry.follows && entry.state != Entry::State::kShared) continue;
    if (!entry.follows && id == caller_key) continue;
    entry.follows = id != caller_key;
    offered[{Kind::kKey, id}] = entry;
  }
}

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

void AddToNameList(std::set<std::string> names, std::string& list) {
  for (const absl::string_view name : absl::StrSplit(list, ' ', absl::SkipEmpty()))
    names.emplace(name);
  list = absl::StrJoin(names, " ");
}

}  // namespace

absl::StatusOr<ReceivePlan> PlanTransfer(const std::vector<api::ReceiveSettingsRequest>& pages,
                                         const StoredIdentities& stored, const Entries& entries,
                                         const std::string& caller_key) {
  const Entries offered = WithRevokedKeysOffered(pages, stored, entries);
  return ReceivePlanner(pages, stored, offered).Plan(caller_key);
}

// Which identities are a store's own after a promotion or a demotion.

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
