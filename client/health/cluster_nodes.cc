// SPDX-License-Identifier: Apache-2.0
#include "client/health/cluster_nodes.h"

#include "absl/strings/str_cat.h"

namespace ballast::client {
namespace {

// One more than a group's seats, so that the number of groups falls later than it rises.
constexpr size_t kMachinesPerNewGroup = kSeatsPerGroup + 1;

size_t UsableMachines(const ZoneCounts& machines, size_t per_zone) {
  size_t usable = 0;
  for (const auto& [zone, count] : machines) usable += std::min(count, per_zone);
  return usable;
}

size_t FewestSeatsPerZone(const ZoneCounts& machines, size_t groups) {
  if (GroupsFit(machines, groups, 1)) return 1;
  return GroupsFit(machines, groups, 2) ? 2 : kSeatsPerGroup;
}

bool FitsWithoutAnyMachine(const ZoneCounts& machines, size_t groups, size_t seats_per_zone) {
  const size_t per_zone = groups * seats_per_zone;
  const bool one_matters =
      absl::c_any_of(machines, [&](const auto& zone) { return zone.second <= per_zone; });
  return UsableMachines(machines, per_zone) >= groups * kSeatsPerGroup + (one_matters ? 1 : 0);
}

uint32_t CountStayingGroups(const v1::GroupLayout& layout, const v1::QueryResponse& shards) {
  uint32_t present = 1;
  for (const v1::GroupLayout::Group& group : layout.groups()) {
    const uint32_t id = group.group_id();
    const bool has_left =
        group.state() == v1::GroupLayout::STATE_SERVING && FindGroup(shards, id) == nullptr;
    if (id != kNodeGroup && !has_left && !IsLeaving(shards, id)) ++present;
  }
  return present;
}

std::string ZoneLossText(size_t seats_per_zone) {
  return seats_per_zone == 1 ? "the loss of two zones" : "the loss of a zone";
}

}  // namespace

bool GroupsFit(const ZoneCounts& machines, size_t groups, size_t seats_per_zone) {
  return UsableMachines(machines, groups * seats_per_zone) >= groups * kSeatsPerGroup;
}

size_t SeatsPerZoneOf(const ZoneCounts& seats) {
  size_t most = 1;
  for (const auto& [zone, count] : seats) most = std::max(most, count);
  return most > 2 ? kSeatsPerGroup : most;
}

GroupCount CountGroups(const v1::ListNodesResponse& cluster, const v1::QueryResponse& shards,
                       uint32_t fixed) {
  const v1::GroupLayout& layout = cluster.layout();
  ZoneCounts zones;
  size_t machines = 0;
  for (const v1::Node& node : cluster.nodes()) {
    if (node.state() != v1::NODE_STATE_ACTIVE) continue;
    ++zones[node.zone()];
    ++machines;
  }
  GroupCount count;
  count.wanted = count.present = CountStayingGroups(layout, shards);
  const size_t best = count.seats_per_zone_best = FewestSeatsPerZone(zones, 1);
  // A few machines in a new zone raise what one group could survive. That must not merge the groups.
  const size_t kept = std::max<size_t>(best, layout.seats_per_zone());
  count.seats_per_zone = std::min(kept, FewestSeatsPerZone(zones, count.present));

  for (const v1::GroupInfo& group : shards.configuration().groups()) {
    if (group.group_id() == kNodeGroup || FindGroup(layout, group.group_id()) != nullptr) continue;
    count.limit = absl::StrCat("group ", group.group_id(),
                               " was added by hand, so the number of groups does not change");
    return count;
  }
  const auto shard_count = static_cast<uint32_t>(shards.configuration().shard_owner_size());
  const uint32_t most = std::min(fixed == 0 ? kAutomaticGroupsMax : fixed, shard_count);
  while (count.wanted > 1 && (count.wanted > most || !GroupsFit(zones, count.wanted, kept))) {
    --count.wanted;
  }
  const uint32_t share =
      fixed != 0 ? most : std::min(most, static_cast<uint32_t>(machines / kMachinesPerNewGroup));
  const auto may_form = fixed != 0 ? &GroupsFit : &FitsWithoutAnyMachine;
  while (count.wanted >= count.present && count.wanted < share &&
         may_form(zones, count.wanted + 1, best)) {
    ++count.wanted;
  }

  if (fixed > 1 && machines < fixed * kSeatsPerGroup) {
    count.limit = absl::StrCat(fixed, " groups need ", fixed * kSeatsPerGroup,
                               " machines, and the cluster has ", machines);
  } else if (count.wanted < share) {
    count.limit = absl::StrCat("for ", count.wanted + 1, " groups to survive ", ZoneLossText(best),
                               ", as one group does, the smaller zones need more machines");
  } else if (count.wanted < fixed) {
    count.limit = absl::StrCat("each group needs a shard, and the cluster has ", shard_count);
  } else if (FewestSeatsPerZone(zones, count.wanted) > best) {
    count.limit = absl::StrCat(
        "fewer groups, or more machines in the smaller zones, would survive ", ZoneLossText(best));
  }
  return count;
}

}  // namespace ballast::client
