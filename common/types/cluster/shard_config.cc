// SPDX-License-Identifier: Apache-2.0
#include "common/types/cluster/shard_config.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"

namespace ballast {
namespace {

void Describe(const GroupMembers& group, v1::GroupInfo& info) {
  info.set_group_id(group.group.value());
  info.set_weight(group.weight);
  for (const MasterEndpoint& master : group.masters) {
    v1::MasterAddress* address = info.add_masters();
    address->set_node_id(master.node.value());
    address->set_address(master.address);
  }
}

// Adds number, groups and cancelled shards of a configuration or a delta, and checks the whole.
template <typename Proto>
absl::StatusOr<ShardConfig> Completed(ShardConfig config, const Proto& proto) {
  config.version = ConfigVersion(proto.version());
  uint32_t previous = 0;
  for (const v1::GroupInfo& group : proto.groups()) {
    RETURN_IF_ERROR(ValidateGroup(group));
    if (std::exchange(previous, group.group_id()) >= group.group_id()) {
      return InvalidArgument("the groups of a configuration are not in order");
    }
    GroupMembers members{.group = GroupId(group.group_id()),
                         .masters = {},
                         .weight = std::max(group.weight(), uint32_t{1})};
    for (const v1::MasterAddress& master : group.masters()) {
      members.masters.push_back({NodeId(master.node_id()), master.address()});
    }
    std::ranges::sort(members.masters, {}, &MasterEndpoint::node);
    const auto place =
        std::ranges::lower_bound(config.groups, members.group, {}, &GroupMembers::group);
    config.groups.insert(place, std::move(members));
  }
  for (size_t shard = 0; shard < config.owners.size(); ++shard) {
    const GroupId owner = config.owners[shard];
    if (owner.value() != 0 && config.FindGroup(owner) == nullptr) {
      return InvalidArgument(absl::StrCat("shard ", shard, " has owner ", owner.value(),
                                          ", which is not a group of the configuration"));
    }
  }
  config.cancelled.clear();
  for (const uint32_t shard : proto.cancelled()) {
    if (shard >= config.owners.size() ||
        (!config.cancelled.empty() && config.cancelled.back() >= ShardId(shard))) {
      return InvalidArgument("the cancelled shards of a configuration are wrong");
    }
    config.cancelled.push_back(ShardId(shard));
  }
  return config;
}

}  // namespace

const GroupMembers* ShardConfig::FindGroup(GroupId id) const {
  const auto it = std::ranges::lower_bound(groups, id, {}, &GroupMembers::group);
  return it != groups.end() && it->group == id ? &*it : nullptr;
}

absl::Status ValidateAddress(absl::string_view address) {
  const size_t colon = address.rfind(':');
  const auto fits_a_host = [](char c) { return absl::ascii_isgraph(c) && c != '/'; };
  uint32_t port = 0;
  if (colon == absl::string_view::npos || colon == 0 || address.size() > 255 ||
      !std::all_of(address.begin(), address.end(), fits_a_host) ||
      !std::all_of(address.begin() + colon + 1, address.end(), absl::ascii_isdigit) ||
      !absl::SimpleAtoi(address.substr(colon + 1), &port) || port < 1 || port > 65535) {
    return InvalidArgument(absl::StrCat("'", absl::Utf8SafeCHexEscape(address.substr(0, 255)),
                                        "' is not an address of the form HOST:PORT"));
  }
  return absl::OkStatus();
}

absl::Status ValidateGroup(const v1::GroupInfo& group) {
  if (group.group_id() == 0) {
    return InvalidArgument("a group's number is 1 or more");
  }
  const int count = group.masters_size();
  if (count != 1 && count != 3 && count != 5) {
    return InvalidArgument(absl::StrCat("a group has 1, 3 or 5 masters, not ", count));
  }
  if (group.weight() > kGroupWeightMax) {
    return InvalidArgument(
        absl::StrCat("a group's weight is 1 to ", kGroupWeightMax, ", not ", group.weight()));
  }
  std::set<uint32_t> nodes;
  std::set<std::string> addresses;
  for (const v1::MasterAddress& master : group.masters()) {
    RETURN_IF_ERROR(ValidateAddress(master.address()));
    if (master.node_id() == 0 || !nodes.insert(master.node_id()).second ||
        !addresses.insert(master.address()).second) {
      return InvalidArgument(
          "the masters of a group need different numbers from 1 up and different addresses");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<ShardConfig> ShardConfig::FromProto(const v1::Configuration& proto) {
  if (proto.version() == 0 || proto.shard_owner_size() == 0 ||
      proto.shard_owner_size() > static_cast<int>(kShardsMax)) {
    return InvalidArgument("a configuration needs a number from 1 and 1 to 65536 shards");
  }
  ShardConfig config;
  config.owners = std::vector<GroupId>(proto.shard_owner().begin(), proto.shard_owner().end());
  return Completed(std::move(config), proto);
}

absl::StatusOr<ShardConfig> ShardConfig::After(const v1::ConfigurationDelta& delta) const {
  if (delta.version() != version.Next().value() ||
      delta.shards_size() != delta.shard_owner_size() ||
      std::any_of(delta.shards().begin(), delta.shards().end(),
                  [&](uint32_t shard) { return shard >= owners.size(); })) {
    return InvalidArgument(absl::StrCat("a delta does not fit configuration ", version.value()));
  }
  ShardConfig next = *this;
  for (int i = 0; i < delta.shards_size(); ++i) {
    next.owners[delta.shards(i)] = GroupId(delta.shard_owner(i));
  }
  std::set<uint32_t> gone(delta.removed_groups().begin(), delta.removed_groups().end());
  for (const v1::GroupInfo& changed : delta.groups()) {
    gone.insert(changed.group_id());
  }
  std::erase_if(next.groups,
                [&](const GroupMembers& old) { return gone.contains(old.group.value()); });
  return Completed(std::move(next), delta);
}

v1::Configuration ShardConfig::ToProto() const {
  v1::Configuration proto;
  proto.set_version(version.value());
  for (const GroupId owner : owners) {
    proto.add_shard_owner(owner.value());
  }
  for (const GroupMembers& group : groups) {
    Describe(group, *proto.add_groups());
  }
  for (const ShardId shard : cancelled) {
    proto.add_cancelled(shard.value());
  }
  return proto;
}

v1::ConfigurationDelta ShardConfig::DeltaTo(const ShardConfig& next) const {
  v1::ConfigurationDelta delta;
  delta.set_version(next.version.value());
  for (uint32_t shard = 0; shard < owners.size(); ++shard) {
    if (owners[shard] != next.owners[shard]) {
      delta.add_shards(shard);
      delta.add_shard_owner(next.owners[shard].value());
    }
  }
  for (const GroupMembers& group : next.groups) {
    const GroupMembers* const old = FindGroup(group.group);
    if (old == nullptr || *old != group) Describe(group, *delta.add_groups());
  }
  for (const GroupMembers& old : groups) {
    if (next.FindGroup(old.group) == nullptr) delta.add_removed_groups(old.group.value());
  }
  for (const ShardId shard : next.cancelled) {
    delta.add_cancelled(shard.value());
  }
  return delta;
}

}  // namespace ballast
