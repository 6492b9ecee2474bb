// SPDX-License-Identifier: Apache-2.0
#include "s3/api/access/user_cache.h"

#include <utility>

#include "catalog/identity/named_policies.h"
#include "catalog/policy/grants.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "s3/integrations/ldap/accounts.h"
#include "s3/integrations/ldap/directory.h"

namespace ballast::s3 {
namespace {

// In MinIO, the members of a disabled group may do nothing. It is attached without a name.
const std::shared_ptr<const iam::Policy>& DenialOfEverything() {
  static const auto* const kPolicy = new std::shared_ptr<const iam::Policy>(
      iam::LoadPolicy(R"({"Statement": {"Effect": "Deny", "Action": "*", "Resource": "*"}})"));
  return *kPolicy;
}

}  // namespace

UserCache::UserCache(client::Client& client)
    : client_(client),
      users_(client, client::kUserDirectory),
      groups_(client, client::kUserGroupDirectory),
      policies_(client, client::kNamedPolicyDirectory),
      directory_(std::make_unique<ldap::Directory>(client)) {}

UserCache::~UserCache() = default;

void UserCache::Forget() {
  users_.Forget();
  groups_.Forget();
  policies_.Forget();
  directory_->Forget();
}

absl::StatusOr<std::shared_ptr<const UserCache::Entry>> UserCache::Find(absl::string_view name) {
  if (!client::CanBeUser(name)) return std::shared_ptr<const Entry>();
  const auto read = [&](uint64_t& generation) -> absl::StatusOr<Entry> {
    ASSIGN_OR_RETURN(client::User user, client::Users(client_).Find(std::string(name)));
    generation = user.generation;
    std::shared_ptr<const iam::Policy> policy = iam::LoadPolicy(user.policy);
    auto member = ldap::IsDirectoryUser(user) ? std::make_shared<ldap::Member>(user) : nullptr;
    return Entry{std::move(user), std::move(policy), std::move(member)};
  };
  return users_.Find<Entry>(name, RealClock().SteadyNow(), read);
}

absl::StatusOr<iam::Principal> UserCache::PrincipalOf(const Entry& entry) {
  const client::User& user = entry.user;
  iam::Principal principal;
  principal.account = user.name;
  if (user.incarnation != 0) principal.account_id = iam::AccountId(user.name, user.incarnation);
  principal.creates_buckets = user.creates_buckets;
  principal.policy = entry.policy;
  if (ldap::IsDirectoryUser(user)) {
    RETURN_IF_ERROR(AttachMapped(entry, principal));
  } else {
    principal.claims = user.claims;
  }
  principal.manages_keys = user.manages_keys;
  principal.minio_rules = user.minio_rules;
  principal.limits = user.limits;
  principal.attached.reserve(user.policies.size() + user.groups.size());
  for (const std::string& name : user.policies) RETURN_IF_ERROR(Attach(name, "", principal));
  for (const std::string& name : user.groups) {
    const auto read = [&](uint64_t& generation) {
      absl::StatusOr<client::UserGroup> group = client::UserGroups(client_).Find(name);
      if (group.ok()) generation = group->generation;
      return group;
    };
    ASSIGN_OR_RETURN(const auto group,
                     groups_.Find<client::UserGroup>(name, RealClock().SteadyNow(), read));
    if (group != nullptr && group->disabled && user.minio_rules && user.provider.empty())
      principal.attached.push_back({"", name, DenialOfEverything()});
    if (group == nullptr || group->disabled) continue;
    principal.groups.push_back(name);
    for (const std::string& policy : group->policies)
      RETURN_IF_ERROR(Attach(policy, name, principal));
  }
  return principal;
}

absl::Status UserCache::AttachMapped(const Entry& entry, iam::Principal& principal) {
  const auto member =
      entry.member != nullptr ? entry.member : std::make_shared<ldap::Member>(entry.user);
  principal.directory = member->user();
  ASSIGN_OR_RETURN(const auto mappings, directory_->FindMappings());
  const auto policies = member->PoliciesUnder(mappings);
  for (const auto& [name, group] : *policies) RETURN_IF_ERROR(Attach(name, group, principal));
  return absl::OkStatus();
}

absl::Status UserCache::Attach(const std::string& name, const std::string& group,
                               iam::Principal& principal) {
  const auto read = [&](uint64_t& generation) -> absl::StatusOr<iam::Policy> {
    ASSIGN_OR_RETURN(const client::NamedPolicy named, client::NamedPolicies(client_).Find(name));
    generation = named.generation;
    // An empty text cannot be stored. Like any that cannot be parsed, it denies everything.
    return *iam::LoadNamedPolicy(named.text.empty() ? " " : named.text);
  };
  ASSIGN_OR_RETURN(auto policy, policies_.Find<iam::Policy>(name, RealClock().SteadyNow(), read));
  if (policy != nullptr) principal.attached.push_back({name, group, std::move(policy)});
  return absl::OkStatus();
}

std::shared_ptr<const iam::Policy> UserCache::KeyPolicy(const std::string& text) {
  if (text.empty()) return nullptr;
  const SteadyTime now = RealClock().SteadyNow();
  if (auto known = key_policies_.Find(text, now)) return *std::move(known);
  std::shared_ptr<const iam::Policy> policy = iam::LoadNamedPolicy(text);
  key_policies_.Keep(text, now, policy);
  return policy;
}

}  // namespace ballast::s3
