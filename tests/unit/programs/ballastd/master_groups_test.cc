// SPDX-License-Identifier: Apache-2.0
// The rules for several groups of masters. tests/sim/group_sim_test.cc runs them together.
#include <initializer_list>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "client/health/cluster_nodes.h"
#include "common/types/error.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "programs/ballastd/cluster/group_plan.h"
#include "programs/ballastd/membership/recovery_plan.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/core/config_machine.h"
#include "tests/support/status_matchers.h"

namespace ballast::standalone {
namespace {

using Layout = v1::GroupLayout;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

void AddSeats(Layout& layout, uint32_t id, Layout::State state,
              const std::vector<uint32_t>& seats) {
  Layout::Group& group = *layout.add_groups();
  group.set_group_id(id);
  group.set_state(state);
  group.mutable_seats()->Assign(seats.begin(), seats.end());
  layout.set_last_group_id(id);
}

// Group g has the nodes 5g-4 to 5g.
struct GroupedCluster {
  GroupedCluster(std::initializer_list<int> machines_by_zone, uint32_t groups,
                 uint32_t seats_per_zone = 1) {
    int zone = 0;
    for (const int machines : machines_by_zone) {
      for (int i = 0; i < machines; ++i) {
        v1::Node& node = *cluster.add_nodes();
        node.set_node_id(static_cast<uint32_t>(cluster.nodes_size()));
        node.set_zone(absl::StrCat(zone));
        node.set_state(v1::NODE_STATE_ACTIVE);
      }
      ++zone;
    }
    shards.mutable_configuration()->set_version(7);
    shards.mutable_configuration()->mutable_shard_owner()->Resize(256, 1);
    for (uint32_t id = 1; id <= groups; ++id) {
      shards.mutable_configuration()->add_groups()->set_group_id(id);
      if (groups == 1) return;
      AddSeats(*cluster.mutable_layout(), id, Layout::STATE_SERVING,
               {5 * id - 4, 5 * id - 3, 5 * id - 2, 5 * id - 1, 5 * id});
      cluster.mutable_layout()->set_seats_per_zone(seats_per_zone);
      cluster.mutable_layout()->set_version(id);
    }
  }

  client::GroupCount Count(uint32_t fixed = 0) const {
    return client::CountGroups(cluster, shards, fixed);
  }

