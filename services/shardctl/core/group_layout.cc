// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/group_layout.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "common/types/ids.h"

namespace ballast::shardctl {
namespace {

using StoredLayout = v1::shardctl_log::GroupLayout;

constexpr uint32_t kSkippedGroupIds = 100;

const StoredLayout::Group* FindStoredGroup(const StoredLayout& layout, uint32_t group_id) {
  for (const StoredLayout::Group& group : layout.groups()) {
    if (group.group_id() == group_id) return &group;
  }
  return nullptr;
}

bool IsConfigured(const ShardConfig* config, uint32_t group_id) {
  return config != nullptr && config->FindGroup(GroupId(group_id)) != nullptr;
}

uint32_t HighestGroupId(const ConfigTable& configs) {
  uint32_t highest = 0;
  for (ConfigVersion version(1); version <= configs.current_version(); version = version.Next()) {
    highest = std::max(highest, configs.Find(version)->groups.back().group.value());
  }
  return highest;
}

absl::Status InvalidGroup(const v1::GroupLayout::Group& group, absl::string_view why) {
  return InvalidArgument(absl::StrCat("group ", group.group_id(), " of the layout ", why));
}

absl::Status CheckGroupState(const StoredLayout& before, const v1::GroupLayout::Group& group,
                             const ShardConfig* config) {
  if (group.state() < v1::GroupLayout::STATE_FOUNDING ||
      group.state() > v1::GroupLayout::STATE_SERVING) {
    return InvalidGroup(group, "has no valid state");
  }
  const bool founding = group.state() == v1::GroupLayout::STATE_FOUNDING;
  if (founding && group.seats_size() != 1) return InvalidGroup(group, "must have one founder");
  if (group.group_id() == 1) {
    return group.state() == v1::GroupLayout::STATE_SERVING ? absl::OkStatus()
                                                           : InvalidGroup(group, "must be serving");
  }
  const StoredLayout::Group* const known = FindStoredGroup(before, group.group_id());
  if (known == nullptr) {
    const bool unused =
        group.group_id() > before.last_group_id() && !IsConfigured(config, group.group_id());
    return founding && unused ? absl::OkStatus()
                              : InvalidGroup(group, "must be founded with an unused id");
  }
  if (static_cast<uint32_t>(group.state()) < known->state() ||
      (founding && !absl::c_equal(group.seats(), known->seats()))) {
    return InvalidGroup(group, "cannot be founded again");
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status SetGroupLayout(v1::shardctl_log::ClusterRecord& record, const v1::GroupLayout& layout,
                            const ConfigTable& configs) {
  const ShardConfig* const config = configs.Find(configs.current_version());
  const StoredLayout& before = record.layout();
  if (layout.version() != before.version() + 1) {
    return MakeError(v1::REASON_VERSION_MISMATCH,
                     absl::StrCat("the layout of the groups is at version ", before.version()));
  }
  if (layout.last_group_id() < before.last_group_id()) {
    return InvalidArgument("last_group_id must not fall");
  }
  if (!layout.groups().empty() && layout.groups(0).group_id() != 1) {
    return InvalidArgument("the layout must begin with group 1");
  }
  if (!layout.groups().empty() &&
      (layout.seats_per_zone() == 0 || layout.seats_per_zone() > kSeatsPerGroup)) {
    return InvalidArgument("seats_per_zone must be 1 to 5");
  }
  StoredLayout after;
  after.set_version(layout.version());
  // An id that an operator's group once had stands for that group's part in the configurations.
  after.set_last_group_id(before.groups().empty()
                              ? std::max(layout.last_group_id(), HighestGroupId(configs))
                              : layout.last_group_id());
  after.set_seats_per_zone(layout.seats_per_zone());
  std::set<uint32_t> free;
  for (const auto& node : record.nodes()) free.insert(node.node_id());
  uint32_t previous = 0;
  for (const v1::GroupLayout::Group& group : layout.groups()) {
    if (group.group_id() <= previous || group.group_id() > layout.last_group_id()) {
      return InvalidGroup(group, "is out of order");
    }
    previous = group.group_id();
    RETURN_IF_ERROR(CheckGroupState(before, group, config));
    if (std::cmp_greater(group.seats_size(), kSeatsPerGroup)) {
      return InvalidGroup(group, "has too many seats");
    }
    for (const uint32_t node_id : group.seats()) {
      if (free.erase(node_id) == 0) return InvalidGroup(group, "names an unknown or seated node");
    }
    StoredLayout::Group& stored = *after.add_groups();
    stored.set_group_id(group.group_id());
    stored.set_state(static_cast<uint32_t>(group.state()));
    *stored.mutable_seats() = group.seats();
  }
  RETURN_IF_ERROR(CheckDroppedGroups(before, after, config));
  *record.mutable_layout() = std::move(after);
  return absl::OkStatus();
}

absl::Status CheckDroppedGroups(const StoredLayout& before, const StoredLayout& after,
                                const ShardConfig* config) {
  for (const StoredLayout::Group& group : before.groups()) {
    const uint32_t id = group.group_id();
    if (id != 1 && FindStoredGroup(after, id) == nullptr && IsConfigured(config, id)) {
      return MakeError(v1::REASON_UNSAFE_CHANGE,
                       absl::StrCat("group ", id, " has not left the configuration"));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckMayJoin(const StoredLayout& layout, uint32_t group_id,
                          const ShardConfig* config) {
  const StoredLayout::Group* const group = FindStoredGroup(layout, group_id);
  if (group_id <= 1 || group_id > layout.last_group_id() || IsConfigured(config, group_id) ||
      (group != nullptr && group->state() == v1::GroupLayout::STATE_FORMING)) {
    return absl::OkStatus();
  }
  return MakeError(
      v1::REASON_UNSAFE_CHANGE,
      absl::StrCat("the cluster has used the id ", group_id,
                   " for a group of its own; choose one above ", layout.last_group_id()));
}

absl::StatusOr<std::string> WithSkippedGroupIds(std::string image) {
  v1::shardctl_log::Image parsed;
  if (!parsed.ParseFromString(image)) return absl::DataLossError("shardctl image: unreadable");
  const auto active = absl::c_count_if(parsed.cluster().nodes(), [](const auto& node) {
    return node.state() == v1::NODE_STATE_ACTIVE;
  });
  if (!parsed.cluster().has_layout() && std::cmp_less(active, 2 * kSeatsPerGroup)) return image;
  StoredLayout& layout = *parsed.mutable_cluster()->mutable_layout();
  layout.set_version(layout.version() + 1);
  layout.set_last_group_id(layout.last_group_id() + kSkippedGroupIds);
  return parsed.SerializeAsString();
}

v1::GroupLayout ToWire(const StoredLayout& layout) {
  v1::GroupLayout wire;
  wire.set_version(layout.version());
  wire.set_last_group_id(layout.last_group_id());
  wire.set_seats_per_zone(layout.seats_per_zone());
  for (const StoredLayout::Group& stored : layout.groups()) {
    v1::GroupLayout::Group& group = *wire.add_groups();
    group.set_group_id(stored.group_id());
    group.set_state(static_cast<v1::GroupLayout::State>(stored.state()));
    *group.mutable_seats() = stored.seats();
  }
  return wire;
}

}  // namespace ballast::shardctl
