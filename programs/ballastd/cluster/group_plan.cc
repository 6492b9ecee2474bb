// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/cluster/group_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "common/types/cluster/nodes.h"
#include "programs/ballastd/cluster/cluster_plan.h"

namespace ballast::standalone {
namespace {

using client::kNodeGroup;

// Each step returns a request or nothing; the first request wins.
class GroupPlanner {
 public:
  using Step = std::optional<GroupStep>;

  explicit GroupPlanner(const GroupsView& view)
      : view_(view),
        layout_(view.cluster.layout()),
        count_(client::CountGroups(view.cluster, view.shards, view.fixed)),
        seats_(view, count_.seats_per_zone) {
    for (const Group& group : layout_.groups()) {
      if (group.state() != Layout::STATE_SERVING) forming_ = &group;
    }
  }

  Step Plan() const {
    if (layout_.groups().empty()) return RecordSeats();
    for (const auto step :
         {&GroupPlanner::FollowConfiguration, &GroupPlanner::FollowZones,
          &GroupPlanner::ReplaceFailed, &GroupPlanner::Abandon, &GroupPlanner::Confirm,
          &GroupPlanner::Leave, &GroupPlanner::Rearrange, &GroupPlanner::Join, &GroupPlanner::Found,
          &GroupPlanner::ForgetSeats}) {
      if (Step next = (this->*step)(); next.has_value()) return next;
    }
    return std::nullopt;
  }

 private:
  using Layout = v1::GroupLayout;
  using Group = Layout::Group;
  using Kind = GroupStep::Kind;

  const v1::GetMembersResponse* LeaderOf(uint32_t group_id) const {
    const auto leader = view_.leaders.find(group_id);
    return leader == view_.leaders.end() ? nullptr : &leader->second;
  }

  // No shard migrates, and every group that has joined can take part in a migration.
  bool IsCalm() const {
    return view_.shards.moving().empty() && view_.shards.leaving_groups().empty() &&
           absl::c_all_of(view_.shards.configuration().groups(), [&](const v1::GroupInfo& group) {
             return LeaderOf(group.group_id()) != nullptr;
           });
  }

  bool HasFullSetOfVoters(uint32_t group_id) const {
    const v1::GetMembersResponse* const leader = LeaderOf(group_id);
    if (leader == nullptr || leader->change_in_flight()) return false;
    size_t voters = 0;
    for (const v1::GroupMember& member : leader->members()) {
      if (!member.voter()) continue;
      if (!member.responds() || !seats_.IsActive(member.node_id())) return false;
      ++voters;
    }
    return voters == kSeatsPerGroup;
  }

  // The number of groups counts registered machines. Only the start of a step waits for live ones.
  bool MayGrow() const {
    if (count_.wanted <= count_.present || !IsCalm()) return false;
    client::ZoneCounts live;
    for (const v1::Node& node : view_.cluster.nodes()) {
      if (view_.alive.contains(node.node_id())) ++live[node.zone()];
    }
    return client::GroupsFit(live, count_.present + 1, count_.seats_per_zone_best);
  }

  GroupStep Amend(Kind kind, SeatChange subject, absl::FunctionRef<void(Layout&)> change) const {
    v1::SetGroupLayoutRequest request;
    Layout& layout = *request.mutable_layout();
    layout = layout_;
    layout.set_version(layout.version() + 1);
    change(layout);
    return {kind, subject, std::move(request)};
  }

  GroupStep AmendGroup(Kind kind, SeatChange subject,
                       absl::FunctionRef<void(Group&)> change) const {
    return Amend(kind, subject, [&](Layout& layout) {
      for (Group& group : *layout.mutable_groups()) {
        if (group.group_id() == subject.group) change(group);
      }
    });
  }

  GroupStep SetState(Kind kind, uint32_t group_id, Layout::State state) const {
    return AmendGroup(kind, {.group = group_id}, [&](Group& group) { group.set_state(state); });
  }

  GroupStep Drop(Kind kind, uint32_t group_id) const {
    return Amend(kind, {.group = group_id}, [&](Layout& layout) {
      auto& groups = *layout.mutable_groups();
      groups.erase(absl::c_find_if(
          groups, [&](const Group& group) { return group.group_id() == group_id; }));
    });
  }

  Step Assign(const std::optional<SeatChange>& change) const {
    if (!change.has_value()) return std::nullopt;
    return AmendGroup(Kind::kSeat, *change, [&](Group& group) {
      auto& seats = *group.mutable_seats();
      if (change->replaces != 0) seats.erase(absl::c_find(seats, change->replaces));
      if (change->node != 0) seats.Add(change->node);
    });
  }