  v1::ListNodesResponse cluster;
  v1::QueryResponse shards;
};

TEST(GroupCountTest, AFurtherGroupMustSurviveAsManyZonesAsOne) {
  EXPECT_EQ(GroupedCluster({24}, 1).Count().wanted, 4U);
  EXPECT_EQ(GroupedCluster({8, 8, 8}, 1).Count().wanted, 4U);
  EXPECT_EQ(GroupedCluster({5, 5, 5, 5, 5}, 1).Count().wanted, 4U);
  const client::GroupCount lopsided = GroupedCluster({20, 20, 1}, 1).Count();
  EXPECT_EQ(lopsided.wanted, 1U);
  EXPECT_THAT(lopsided.limit, HasSubstr("2 groups to survive the loss of a zone"));
}

TEST(GroupCountTest, AFixedNumberNeedsFiveMachinesForEachGroup) {
  EXPECT_EQ(GroupedCluster({10}, 1).Count(2).wanted, 2U);
  EXPECT_EQ(GroupedCluster({10}, 1).Count(2).limit, "");
  EXPECT_EQ(GroupedCluster({14}, 1).Count(4).wanted, 2U);
  EXPECT_EQ(GroupedCluster({14}, 1).Count(4).limit,
            "4 groups need 20 machines, and the cluster has 14");
  EXPECT_EQ(GroupedCluster({24}, 4, 5).Count(1).wanted, 1U);
  EXPECT_EQ(GroupedCluster({500}, 1).Count().wanted, 16U);
  EXPECT_EQ(GroupedCluster({500}, 1).Count(64).wanted, 64U);
}

TEST(GroupCountTest, AShrinkingZoneMergesGroupsAndANewZoneDoesNot) {
  EXPECT_EQ(GroupedCluster({6, 6, 6, 6, 2}, 4, 1).Count().wanted, 2U);
  const client::GroupCount grown = GroupedCluster({6, 6, 6, 6, 2}, 4, 2).Count();
  EXPECT_EQ(grown.wanted, 4U);
  EXPECT_THAT(grown.limit, HasSubstr("would survive the loss of two zones"));
}

TEST(GroupCountTest, AGroupOfAnOperatorFreezesTheNumber) {
  GroupedCluster state({24}, 1);
  state.shards.mutable_configuration()->add_groups()->set_group_id(9);
  EXPECT_EQ(state.Count().wanted, 1U);
  EXPECT_THAT(state.Count().limit, HasSubstr("group 9 was added by hand"));
}

TEST(ControllerSuccessorsTest, ALeaderThatAlsoLeadsOneOfSeveralGroupsGivesWayToAFitVoter) {
  const GroupedCluster state({12}, 2);
  std::set<uint32_t> alive = {1, 2, 3, 4, 5, 6, 7};
  GroupLeaders leaders;
  leaders[1].set_node_id(1);
  v1::GetMembersResponse controllers;
  controllers.set_node_id(1);
  for (const uint32_t id : alive) {
    v1::GroupMember& member = *controllers.add_members();
    member.set_node_id(id);
    member.set_voter(id != 7);
    member.set_responds(id != 2);
    member.set_caught_up(id != 3);
  }
  const auto successors = [&] {
    std::vector<uint32_t> ids;
    for (const auto& member :
         ControllerSuccessors({state.cluster, state.shards, alive, leaders}, controllers)) {
      ids.push_back(member.node_id());
    }
    return ids;
  };
  EXPECT_THAT(successors(), ElementsAre()) << "with one group";
  leaders[2].set_node_id(6);
  EXPECT_THAT(successors(), ElementsAre(4, 5));
  alive.erase(4);
  EXPECT_THAT(successors(), ElementsAre(5));
  controllers.set_node_id(5);
  EXPECT_THAT(successors(), ElementsAre()) << "the successor stays";
}

class GroupLayoutTest : public ::testing::Test {
 protected:
  GroupLayoutTest() {
    for (uint32_t id = 1; id <= 3; ++id) record_.add_nodes()->set_node_id(id);
    EXPECT_OK(Join(1));
    AddSeats(layout_, 1, Layout::STATE_SERVING, {1});
    AddSeats(layout_, 2, Layout::STATE_FOUNDING, {2});
    layout_.set_seats_per_zone(1);
    EXPECT_OK(Set(layout_));
  }

  absl::Status Apply(const v1::shardctl_log::Command& command) {
    v1::shardctl_log::Result result;
    EXPECT_TRUE(
        result.ParseFromString(machine_.Apply(RaftIndex(++index_), command.SerializeAsString())));
    return result.code() == 0 ? absl::OkStatus()
                              : MakeError(static_cast<v1::Reason>(result.reason()), result.text());
  }

  absl::StatusOr<v1::shardctl_log::Command> Decide(Layout layout) {
    v1::shardctl_log::Command command;
    auto& record = *command.mutable_put_cluster();
    record = machine_.cluster().version() == 0 ? record_ : machine_.cluster();
    record.set_version(record.version() + 1);
    layout.set_version(record.layout().version() + 1);
    const absl::Status status = shardctl::SetGroupLayout(record, layout, machine_.configs());
    if (!status.ok()) return status;
    return command;
  }

  absl::Status Set(const Layout& layout) {
    const auto command = Decide(layout);
    return command.ok() ? Apply(*command) : command.status();
  }

  absl::Status SetState(Layout::State state) {
    layout_.mutable_groups(1)->set_state(state);
    return Set(layout_);
  }

  Layout WithoutSecond() const {
    Layout layout = layout_;
    layout.mutable_groups()->RemoveLast();
    return layout;
  }

  absl::Status Join(uint32_t id) {
    v1::shardctl_log::Command command;
    command.mutable_join()->mutable_group()->set_group_id(id);
    auto& master = *command.mutable_join()->mutable_group()->add_masters();
    master.set_node_id(id);
    master.set_address(absl::StrCat("host:", id));
    return Apply(command);
  }

