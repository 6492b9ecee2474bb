// SPDX-License-Identifier: Apache-2.0
#include "client/master/routing_cache.h"

#include <algorithm>
#include <ranges>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

// A shard without an owner is somebody's again when an operator or a script says so.
constexpr absl::Duration kUnownedRetry = absl::Milliseconds(500);

absl::Status NoGroupYet() {
  return absl::FailedPreconditionError(
      "the cluster has no master group yet; wait until a new ballastd is ready, or add one with "
      "'ballast group join 1 HOST:PORT'");
}

bool IsMember(const GroupMembers& group, absl::string_view address) {
  return std::ranges::contains(group.masters, address, &MasterEndpoint::address);
}

}  // namespace

absl::Status RoutingCache::EnsureLoaded() {
  {
    absl::MutexLock lock(&mu_);
    if (!config_.groups.empty()) {
      return absl::OkStatus();
    }
  }
  RETURN_IF_ERROR(Refresh(ConfigVersion(0)));
  absl::MutexLock lock(&mu_);
  return config_.groups.empty() ? NoGroupYet() : absl::OkStatus();
}

absl::Status RoutingCache::Refresh(ConfigVersion stale) {
  const auto is_known = [&] {
    absl::MutexLock lock(&mu_);
    return config_.version > stale && !config_.groups.empty();
  };
  if (is_known()) {
    return absl::OkStatus();
  }
  absl::MutexLock fetch_lock(&fetch_mu_);
  return is_known() ? absl::OkStatus() : Fetch();
}

absl::Status RoutingCache::Refresh(const Route& route) {
  absl::MutexLock fetch_lock(&fetch_mu_);
  {
    absl::MutexLock lock(&mu_);
    if (fetches_ > route.fetches) {
      return absl::OkStatus();
    }
  }
  return Fetch();
}

absl::Status RoutingCache::Fetch() {
  const absl::StatusOr<v1::Configuration> fetched = source_.CurrentConfiguration();
  absl::MutexLock lock(&mu_);
  ++fetches_;
  RETURN_IF_ERROR(fetched.status());
  return Install(*fetched, source_.MovingShards());
}

absl::Status RoutingCache::Adopt(const v1::QueryResponse& current) {
  absl::MutexLock lock(&mu_);
  if (current.configuration().version() <= config_.version.value()) {
    return absl::OkStatus();
  }
  return Install(current.configuration(), {current.moving().begin(), current.moving().end()});
}

absl::Status RoutingCache::Install(const v1::Configuration& fetched,
                                   const std::vector<v1::MovingShard>& moving) {
  comes_from_.clear();
  for (const v1::MovingShard& shard : moving) {
    comes_from_[ShardId(shard.shard())] = GroupId(shard.from_group());
  }
  if (fetched.version() <= config_.version.value()) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(config_, ShardConfig::FromProto(fetched));
  serving_.clear();
  for (auto it = preferred_.begin(); it != preferred_.end();) {
    const GroupMembers* group = config_.FindGroup(it->first);
    it = group != nullptr && IsMember(*group, it->second) ? std::next(it) : preferred_.erase(it);
  }
  return absl::OkStatus();
}

bool RoutingCache::IsUnowned(const Target& target, ConfigVersion* version) {
  absl::MutexLock lock(&mu_);
  *version = config_.version;
  const ShardId* const shard = std::get_if<ShardId>(&target);
  return shard != nullptr && !serving_.contains(*shard) && shard->value() < config_.owners.size() &&
         config_.owners[shard->value()] == GroupId(0);
}