  // A configuration lists 1, 3 or 5 masters of a group. The leader is among them.
  GroupStep Publish(Kind kind, const v1::GetMembersResponse& leader) const {
    v1::JoinRequest request;
    request.set_expected_version(view_.shards.configuration().version());
    v1::GroupInfo& group = *request.mutable_group();
    group.set_group_id(leader.group_id());
    const auto voters = absl::c_count_if(leader.members(), [](auto& one) { return one.voter(); });
    bool omits_one = voters % 2 == 0;
    for (const v1::GroupMember& member : leader.members()) {
      if (!member.voter()) continue;
      if (member.node_id() != leader.node_id() && std::exchange(omits_one, false)) continue;
      v1::MasterAddress& master = *group.add_masters();
      master.set_node_id(member.node_id());
      master.set_address(member.address());
    }
    return {kind, {.group = leader.group_id()}, std::move(request)};
  }

  Step RecordSeats() const {
    if (!MayGrow() || !HasFullSetOfVoters(kNodeGroup)) return std::nullopt;
    return Amend(Kind::kRecordSeats, {.group = kNodeGroup}, [&](Layout& layout) {
      layout.set_last_group_id(std::max(layout.last_group_id(), kNodeGroup));
      layout.set_seats_per_zone(static_cast<uint32_t>(count_.seats_per_zone_best));
      Group& group = *layout.add_groups();
      group.set_group_id(kNodeGroup);
      group.set_state(Layout::STATE_SERVING);
      for (const v1::GroupMember& member : LeaderOf(kNodeGroup)->members()) {
        if (member.voter()) group.add_seats(member.node_id());
      }
    });
  }

  Step FollowConfiguration() const {
    for (const Group& group : layout_.groups()) {
      const uint32_t id = group.group_id();
      const v1::GroupInfo* const info = client::FindGroup(view_.shards, id);
      const v1::GetMembersResponse* const leader = LeaderOf(id);
      if (group.state() != Layout::STATE_SERVING) {
        if (info != nullptr) return SetState(Kind::kServe, id, Layout::STATE_SERVING);
      } else if (info == nullptr) {
        if (id != kNodeGroup) return Drop(Kind::kDissolve, id);
        // An operator has had it leave.
        if (leader != nullptr && IsCalm()) return Publish(Kind::kJoin, *leader);
      } else if (leader != nullptr && client::IsLeaving(view_.shards, id)) {
        // Its leader publishes no changes, and the others fetch its shards at the listed addresses.
        const v1::GroupMember* const own = client::FindMember(*leader, leader->node_id());
        const auto is_own = [&](const auto& master) { return master.address() == own->address(); };
        if (own != nullptr && absl::c_none_of(info->masters(), is_own)) {
          return Publish(Kind::kRepublish, *leader);
        }
      }
    }
    return std::nullopt;
  }

  Step FollowZones() const {
    if (layout_.seats_per_zone() == count_.seats_per_zone) return std::nullopt;
    return Amend(Kind::kSetSeatsPerZone, {}, [&](Layout& layout) {
      layout.set_seats_per_zone(static_cast<uint32_t>(count_.seats_per_zone));
    });
  }

  Step ReplaceFailed() const { return Assign(seats_.ReplaceFailed()); }

  // A serving group that needs a machine comes before one that is forming.
  Step Abandon() const {
    if (forming_ == nullptr) return std::nullopt;
    const bool leaderless = LeaderOf(forming_->group_id()) == nullptr &&
                            view_.leaderless_ms >= kAbandonLeaderlessAfterMs;
    const bool in_the_way = seats_.AwaitsSpare();
    if (!leaderless && !in_the_way && count_.wanted >= count_.present) return std::nullopt;
    return Drop(Kind::kAbandon, forming_->group_id());
  }

  // From here on its founder never creates it again, not even after it has lost its directory.
  Step Confirm() const {
    if (forming_ == nullptr || forming_->state() != Layout::STATE_FOUNDING ||
        LeaderOf(forming_->group_id()) == nullptr) {
      return std::nullopt;
    }
    return SetState(Kind::kConfirm, forming_->group_id(), Layout::STATE_FORMING);
  }

  // The group that would need the most new machines; of equals, the newest.
  Step Leave() const {
    if (count_.wanted >= count_.present || !IsCalm()) return std::nullopt;
    std::optional<std::pair<int64_t, uint32_t>> chosen;
    for (const Group& group : layout_.groups()) {
      const std::pair<int64_t, uint32_t> rank = {
          -absl::c_count_if(group.seats(),
                            [&](uint32_t node_id) { return seats_.IsActive(node_id); }),
          group.group_id()};
      if (group.group_id() != kNodeGroup && (!chosen.has_value() || rank > *chosen)) chosen = rank;
    }
    if (!chosen.has_value()) return std::nullopt;
    v1::LeaveRequest request;
    request.set_group_id(chosen->second);
    request.set_expected_version(view_.shards.configuration().version());
    return GroupStep{Kind::kLeave, {.group = chosen->second}, std::move(request)};
  }

