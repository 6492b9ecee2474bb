// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/user_cache.h"

#include <utility>

#include "client/admin/named_policies.h"
#include "client/admin/user_groups.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"

namespace ballast::s3 {
namespace {

// A value that is NOT_FOUND is kept as null.
template <typename Value, typename Read>
absl::StatusOr<std::shared_ptr<const Value>> FindOrRead(
    client::RecentValues<std::shared_ptr<const Value>>& cache, absl::string_view name, Read read) {
  const SteadyTime now = RealClock().SteadyNow();
  if (auto known = cache.Find(name, now)) return *std::move(known);
  const absl::StatusOr<std::shared_ptr<const Value>> value = read();
  if (!absl::IsNotFound(value.status())) RETURN_IF_ERROR(value.status());
  cache.Keep(name, now, value.value_or(nullptr));
  return value.value_or(nullptr);
}

}  // namespace

absl::StatusOr<std::shared_ptr<const UserCache::Entry>> UserCache::Find(absl::string_view name) {
  if (!client::IsUserName(name)) return std::shared_ptr<const Entry>();
  return FindOrRead(users_, name, [&]() -> absl::StatusOr<std::shared_ptr<const Entry>> {
    ASSIGN_OR_RETURN(client::User user, client::Users(client_).Find(std::string(name)));
    std::shared_ptr<const iam::Policy> policy = iam::LoadPolicy(user.policy);
    return std::make_shared<const Entry>(Entry{std::move(user), std::move(policy)});
  });
}

absl::StatusOr<iam::Principal> UserCache::PrincipalOf(const Entry& entry) {
  const client::User& user = entry.user;
  iam::Principal principal;
  principal.account = user.name;
  principal.creates_buckets = user.creates_buckets;
  principal.policy = entry.policy;
  principal.claims = user.claims;
  principal.manages_keys = user.manages_keys;
  principal.minio_rules = user.minio_rules;
  for (const std::string& name : user.policies) RETURN_IF_ERROR(Attach(name, "", principal));
  for (const std::string& name : user.groups) {
    const auto read = [&]() -> absl::StatusOr<std::shared_ptr<const client::UserGroup>> {
      ASSIGN_OR_RETURN(client::UserGroup group, client::UserGroups(client_).Find(name));
      return std::make_shared<const client::UserGroup>(std::move(group));
    };
    ASSIGN_OR_RETURN(const auto group, FindOrRead(groups_, name, read));
    if (group == nullptr || group->disabled) continue;
    principal.groups.push_back(name);
    for (const std::string& policy : group->policies)
      RETURN_IF_ERROR(Attach(policy, name, principal));
  }
  return principal;
}

absl::Status UserCache::Attach(const std::string& name, const std::string& group,
                               iam::Principal& principal) {
  const auto read = [&]() -> absl::StatusOr<std::shared_ptr<const iam::Policy>> {
    ASSIGN_OR_RETURN(const client::NamedPolicy named, client::NamedPolicies(client_).Find(name));
    return iam::LoadNamedPolicy(named.text);
  };
  ASSIGN_OR_RETURN(auto policy, FindOrRead(policies_, name, read));
  if (policy != nullptr) principal.attached.push_back({name, group, std::move(policy)});
  return absl::OkStatus();
}

std::shared_ptr<const iam::Policy> UserCache::KeyPolicy(const std::string& text) {
  if (text.empty()) return nullptr;
  return *FindOrRead(key_policies_, text, [&] { return iam::LoadNamedPolicy(text); });
}

}  // namespace ballast::s3