absl::StatusOr<Route> RoutingCache::Find(const Target& target) {
  RETURN_IF_ERROR(EnsureLoaded());
  ConfigVersion seen;
  if (IsUnowned(target, &seen)) {
    RETURN_IF_ERROR(Refresh(seen));
    if (IsUnowned(target, &seen)) {
      return NotReadyError(absl::StrCat("no group owns shard ", std::get<ShardId>(target).value(),
                                        " in configuration ", seen.value()),
                           kUnownedRetry);
    }
  }
  absl::MutexLock lock(&mu_);
  GroupId id;
  std::optional<ShardId> wanted;
  if (const ShardId* shard = std::get_if<ShardId>(&target)) {
    if (shard->value() >= config_.owners.size()) {
      return InvalidArgument(absl::StrCat("shard ", shard->value(), " of ", config_.owners.size()));
    }
    const auto elsewhere = serving_.find(*shard);
    id = elsewhere != serving_.end() ? elsewhere->second : config_.owners[shard->value()];
    wanted = *shard;
  } else {
    id = std::get<GroupId>(target);
  }
  const GroupMembers* group = config_.FindGroup(id);
  if (group == nullptr) {
    return MakeError(
        v1::REASON_UNKNOWN_GROUP,
        absl::StrCat("no group ", id.value(), " in configuration ", config_.version.value()));
  }
  const auto it = preferred_.find(id);
  return Route{id, it != preferred_.end() ? it->second : group->masters.front().address,
               group->masters.size() == 1, wanted, fetches_};
}

absl::StatusOr<std::vector<GroupId>> RoutingCache::Groups() {
  ASSIGN_OR_RETURN(const ShardConfig config, Configuration());
  return std::ranges::to<std::vector>(std::views::transform(config.groups, &GroupMembers::group));
}

absl::StatusOr<std::vector<GroupId>> RoutingCache::NewestGroups() {
  ConfigVersion known;
  {
    absl::MutexLock lock(&mu_);
    known = config_.version;
  }
  if (known.value() > 0) {
    Refresh(known).IgnoreError();
  }
  return Groups();
}

absl::StatusOr<ShardConfig> RoutingCache::Configuration() {
  RETURN_IF_ERROR(EnsureLoaded());
  absl::MutexLock lock(&mu_);
  return config_;
}

std::vector<GroupId> RoutingCache::ServingGroups() {
  absl::MutexLock lock(&mu_);
  std::vector<GroupId> groups = config_.owners;
  for (const auto* known : {&comes_from_, &serving_}) {
    for (const auto& [shard, group] : *known) {
      if (shard.value() < groups.size() && groups[shard.value()] != GroupId(0)) {
        groups[shard.value()] = group;
      }
    }
  }
  return groups;
}

absl::StatusOr<uint32_t> RoutingCache::ShardCount() {
  RETURN_IF_ERROR(EnsureLoaded());
  absl::MutexLock lock(&mu_);
  return static_cast<uint32_t>(config_.owners.size());
}

bool RoutingCache::LearnLeader(GroupId group_id, absl::string_view address) {
  absl::MutexLock lock(&mu_);
  const GroupMembers* group = config_.FindGroup(group_id);
  if (group == nullptr || !IsMember(*group, address)) {
    return false;
  }
  preferred_[group_id] = std::string(address);
  return true;
}

bool RoutingCache::LearnServing(ShardId shard, GroupId group) {
  absl::MutexLock lock(&mu_);
  serving_.erase(shard);
  if (config_.FindGroup(group) == nullptr) {
    return false;
  }
  if (shard.value() < config_.owners.size() && config_.owners[shard.value()] != group) {
    serving_[shard] = group;
  }
  return true;
}

void RoutingCache::TryFormerOwner(const Route& route) {
  absl::MutexLock lock(&mu_);
  if (!route.shard.has_value() || route.shard->value() >= config_.owners.size() ||
      config_.owners[route.shard->value()] != route.group) {
    return;
  }
  const auto from = comes_from_.find(*route.shard);
  if (from != comes_from_.end() && config_.FindGroup(from->second) != nullptr) {
    serving_[*route.shard] = from->second;
  }
}

void RoutingCache::Avoid(const Route& route) {
  absl::MutexLock lock(&mu_);
  const GroupMembers* group = config_.FindGroup(route.group);
  if (group == nullptr) {
    return;
  }
  const auto it = preferred_.find(route.group);
  const std::string& current = it != preferred_.end() ? it->second : group->masters.front().address;
  if (current != route.address) {
    return;  // another call has moved on already
  }
  const auto at = std::ranges::find(group->masters, current, &MasterEndpoint::address);
  const auto next = static_cast<size_t>(at - group->masters.begin()) + 1;
  preferred_[route.group] = group->masters[next % group->masters.size()].address;
}

}  // namespace ballast::client