  Step Rearrange() const {
    return count_.wanted < count_.present ? std::nullopt : Assign(seats_.Rearrange());
  }

  Step Join() const {
    if (forming_ == nullptr || !IsCalm() || !seats_.IsSteady(*forming_) ||
        std::cmp_less(forming_->seats_size(), kSeatsPerGroup) ||
        !HasFullSetOfVoters(forming_->group_id()) ||
        client::SeatsPerZoneOf(seats_.ZonesOf(*forming_)) > count_.seats_per_zone) {
      return std::nullopt;
    }
    return Publish(Kind::kJoin, *LeaderOf(forming_->group_id()));
  }

  Step Found() const {
    if (forming_ != nullptr || !MayGrow() || seats_.AwaitsSpare()) return std::nullopt;
    const uint32_t id = layout_.last_group_id() + 1;
    const uint32_t founder = seats_.ChooseFounder(id);
    if (founder == 0) return std::nullopt;
    return Amend(Kind::kFound, {.group = id, .node = founder}, [&](Layout& layout) {
      layout.set_last_group_id(id);
      Group& group = *layout.add_groups();
      group.set_group_id(id);
      group.set_state(Layout::STATE_FOUNDING);
      group.add_seats(founder);
    });
  }

  // By now the staying machines have taken the seats of the leaving ones.
  Step ForgetSeats() const {
    if (layout_.groups_size() > 1 || count_.wanted > 1 || !seats_.IsSteady(layout_.groups(0))) {
      return std::nullopt;
    }
    return Amend(Kind::kForgetSeats, {.group = kNodeGroup}, [](Layout& layout) {
      layout.clear_groups();
      layout.clear_seats_per_zone();
    });
  }

  const GroupsView& view_;
  const Layout& layout_;
  const client::GroupCount count_;
  const SeatPlanner seats_;
  const Group* forming_ = nullptr;  // or founding; there is at most one
};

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

std::optional<GroupStep> PlanGroupStep(const GroupsView& view) { return GroupPlanner(view).Plan(); }

bool HoldsMetadata(const GroupsView& view, uint32_t node_id) {
  const v1::GroupLayout& layout = view.cluster.layout();
  if (client::FindSeat(layout, node_id) != nullptr) return true;
  return absl::c_any_of(client::NodeGroups(layout), [&](uint32_t group_id) {
    if (const auto leader = view.leaders.find(group_id); leader != view.leaders.end()) {
      return leader->second.change_in_flight() ||
             client::FindMember(leader->second, node_id) != nullptr;
    }
    return client::FindGroup(view.shards, group_id) != nullptr;
  });
}

std::vector<v1::GroupMember> ControllerSuccessors(const GroupsView& view,
                                                  const v1::GetMembersResponse& controllers) {
  const auto leads_masters = [&](uint32_t node_id) {
    return absl::c_any_of(view.leaders,
                          [&](const auto& group) { return group.second.node_id() == node_id; });
  };
  if (view.leaders.size() < 2 || !leads_masters(controllers.node_id())) return {};
  std::vector<v1::GroupMember> successors;
  for (const v1::GroupMember& member : controllers.members()) {
    if (member.voter() && member.responds() && member.caught_up() &&
        view.alive.contains(member.node_id()) && !leads_masters(member.node_id())) {
      successors.push_back(member);
    }
  }
  return successors;
}

MasterRole RoleOfNode(const v1::GroupLayout& layout, uint32_t node_id) {
  const v1::GroupLayout::Group* const group = client::FindSeat(layout, node_id);
  if (group == nullptr) return {};
  return {group->group_id(), group->state() == v1::GroupLayout::STATE_FOUNDING};
}

bool IsReleased(const v1::GetMembersResponse& own, const v1::GetMembersResponse* leader) {
  if (own.version() == 0) return true;
  // A leader with an older membership has been deposed, and may not know that this node was added.
  return leader != nullptr && leader->is_leader() && leader->group_id() == own.group_id() &&
         !leader->change_in_flight() && leader->version() >= own.version() &&
         client::FindMember(*leader, own.node_id()) == nullptr;
}

bool IsDissolved(const v1::GetGroupStatusResponse& own, const v1::GroupLayout& layout,
                 const v1::QueryResponse& current, const v1::QueryResponse& applied) {
  const uint32_t id = own.group_id();
  if (id == kNodeGroup || id > layout.last_group_id() || client::FindGroup(layout, id) != nullptr ||
      client::FindGroup(current, id) != nullptr) {
    return false;
  }
  // A controller that was recovered from an old copy may have forgotten that the group joined.
  return client::FindGroup(applied, id) != nullptr ||
         (own.shard_count() == 0 && own.object_count() == 0);
}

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
