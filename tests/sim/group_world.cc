// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/group_world.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "client/health/cluster_nodes.h"
#include "common/types/cluster/nodes.h"
#include "gtest/gtest.h"
#include "programs/ballastd/cluster/cluster_plan.h"

namespace ballast::standalone {
namespace {

using Change = v1::ChangeMembersRequest;
using Command = v1::shardctl_log::Command;

constexpr uint32_t kWorldShards = 64;
constexpr uint64_t kTickMs = 500;
constexpr int kQuietTicks = 14;  // longer than kDropSilentAfterMs
constexpr int kSettleTicksMax = 20'000;

std::string MasterAddressOf(uint32_t node_id) { return absl::StrCat("host", node_id, ":7401"); }

}  // namespace

GroupWorld::GroupWorld(uint64_t seed, const std::string& first_zone)
    : rng(seed), configs_(kWorldShards) {
  machines_[Join(first_zone)].version = 1;
  groups_[1].members[1] = {.voter = true, .caught_up = true};
  v1::JoinRequest first;
  first.mutable_group()->set_group_id(1);
  v1::MasterAddress& master = *first.mutable_group()->add_masters();
  master.set_node_id(1);
  master.set_address(MasterAddressOf(1));
  EXPECT_TRUE(ApplyJoin(first));
}

uint32_t GroupWorld::Join(const std::string& zone) {
  v1::Node& node = *cluster_.add_nodes();
  const auto id = static_cast<uint32_t>(cluster_.nodes_size());
  node.set_node_id(id);
  node.set_address(absl::StrCat("host", id, ":7400"));
  node.set_zone(zone.empty() ? absl::StrCat("own", id) : zone);
  node.set_state(v1::NODE_STATE_ACTIVE);
  record_.add_nodes()->set_node_id(id);
  machines_[id] = {};
  return id;
}

void GroupWorld::Remove(uint32_t node_id) { NodeOf(node_id).set_state(v1::NODE_STATE_LEAVING); }

bool GroupWorld::IsDispensable(uint32_t node_id) const {
  return absl::c_all_of(Config().groups, [&](const GroupMembers& group) {
    return HasMajority(group.group.value(), groups_.at(group.group.value()), node_id);
  });
}

void GroupWorld::Kill(uint32_t node_id) {
  if (IsDispensable(node_id)) machines_.at(node_id).up = false;
}

void GroupWorld::LoseMetadata(uint32_t node_id) {
  if (IsDispensable(node_id)) machines_.at(node_id) = {.up = machines_.at(node_id).up};
}

void GroupWorld::RestartAll() {
  for (auto& [id, machine] : machines_) machine.up = NodeOf(id).state() != v1::NODE_STATE_REMOVED;
}

std::vector<uint32_t> GroupWorld::ActiveNodes() const {
  std::vector<uint32_t> ids;
  for (const v1::Node& node : cluster_.nodes()) {
    if (node.state() == v1::NODE_STATE_ACTIVE) ids.push_back(node.node_id());
  }
  return ids;
}

std::vector<uint32_t> GroupWorld::Voters(uint32_t group_id) const {
  std::vector<uint32_t> ids;
  for (const auto& [id, member] : groups_.at(group_id).members) {
    if (member.voter) ids.push_back(id);
  }
  return ids;
}

client::ZoneCounts GroupWorld::ZonesOfVoters(uint32_t group_id) const {
  client::ZoneCounts zones;
  for (const uint32_t id : Voters(group_id)) ++zones[ZoneOf(id)];
  return zones;
}

size_t GroupWorld::Crowding() const {
  size_t most = 0;
  for (const GroupMembers& group : Config().groups) {
    for (const auto& [zone, count] : ZonesOfVoters(group.group.value())) {
      most = std::max(most, count);
    }
  }
  return most;
}

v1::QueryResponse GroupWorld::Query() const {
  v1::QueryResponse shards;
  *shards.mutable_configuration() = Config().ToProto();
  for (const auto& [shard, migration] : configs_.migrations()) {
    shards.add_moving()->set_shard(shard.value());
  }
  for (const GroupId group : configs_.leaving()) shards.add_leaving_groups(group.value());
  return shards;
}

bool GroupWorld::Follows(uint32_t node_id, uint32_t group_id) const {
  const Machine& machine = machines_.at(node_id);
  return machine.up && machine.group == group_id && machine.version > 0;
}

bool GroupWorld::HasMajority(uint32_t group_id, const Group& group, uint32_t without) const {
  int margin = 0;
  for (const auto& [id, member] : group.members) {
    if (member.voter) margin += id != without && Follows(id, group_id) ? 1 : -1;
  }
  return margin > 0;
}

GroupLeaders GroupWorld::Leaders() const {
  GroupLeaders leaders;
  for (const uint32_t group_id : client::NodeGroups(layout())) {
    const auto found = groups_.find(group_id);
    if (found == groups_.end() || found->second.leader == 0) continue;
    v1::GetMembersResponse& report = leaders[group_id];
    report.set_group_id(group_id);
    report.set_node_id(found->second.leader);
    report.set_is_leader(true);
    report.set_version(found->second.version);
    for (const auto& [id, member] : found->second.members) {
      v1::GroupMember& entry = *report.add_members();
      entry.set_node_id(id);
      entry.set_address(MasterAddressOf(id));
      entry.set_voter(member.voter);
      entry.set_responds(Follows(id, group_id));
      entry.set_caught_up(member.caught_up && entry.responds());
      entry.set_silent_ms(now_ms_ - member.heard_ms);
    }
  }
  return leaders;
}

void GroupWorld::RunGroups() {
  for (auto& [group_id, group] : groups_) {
    if (!HasMajority(group_id, group, 0)) {
      group.leader = 0;
      continue;
    }
    for (auto& [id, member] : group.members) {
      Machine& machine = machines_.at(id);
      if (!machine.up || machine.group != group_id) continue;
      machine.version = group.version;
      member.heard_ms = now_ms_;
      busy_ |= !member.caught_up;
      member.caught_up |= rng.OneIn(2);
      const auto leader = group.members.find(group.leader);
      const bool led =
          leader != group.members.end() && leader->second.voter && Follows(group.leader, group_id);
      if (!led && member.voter) group.leader = id;
    }
  }
}

void GroupWorld::RunMigrations() {
  const auto migrations = configs_.migrations();
  busy_ |= !migrations.empty();
  for (const auto& [shard, migration] : migrations) {
    if (groups_.at(migration.from_group()).leader == 0 ||
        groups_.at(migration.to_group()).leader == 0 || !rng.OneIn(2)) {
      continue;
    }
    Command::FinishMigrations finish;
    finish.set_group_id(migration.to_group());
    finish.add_finished()->set_shard(shard.value());
    finish.mutable_finished(0)->set_config_version(migration.config_version());
    EXPECT_TRUE(configs_.Apply(finish).ok());
  }
}

// As MasterHost.
void GroupWorld::RunNodes() {
  const GroupLeaders leaders = Leaders();
  const v1::QueryResponse shards = Query();
  for (auto& [id, machine] : machines_) {
    if (!machine.up) continue;
    const MasterRole role = RoleOfNode(layout(), id);
    if (role.group == machine.group || stuck.contains(id)) continue;
    v1::GetMembersResponse own;
    own.set_node_id(id);
    own.set_group_id(machine.group);
    own.set_version(machine.version);
    v1::GetGroupStatusResponse status;
    status.set_group_id(machine.group);
    const auto leader = leaders.find(machine.group);
    if (!IsReleased(own, leader == leaders.end() ? nullptr : &leader->second) &&
        !IsDissolved(status, layout(), shards, shards)) {
      continue;
    }
    busy_ = true;
    if (rng.OneIn(2)) continue;
    if (machine.version > 0 && Config().FindGroup(GroupId(machine.group)) != nullptr) {
      EXPECT_FALSE(groups_.at(machine.group).members.contains(id))
          << "node " << id << " discards its copy of group " << machine.group;
    }
    machine = {.group = role.group, .version = role.founds ? 1U : 0U};
    if (!role.founds) continue;
    EXPECT_LE(groups_[role.group].members.size(), 1U) << "group " << role.group << " exists twice";
    EXPECT_FALSE(joined_.contains(role.group)) << "the id " << role.group << " is used again";
    groups_[role.group] = {};
    groups_[role.group].members[id] = {.voter = true, .caught_up = true};
  }
}

void GroupWorld::Send(std::function<void()> request) {
  busy_ = true;
  if (!rng.OneIn(4)) {
    request();
    return;
  }
  if (rng.OneIn(2)) delayed_.emplace(now_ms_ + kTickMs * rng.Between(1, 30), std::move(request));
  if (rng.OneIn(8)) led_ms_ = now_ms_;
}

// As Supervisor::Step.
void GroupWorld::RunSupervisor() {
  const GroupLeaders leaders = Leaders();
  const v1::QueryResponse shards = Query();
  std::set<uint32_t> alive;
  for (const uint32_t id : ActiveNodes()) {
    if (machines_.at(id).up) alive.insert(id);
  }
  if (absl::c_all_of(layout().groups(), [&](const v1::GroupLayout::Group& group) {
        return group.state() == v1::GroupLayout::STATE_SERVING ||
               leaders.contains(group.group_id());
      })) {
    led_ms_ = now_ms_;
  }
  bool changed = false;
  for (const auto& [id, group] : leaders) {
    const auto change = PlanMemberChange(
        {cluster_, alive, group, kMasterPortOffset, client::FindGroup(layout(), id)});
    if (!change.has_value()) continue;
    Send([this, group_id = id, change] { ChangeMembers(group_id, *change); });
    changed = true;
  }
  if (changed) return;
  const GroupsView view{cluster_, shards, alive, leaders, fixed, now_ms_ - led_ms_};
  if (const auto step = PlanGroupStep(view)) {
    Send([this, step] { Apply(*step); });
    return;
  }
  for (v1::Node& node : *cluster_.mutable_nodes()) {
    if (node.state() != v1::NODE_STATE_LEAVING || HoldsMetadata(view, node.node_id())) continue;
    node.set_state(v1::NODE_STATE_REMOVED);
    machines_.at(node.node_id()).up = false;
  }
}

void GroupWorld::ChangeMembers(uint32_t group_id, const Change& change) {
  Group next = groups_.at(group_id);
  if (next.leader == 0 || change.expected_version() != next.version++) return;
  const uint32_t id = change.node_id();
  if (change.change() == Change::CHANGE_ADD_LEARNER) {
    next.members[id].heard_ms = now_ms_;
  } else if (change.change() == Change::CHANGE_REMOVE) {
    next.members.erase(id);
  } else {
    next.members.at(id).voter = change.change() == Change::CHANGE_PROMOTE;
    if (next.members.at(id).voter && !Follows(id, group_id)) return;
  }
  if (!HasMajority(group_id, next, 0)) return;
  groups_[group_id] = std::move(next);
  EXPECT_LE(Voters(group_id).size(), 6U);
  EXPECT_LE(groups_[group_id].members.size(), 9U);
}

bool GroupWorld::ApplyJoin(const v1::JoinRequest& request) {
  const uint32_t id = request.group().group_id();
  Command::Join join;
  join.mutable_group()->set_group_id(id);
  for (const v1::MasterAddress& master : request.group().masters()) {
    auto& listed = *join.mutable_group()->add_masters();
    listed.set_node_id(master.node_id());
    listed.set_address(master.address());
  }
  if (request.has_expected_version()) join.set_expected_version(request.expected_version());
  const ConfigVersion before = configs_.current_version();
  if (!shardctl::CheckMayJoin(record_.layout(), id, configs_.Find(before)).ok() ||
      !configs_.Apply(join).ok()) {
    return false;
  }
  joined_.insert(id);
  return configs_.current_version() != before;
}

void GroupWorld::Apply(const GroupStep& step) {
  const ConfigVersion before = configs_.current_version();
  bool done = false;
  if (const auto* const join = std::get_if<v1::JoinRequest>(&step.request)) {
    done = ApplyJoin(*join);
  } else if (const auto* const leave = std::get_if<v1::LeaveRequest>(&step.request)) {
    Command::Leave command;
    command.set_group_id(leave->group_id());
    command.set_expected_version(leave->expected_version());
    done = configs_.Apply(command).ok() && configs_.current_version() != before;
  } else {
    const absl::Status status = shardctl::SetGroupLayout(
        record_, std::get<v1::SetGroupLayoutRequest>(step.request).layout(), configs_);
    EXPECT_FALSE(absl::IsInvalidArgument(status)) << status;
    done = status.ok();
    *cluster_.mutable_layout() = shardctl::ToWire(record_.layout());
  }
  steps[step.kind] += done ? 1 : 0;
}

void GroupWorld::CheckSurvival() {
  for (const GroupMembers& configured : Config().groups) {
    const uint32_t id = configured.group.value();
    Group& group = groups_.at(id);
    ASSERT_TRUE(HasMajority(id, group, 0)) << "group " << id << " has lost its majority";
    ASSERT_TRUE(id == 1 || client::FindGroup(layout(), id) != nullptr) << "group " << id;
    const size_t voters = Voters(id).size();
    const size_t seats_per_zone = client::SeatsPerZoneOf(ZonesOfVoters(id));
    if (checks_survival && groups() > 1) {
      ASSERT_GE(voters, kSeatsPerGroup) << "group " << id;
      if (voters == kSeatsPerGroup) {
        client::ZoneCounts zones;
        for (const uint32_t node : ActiveNodes()) ++zones[ZoneOf(node)];
        // What one group would have, what the groups were placed for, or what this one had.
        const size_t of_one = client::GroupsFit(zones, 1, 1)   ? 1
                              : client::GroupsFit(zones, 1, 2) ? 2
                                                               : kSeatsPerGroup;
        ASSERT_LE(seats_per_zone, std::max<size_t>({of_one, layout().seats_per_zone(),
                                                    group.seats_per_zone, placed_for_}))
            << "group " << id;
      }
    }
    if (voters == kSeatsPerGroup) group.seats_per_zone = seats_per_zone;
  }
}

void GroupWorld::Tick() {
  now_ms_ += kTickMs;
  busy_ = !delayed_.empty();
  while (!delayed_.empty() && delayed_.begin()->first <= now_ms_) {
    delayed_.extract(delayed_.begin()).mapped()();
  }
  RunGroups();
  RunMigrations();
  RunNodes();
  RunSupervisor();
  placed_for_ = std::max<size_t>(placed_for_, layout().seats_per_zone());
  CheckSurvival();
}

void GroupWorld::Run(int ticks) {
  for (int tick = 0; tick < ticks && !::testing::Test::HasFailure(); ++tick) Tick();
}

void GroupWorld::Settle() {
  int quiet = 0;
  for (int tick = 0; quiet < 2 * kQuietTicks && !::testing::Test::HasFailure(); ++tick) {
    ASSERT_LT(tick, kSettleTicksMax)
        << "the plan does not come to rest: " << layout().DebugString();
    if (quiet == kQuietTicks) now_ms_ += kReplaceSilentAfterMs;
    Tick();
    quiet = busy_ ? 0 : quiet + 1;
  }
  placed_for_ = layout().seats_per_zone();
}

void GroupWorld::CheckSettled() {
  SCOPED_TRACE(layout().DebugString());
  const client::GroupCount count = client::CountGroups(cluster_, Query(), fixed);
  EXPECT_EQ(groups(), count.wanted);
  EXPECT_EQ(layout().groups().size(), groups() == 1 ? 0 : static_cast<int>(groups()));
  for (const v1::Node& node : cluster_.nodes()) {
    EXPECT_NE(node.state(), v1::NODE_STATE_LEAVING) << "node " << node.node_id();
    if (node.state() != v1::NODE_STATE_ACTIVE) continue;
    EXPECT_EQ(machines_.at(node.node_id()).group, RoleOfNode(layout(), node.node_id()).group);
  }
  std::set<uint32_t> voting;
  for (const GroupMembers& group : Config().groups) {
    const std::vector<uint32_t> voters = Voters(group.group.value());
    EXPECT_EQ(voters.size(), VotersFor(ActiveNodes().size()));
    for (const uint32_t id : voters) EXPECT_TRUE(voting.insert(id).second) << "node " << id;
  }
  if (groups() > 1) {
    EXPECT_LE(Crowding(), count.seats_per_zone);
  }
}

}  // namespace ballast::standalone
