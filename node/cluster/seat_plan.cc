// SPDX-License-Identifier: Apache-2.0
#include "node/cluster/seat_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "client/admin/cluster_nodes.h"
#include "common/types/master_groups.h"
#include "node/cluster/cluster_plan.h"

namespace ballast::standalone {
namespace {

size_t CountIn(const client::ZoneCounts& zones, const std::string& zone) {
  const auto found = zones.find(zone);
  return found == zones.end() ? 0 : found->second;
}

bool IsServing(const v1::GroupLayout::Group& group) {
  return group.state() == v1::GroupLayout::STATE_SERVING;
}

bool HasVacancy(const v1::GroupLayout::Group& group) {
  return std::cmp_less(group.seats_size(), kSeatsPerGroup);
}

}  // namespace

SeatPlanner::SeatPlanner(const GroupsView& view, size_t seats_per_zone)
    : view_(view), seats_per_zone_(seats_per_zone) {
  std::set<uint32_t> taken;
  for (const Group& group : view.cluster.layout().groups()) {
    taken.insert(group.seats().begin(), group.seats().end());
    if (const v1::GetMembersResponse* const leader = LeaderOf(group)) {
      for (const v1::GroupMember& member : leader->members()) taken.insert(member.node_id());
      if (group.state() != v1::GroupLayout::STATE_FOUNDING) groups_.push_back(&group);
    } else if (const v1::GroupInfo* const info = client::FindGroup(view.shards, group.group_id())) {
      for (const v1::MasterAddress& master : info->masters()) taken.insert(master.node_id());
    }
  }
  for (const v1::Node& node : view.cluster.nodes()) {
    nodes_[node.node_id()] = &node;
    if (node.state() == v1::NODE_STATE_ACTIVE && view.alive.contains(node.node_id()) &&
        !taken.contains(node.node_id())) {
      spares_[node.zone()].push_back(node.node_id());
    }
  }
}

bool SeatPlanner::IsActive(uint32_t node_id) const {
  const auto node = nodes_.find(node_id);
  return node != nodes_.end() && node->second->state() == v1::NODE_STATE_ACTIVE;
}

const v1::GetMembersResponse* SeatPlanner::LeaderOf(const Group& group) const {
  const auto leader = view_.leaders.find(group.group_id());
  return leader == view_.leaders.end() ? nullptr : &leader->second;
}

client::ZoneCounts SeatPlanner::ZonesOf(const Group& group, uint32_t except) const {
  client::ZoneCounts zones;
  for (const uint32_t node_id : group.seats()) {
    if (node_id != except) ++zones[NodeOf(node_id).zone()];
  }
  return zones;
}

bool SeatPlanner::IsSteady(const Group& group) const {
  const v1::GetMembersResponse* const leader = LeaderOf(group);
  return leader != nullptr && !leader->change_in_flight() &&
         std::cmp_less_equal(leader->members_size(), kSeatsPerGroup) &&
         absl::c_all_of(leader->members(), [](const auto& member) { return member.voter(); }) &&
         absl::c_all_of(group.seats(), [&](uint32_t node_id) {
           return client::FindMember(*leader, node_id) != nullptr;
         });
}

// While a predecessor still votes, the group can wait for a machine in the right zone.
bool SeatPlanner::LacksVoter(const Group& group) const {
  const auto works = [](const v1::GroupMember& member) {
    return member.voter() && member.responds();
  };
  return IsServing(group) &&
         std::cmp_less(absl::c_count_if(LeaderOf(group)->members(), works), kSeatsPerGroup);
}

bool SeatPlanner::HasFailed(const Group& group, uint32_t node_id) const {
  const v1::GroupMember* const member = client::FindMember(*LeaderOf(group), node_id);
  const bool votes = member != nullptr && member->voter();
  if (!votes && !IsActive(node_id)) return true;
  if (member == nullptr) return !view_.alive.contains(node_id);
  // Only a voter of a serving group is worth waiting for: its successor has to fetch everything.
  const bool waits =
      view_.alive.contains(node_id) || (votes && IsServing(group) && IsActive(node_id));
  return !member->responds() &&
         member->silent_ms() >= (waits ? kReplaceSilentAfterMs : kDropSilentAfterMs);
}

// The machine runs, but its master does not appear in the group.
bool SeatPlanner::NeverTookSeat(const Group& group, uint32_t node_id) const {
  const v1::GroupMember* const member = client::FindMember(*LeaderOf(group), node_id);
  return member != nullptr && !member->voter() && view_.alive.contains(node_id) &&
         HasFailed(group, node_id);
}

std::vector<SeatPlanner::Need> SeatPlanner::FailedSeats() const {
  std::vector<Need> needs;
  for (const Group* const group : groups_) {
    for (const uint32_t node_id : group->seats()) {
      if (HasFailed(*group, node_id)) needs.push_back({group, node_id});
    }
    if (LacksVoter(*group) && HasVacancy(*group)) needs.push_back({group, 0});
  }
  return needs;
}

std::vector<SeatPlanner::Need> SeatPlanner::MisplacedSeats() const {
  std::vector<Need> needs;
  for (const Group* const group : groups_) {
    // One change at a time, so that the voters are never more crowded than the seats.
    if (client::IsLeaving(view_.shards, group->group_id()) ||
        (IsServing(*group) && !IsSteady(*group))) {
      continue;
    }
    const client::ZoneCounts zones = ZonesOf(*group);
    for (const uint32_t node_id : group->seats()) {
      if (!IsActive(node_id)) needs.push_back({group, node_id});
    }
    for (const uint32_t node_id : group->seats()) {
      if (IsActive(node_id) && node_id != LeaderOf(*group)->node_id() &&
          zones.at(NodeOf(node_id).zone()) > seats_per_zone_) {
        needs.push_back({group, node_id});
      }
    }
    if (HasVacancy(*group)) needs.push_back({group, 0});
  }
  return needs;
}

std::optional<SeatChange> SeatPlanner::Fill(const Need& need, size_t seats_per_zone) const {
  const client::ZoneCounts zones = ZonesOf(*need.group, need.replaces);
  // Such a machine becomes a spare again, and two of them would replace each other for ever. The
  // machines therefore take turns, in the cyclic order of their ids.
  const bool takes_turns = NeverTookSeat(*need.group, need.replaces);
  // The lowest wins: its turn, the group's emptiest zone, a machine that has the data, the most spares.
  std::optional<std::tuple<uint32_t, size_t, bool, int64_t, uint32_t>> best;
  const auto consider = [&](uint32_t node_id, bool is_member, size_t spares) {
    const uint32_t turn = takes_turns ? node_id - need.replaces : 0;  // wraps around
    const size_t seats = CountIn(zones, NodeOf(node_id).zone());
    const std::tuple rank(turn, seats, !is_member, -static_cast<int64_t>(spares), node_id);
    if (seats < seats_per_zone && (!best.has_value() || rank < *best)) best = rank;
  };
  for (const auto& [zone, spares] : spares_) {
    for (const uint32_t node_id : spares) consider(node_id, false, spares.size());
  }
  for (const v1::GroupMember& member : LeaderOf(*need.group)->members()) {
    if (member.responds() && IsActive(member.node_id()) &&
        client::FindSeat(view_.cluster.layout(), member.node_id()) == nullptr) {
      consider(member.node_id(), true, 0);
    }
  }
  if (!best.has_value()) return std::nullopt;
  return SeatChange{need.group->group_id(), std::get<4>(*best), need.replaces};
}

// A search for an augmenting path, from the group in need through groups that could give up a
// machine. Only the path's last step is returned; the next search then finds a shorter path.
std::optional<SeatChange> SeatPlanner::ReleaseMachineFor(const Need& need) const {
  std::set<const Group*> visited = {need.group};
  std::vector<Need> takers = {need};
  for (size_t next = 0; next < takers.size(); ++next) {
    const client::ZoneCounts zones = ZonesOf(*takers[next].group, takers[next].replaces);
    for (const Group* const giver : groups_) {
      if (visited.contains(giver)) continue;
      for (const uint32_t node_id : giver->seats()) {
        if (!view_.alive.contains(node_id) ||
            CountIn(zones, NodeOf(node_id).zone()) >= seats_per_zone_) {
          continue;
        }
        visited.insert(giver);
        takers.push_back({giver, node_id});
        if (const auto change = Fill(takers.back(), seats_per_zone_)) return change;
      }
    }
  }
  return std::nullopt;
}

std::optional<SeatChange> SeatPlanner::ReplaceFailed() const {
  for (const Need& need : FailedSeats()) {
    const size_t seats_per_zone = LacksVoter(*need.group) ? kSeatsPerGroup : seats_per_zone_;
    if (const auto change = Fill(need, seats_per_zone)) return change;
    if (need.replaces == 0) continue;
    // An active voter keeps its seat until there is a successor, since it may return first.
    const v1::GroupMember* const member = client::FindMember(*LeaderOf(*need.group), need.replaces);
    if (member == nullptr || !member->voter() || !IsActive(need.replaces)) {
      return SeatChange{need.group->group_id(), 0, need.replaces};
    }
  }
  return std::nullopt;
}

bool SeatPlanner::AwaitsSpare() const {
  return absl::c_any_of(FailedSeats(), [](const Need& need) { return IsServing(*need.group); });
}

std::optional<SeatChange> SeatPlanner::Rearrange() const {
  const std::vector<Need> needs = MisplacedSeats();
  for (const Need& need : needs) {
    if (const auto change = Fill(need, seats_per_zone_)) return change;
  }
  const auto releases_machine = [&](const Group* group) {
    const auto is_released = [&](const v1::GroupMember& member) {
      return IsActive(member.node_id()) && !absl::c_linear_search(group->seats(), member.node_id());
    };
    return (IsServing(*group) && !IsSteady(*group)) ||
           absl::c_any_of(LeaderOf(*group)->members(), is_released);
  };
  if (!view_.shards.leaving_groups().empty() || absl::c_any_of(groups_, releases_machine)) {
    return std::nullopt;
  }
  for (const Need& need : needs) {
    if (const auto change = ReleaseMachineFor(need)) return change;
  }
  // A machine may also leave a group that is too crowded already, if that gets no worse.
  for (const Need& need : needs) {
    if (need.replaces == 0 || IsActive(need.replaces)) continue;
    if (const auto change = Fill(need, client::SeatsPerZoneOf(ZonesOf(*need.group)))) return change;
  }
  return std::nullopt;
}

uint32_t SeatPlanner::ChooseFounder(uint32_t group_id) const {
  client::ZoneCounts leaders;
  for (const Group* const group : groups_) {
    const auto node = nodes_.find(LeaderOf(*group)->node_id());
    if (node != nodes_.end()) ++leaders[node->second->zone()];
  }
  std::map<size_t, std::vector<uint32_t>> by_leaders;
  for (const auto& [zone, spares] : spares_) {
    std::vector<uint32_t>& equals = by_leaders[CountIn(leaders, zone)];
    equals.insert(equals.end(), spares.begin(), spares.end());
  }
  // A machine that cannot found a group must not be chosen every time.
  std::vector<uint32_t> choice;
  for (const auto& [count, spares] : by_leaders) {
    if (choice.size() < 2) choice.insert(choice.end(), spares.begin(), spares.end());
  }
  return choice.empty() ? 0 : choice[group_id % choice.size()];
}

}  // namespace ballast::standalone