  shardctl::ConfigMachine machine_{4};
  v1::shardctl_log::ClusterRecord record_;
  Layout layout_;
  uint64_t index_ = 0;
};

TEST_F(GroupLayoutTest, AGroupHasOneFounderAndIsNeverFoundedAgain) {
  Layout other = layout_;
  other.mutable_groups(1)->set_seats(0, 3);
  EXPECT_TRUE(absl::IsInvalidArgument(Set(other)));
  other.mutable_groups(1)->add_seats(2);
  EXPECT_TRUE(absl::IsInvalidArgument(Set(other)));
  ASSERT_OK(SetState(Layout::STATE_FORMING));
  EXPECT_TRUE(absl::IsInvalidArgument(SetState(Layout::STATE_FOUNDING)));
  ASSERT_OK(Set(WithoutSecond()));
  EXPECT_TRUE(absl::IsInvalidArgument(Set(layout_)));
}

TEST_F(GroupLayoutTest, ANodeHasOneSeat) {
  layout_.mutable_groups(0)->add_seats(2);
  EXPECT_TRUE(absl::IsInvalidArgument(Set(layout_)));
}

TEST_F(GroupLayoutTest, OnlyAFormingGroupJoins) {
  EXPECT_EQ(ReasonOf(Join(2)), v1::REASON_UNSAFE_CHANGE);
  ASSERT_OK(SetState(Layout::STATE_FORMING));
  ASSERT_OK(Set(WithoutSecond()));
  EXPECT_EQ(ReasonOf(Join(2)), v1::REASON_UNSAFE_CHANGE);
  EXPECT_OK(Join(3));  // an operator's
}

TEST_F(GroupLayoutTest, AGroupThatJoinsBetweenTheDecisionAndTheEntryIsNotDropped) {
  ASSERT_OK(SetState(Layout::STATE_FORMING));
  const auto drop = Decide(WithoutSecond());
  ASSERT_OK(drop.status());
  ASSERT_OK(Join(2));
  EXPECT_EQ(ReasonOf(Apply(*drop)), v1::REASON_UNSAFE_CHANGE);
}

TEST_F(GroupLayoutTest, ItIsStoredAsDocumented) {
  EXPECT_EQ(absl::BytesToHexString(machine_.cluster().layout().SerializeAsString()),
            "080110021a07080110031a01011a07080210011a01022001");
}

TEST_F(GroupLayoutTest, AnOldImageSkipsIdsUnlessTheClusterIsSmall) {
  const std::string name = machine_.ImageNames().front();
  const std::string small = shardctl::ConfigMachine(4).TakeImage(name);
  EXPECT_EQ(*shardctl::WithSkippedGroupIds(small), small);
  ASSERT_OK(machine_.RestoreImage(name, *shardctl::WithSkippedGroupIds(machine_.TakeImage(name))));
  EXPECT_EQ(machine_.cluster().layout().last_group_id(), 102U);
}

v1::GetMembersResponse MembersOfNode(uint32_t node, uint32_t group,
                                     const std::vector<uint32_t>& voters) {
  v1::GetMembersResponse members;
  members.set_node_id(node);
  members.set_group_id(group);
  members.set_version(10);
  for (const uint32_t id : voters) {
    v1::GroupMember& member = *members.add_members();
    member.set_node_id(id);
    member.set_voter(true);
  }
  return members;
}

TEST(MasterDiscardTest, OnlyACurrentLeaderOfItsGroupReleasesAMember) {
  const v1::GetMembersResponse own = MembersOfNode(3, 2, {1, 2, 3});
  v1::GetMembersResponse leader = MembersOfNode(1, 2, {1, 2, 4});
  leader.set_is_leader(true);
  EXPECT_TRUE(IsReleased(own, &leader));
  EXPECT_FALSE(IsReleased(own, nullptr));
  std::vector<v1::GetMembersResponse> others(4, leader);
  others[0].set_version(9);
  others[1].set_group_id(3);
  others[2].set_change_in_flight(true);
  others[3].mutable_members(2)->set_node_id(3);
  for (const auto& other : others) EXPECT_FALSE(IsReleased(own, &other)) << other.DebugString();
}

TEST(MasterDiscardTest, ShardsAreKeptIfTheControllerHasForgottenThatTheirGroupJoined) {
  const GroupedCluster before({12}, 2);
  GroupedCluster after({12}, 1);
  v1::GetGroupStatusResponse own;
  own.set_group_id(2);
  own.set_shard_count(128);
  EXPECT_FALSE(IsDissolved(own, before.cluster.layout(), after.shards, before.shards));
  EXPECT_FALSE(IsDissolved(own, after.cluster.layout(), after.shards, before.shards));
  after.cluster.mutable_layout()->set_last_group_id(100);
  EXPECT_TRUE(IsDissolved(own, after.cluster.layout(), after.shards, before.shards));
  EXPECT_FALSE(IsDissolved(own, after.cluster.layout(), after.shards, after.shards));
}

// Every machine runs, in one zone, and those in `old` have an older release.
std::optional<GroupStep> PlanStepOf(const GroupedCluster& state) {
  std::set<uint32_t> alive;
  for (const v1::Node& node : state.cluster.nodes()) {
    if (node.state() == v1::NODE_STATE_ACTIVE) alive.insert(node.node_id());
  }
  GroupLeaders leaders;
  for (const v1::GroupInfo& group : state.shards.configuration().groups()) {
    const uint32_t last = 5 * group.group_id();
    v1::GetMembersResponse& leader = leaders[group.group_id()];
    leader = MembersOfNode(last, group.group_id(), {last - 4, last - 3, last - 2, last - 1, last});
    for (v1::GroupMember& member : *leader.mutable_members()) member.set_responds(true);
  }
  return PlanGroupStep({state.cluster, state.shards, alive, leaders});
}

TEST(GroupStepTest, TheSeatsOfTheFirstGroupAreRecordedBeforeAnotherIsFounded) {
  EXPECT_EQ(PlanStepOf(GroupedCluster({18}, 1, 5)).value().kind, GroupStep::Kind::kRecordSeats);
  EXPECT_EQ(PlanStepOf(GroupedCluster({18}, 2, 5)).value().kind, GroupStep::Kind::kFound);
}

TEST(GroupStepTest, ASpareGetsTheSeatOfALeavingMachine) {
  GroupedCluster state({13}, 2, 5);
  state.cluster.mutable_nodes(5)->set_state(v1::NODE_STATE_LEAVING);
  EXPECT_EQ(PlanStepOf(state).value().subject.node, 11U);
}

// The controllers are the nodes 4 to 8, and so have members in the groups 1 and 2.
RecoveryFacts FactsOf(uint32_t node, const std::vector<uint32_t>& responding) {
  const GroupedCluster state({15}, 3);
  const auto group_of = [](uint32_t id) { return (id + 4) / 5; };
  const auto& seats = state.cluster.layout().groups(static_cast<int>(group_of(node)) - 1).seats();
  RecoveryFacts facts;
  facts.controllers = MembersOfNode(node, 0, {4, 5, 6, 7, 8});
  facts.masters = MembersOfNode(node, group_of(node), {seats.begin(), seats.end()});
  facts.cluster = state.cluster;
  facts.shards = state.shards;
  for (const uint32_t id : responding) {
    v1::GetGroupStatusResponse& other = facts.others.emplace_back();
    other.set_node_id(id);
    other.set_group_id(group_of(id));
    other.set_config_version(7);
  }
  return facts;
}

TEST(RecoveryPlanTest, OneGroupIsRecoveredWithoutTheControllersAndKeepsItsOtherSurvivor) {
  RecoveryFacts facts = FactsOf(6, {1, 2, 3, 4, 5, 7, 11, 12, 13});
  const auto plan = PlanRecovery(facts);
  ASSERT_OK(plan.status());
  EXPECT_TRUE(plan->master && !plan->controller);
  EXPECT_THAT(plan->evict, ElementsAre(8, 9, 10));
  facts.others[5].set_is_leader(true);  // node 7 has been recovered
  EXPECT_FALSE(PlanRecovery(facts).ok());
}

TEST(RecoveryPlanTest, TheControllersAreRecoveredOnceAndFirst) {
  RecoveryFacts facts = FactsOf(4, {1, 2, 3, 9, 11});
  const auto plan = PlanRecovery(facts);
  ASSERT_OK(plan.status());
  EXPECT_TRUE(plan->controller && !plan->master);
  EXPECT_THAT(plan->evict, ElementsAre(5, 6, 7, 8));
  facts.controllers_have_leader = true;
  EXPECT_FALSE(PlanRecovery(facts).ok());
  facts = FactsOf(9, {1, 2, 3, 4, 11});
  EXPECT_THAT(std::string(PlanRecovery(facts).status().message()), HasSubstr("recover them first"));
  facts.controllers_have_leader = true;
  EXPECT_OK(PlanRecovery(facts).status());
}

TEST(RecoveryPlanTest, AControllerThatMayLackAConfigurationIsRefused) {
  EXPECT_THAT(std::string(PlanRecovery(FactsOf(4, {1, 2, 3, 9})).status().message()),
              HasSubstr("no master of group 3 responds"));
  RecoveryFacts facts = FactsOf(4, {1, 2, 3, 9, 11});
  facts.others.back().set_config_version(8);
  EXPECT_THAT(std::string(PlanRecovery(facts).status().message()),
              HasSubstr("group 3 has applied 8"));
}

TEST(RecoveryPlanTest, AFormerMemberDoesNotRecoverItsFormerGroup) {
  RecoveryFacts facts = FactsOf(11, {1, 2, 3, 4, 5, 6, 7, 8});
  facts.controllers_have_leader = true;
  ASSERT_OK(PlanRecovery(facts).status());
  facts.cluster.mutable_layout()->mutable_groups(2)->set_seats(0, 16);
  EXPECT_FALSE(PlanRecovery(facts).ok());
}

// After a merge, the controllers are the nodes 4 to 8, and the masters 4, 5, 6, 11 and 12.
RecoveryFacts MergedFactsOf(uint32_t node, const std::vector<uint32_t>& responding) {
  GroupedCluster state({12}, 1);
  for (int i = 0; i < 3; ++i) state.cluster.mutable_nodes(i)->set_state(v1::NODE_STATE_REMOVED);
  state.cluster.mutable_layout()->set_version(9);
  RecoveryFacts facts;
  facts.controllers = MembersOfNode(node, 0, {4, 5, 6, 7, 8});
  facts.masters = MembersOfNode(node, 1, {4, 5, 6, 11, 12});
  facts.cluster = state.cluster;
  facts.shards = state.shards;
  for (const v1::GroupMember& member : facts.masters.members()) {
    facts.shards.mutable_configuration()->mutable_groups(0)->add_masters()->set_node_id(
        member.node_id());
  }
  for (const uint32_t id : responding) {
    v1::GetGroupStatusResponse& other = facts.others.emplace_back();
    other.set_node_id(id);
    other.set_group_id(1);
  }
  return facts;
}

TEST(RecoveryPlanTest, AClusterThatHasShrunkIsRecoveredGroupByGroup) {
  RecoveryFacts facts = MergedFactsOf(8, {9, 10, 11, 12});
  EXPECT_TRUE(RecoversByGroup(facts));
  auto plan = PlanRecovery(facts);
  ASSERT_OK(plan.status());
  EXPECT_TRUE(plan->controller && !plan->master && !plan->alone);
  EXPECT_THAT(plan->evict, ElementsAre(4, 5, 6, 7));

  facts = MergedFactsOf(5, {6, 7, 8, 9, 10});
  facts.controllers_have_leader = true;
  plan = PlanRecovery(facts);
  ASSERT_OK(plan.status());
  EXPECT_TRUE(plan->master && !plan->controller && !plan->alone);
  EXPECT_THAT(plan->evict, ElementsAre(4, 11, 12));

  plan = PlanRecovery(MergedFactsOf(5, {}));
  ASSERT_OK(plan.status());
  EXPECT_TRUE(plan->alone);
}

TEST(RecoveryPlanTest, WithoutFactsAboutTheClusterOnlyAMasterThatIsNoControllerRecoversByGroup) {
  for (const uint32_t node : {5U, 8U, 10U, 11U}) {
    RecoveryFacts facts = MergedFactsOf(node, {});
    facts.cluster.Clear();
    EXPECT_EQ(RecoversByGroup(facts), node == 11) << node;
  }
}

TEST(RecoveryPlanTest, AControllerThatWasOnceAMasterLeavesTheirRecoveryToAVoter) {
  RecoveryFacts facts = MergedFactsOf(8, {9, 10, 11});
  facts.masters = MembersOfNode(8, 1, {4, 5, 6, 7, 8});
  EXPECT_FALSE(PlanRecovery(facts).value().master);
  facts.others.pop_back();
  EXPECT_TRUE(PlanRecovery(facts).value().master);
}

}  // namespace
}  // namespace ballast::standalone
