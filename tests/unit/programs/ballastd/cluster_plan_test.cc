// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/cluster/cluster_plan.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "common/base/rng.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/message_text.h"

namespace ballast::standalone {
namespace {

using Change = v1::ChangeMembersRequest;
using ::testing::AnyOfArray;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::Not;

// One group, whose changes take effect at once. Learners catch up when nothing else is planned.
class ModelCluster {
 public:
  ModelCluster() { seats_[Join("")] = {.voter = true, .caught_up = true}; }

  uint32_t Join(const std::string& zone) {
    v1::Node& node = *cluster_.add_nodes();
    const auto id = static_cast<uint32_t>(cluster_.nodes_size());
    node.set_node_id(id);
    node.set_address(absl::StrCat("host", id, ":7400"));
    node.set_zone(zone.empty() ? absl::StrCat("zone", id) : zone);
    node.set_state(v1::NODE_STATE_ACTIVE);
    alive.insert(id);
    return id;
  }

  v1::Node& node(uint32_t id) { return *cluster_.mutable_nodes(static_cast<int>(id) - 1); }
  void Leave(uint32_t id) { node(id).set_state(v1::NODE_STATE_LEAVING); }

  std::vector<uint32_t> Members(bool voters) const {
    std::vector<uint32_t> ids;
    for (const auto& [id, seat] : seats_) {
      if (seat.voter == voters) ids.push_back(id);
    }
    return ids;
  }

  std::string AddressInGroup(uint32_t id) const { return seats_.at(id).address; }

  bool HasMajorityWithout(uint32_t dying) const {
    const std::vector<uint32_t> voters = Members(true);
    const auto responds = [&](uint32_t id) { return id != dying && alive.contains(id); };
    return 2 * static_cast<size_t>(std::count_if(voters.begin(), voters.end(), responds)) >
           voters.size();
  }

  // Returns the fewest voters that the group had on the way.
  size_t Settle() {
    size_t fewest = Members(true).size();
    for (int step = 0; step < 100; ++step) {
      const v1::GetMembersResponse group = Describe();
      const std::optional<Change> change =
          PlanMemberChange({cluster_, alive, group, 0, nullptr, incomplete});
      if (!change.has_value() && !CatchUp()) return fewest;
      if (change.has_value()) Apply(*change);
      EXPECT_TRUE(HasMajorityWithout(0)) << group.DebugString();
      fewest = std::min(fewest, Members(true).size());
    }
    ADD_FAILURE() << "the plan does not come to rest";
    return fewest;
  }

  std::set<uint32_t> alive;
  std::set<uint32_t> incomplete;
  uint64_t silent_ms = 1000;  // of every dead member

 private:
  struct Seat {
    bool voter = false;
    bool caught_up = false;
    std::string address = "host1:7400";
  };

  bool CatchUp() {
    bool any = false;
    for (auto& [id, seat] : seats_) {
      if (alive.contains(id)) any |= !std::exchange(seat.caught_up, true);
    }
    return any;
  }

  v1::GetMembersResponse Describe() const {
    v1::GetMembersResponse group;
    group.set_is_leader(true);
    for (const auto& [id, seat] : seats_) {
      v1::GroupMember& member = *group.add_members();
      member.set_node_id(id);
      member.set_address(seat.address);
      member.set_voter(seat.voter);
      member.set_responds(alive.contains(id));
      member.set_caught_up(seat.caught_up);
      member.set_silent_ms(member.responds() ? 0 : silent_ms);
      if (seat.voter && member.responds() && group.node_id() == 0) group.set_node_id(id);
    }
    return group;
  }

  void Apply(const Change& change) {
    const uint32_t id = change.node_id();
    EXPECT_EQ(seats_.contains(id), change.change() != Change::CHANGE_ADD_LEARNER);
    if (change.change() == Change::CHANGE_REMOVE) {
      seats_.erase(id);
    } else if (!change.address().empty()) {
      for (const auto& [other, seat] : seats_) EXPECT_NE(seat.address, change.address()) << other;
      seats_[id].address = change.address();
    } else {
      seats_[id].voter = change.change() == Change::CHANGE_PROMOTE;
      EXPECT_TRUE(!seats_[id].voter || (seats_[id].caught_up && alive.contains(id)));
    }
    EXPECT_LE(Members(true).size(), 5);
    EXPECT_LE(seats_.size(), 9);
  }

  v1::ListNodesResponse cluster_;
  std::map<uint32_t, Seat> seats_;
};

ModelCluster ClusterOf(int machines) {
  ModelCluster cluster;
  for (int i = 1; i < machines; ++i) cluster.Join("");
  cluster.Settle();
  return cluster;
}

TEST(ClusterPlanTest, VotersAreOneThreeOrFiveWithOneLearner) {
  ModelCluster cluster;
  for (const auto& [voters, learners] : {std::pair{1, 1}, {3, 0}, {3, 1}, {5, 0}, {5, 1}, {5, 1}}) {
    cluster.Join("");
    cluster.Settle();
    EXPECT_EQ(cluster.Members(true).size(), voters);
    EXPECT_EQ(cluster.Members(false).size(), learners);
  }
}

TEST(ClusterPlanTest, AnIncompleteNodeReplacesNoVoter) {
  ModelCluster cluster;
  cluster.incomplete = {cluster.Join("")};
  cluster.Leave(1);
  cluster.Settle();
  EXPECT_THAT(cluster.Members(true), ElementsAre(1));
  cluster.incomplete.clear();
  cluster.Settle();
  EXPECT_THAT(cluster.Members(true), ElementsAre(2));
}

TEST(ClusterPlanTest, AShrinkingGroupKeepsItsCompleteVoters) {
  ModelCluster cluster;
  cluster.Join("");
  cluster.Join("");
  cluster.Settle();
  cluster.incomplete = {1};
  cluster.Leave(3);
  cluster.Settle();
  EXPECT_THAT(cluster.Members(true), ElementsAre(2));
}

TEST(ClusterPlanTest, TheOnlyCompleteVoterDoesNotLeave) {
  ModelCluster cluster;
  const std::set<uint32_t> others = {cluster.Join(""), cluster.Join("")};
  cluster.Settle();
  cluster.incomplete = others;
  cluster.Leave(1);
  cluster.Settle();
  EXPECT_THAT(cluster.Members(true), ::testing::Contains(1));
}

TEST(ClusterPlanTest, AnAbandonedJoinAddsNoVoter) {
  ModelCluster cluster = ClusterOf(2);
  cluster.alive.erase(cluster.Join(""));
  cluster.Settle();
  EXPECT_THAT(cluster.Members(true), ElementsAre(1));
}

TEST(ClusterPlanTest, ALeavingVoterStaysUntilItsSuccessorVotes) {
  ModelCluster cluster = ClusterOf(3);
  cluster.Join("");
  cluster.Leave(1);
  EXPECT_EQ(cluster.Settle(), 3);
  EXPECT_THAT(cluster.Members(true), ElementsAre(2, 3, 4));
}

TEST(ClusterPlanTest, AnySetOfMembersCanLeaveAtOnce) {
  for (const int machines : {6, 7, 9, 12}) {
    for (unsigned set = 1; set < 63; ++set) {
      SCOPED_TRACE(absl::StrCat(machines, " machines, set ", set));
      ModelCluster cluster = ClusterOf(machines);
      std::vector<uint32_t> leaving;
      for (uint32_t id = 1; id <= 6; ++id) {
        if ((set >> (id - 1) & 1U) != 0) leaving.push_back(id);
      }
      for (const uint32_t id : leaving) cluster.Leave(id);
      const size_t wanted = VotersFor(static_cast<size_t>(machines) - leaving.size());
      EXPECT_GE(cluster.Settle() + 1, wanted) << "at most one voter is missing on the way";
      EXPECT_EQ(cluster.Members(true).size(), wanted);
      EXPECT_THAT(cluster.Members(true), Each(Not(AnyOfArray(leaving))));
      EXPECT_THAT(cluster.Members(false), Each(Not(AnyOfArray(leaving))));
    }
  }
}

TEST(ClusterPlanTest, ASilentVoterIsReplacedOnlyAfterAWhileAndOnlyIfThereIsASuccessor) {
  ModelCluster cluster = ClusterOf(3);
  cluster.alive.erase(2);
  cluster.silent_ms = kReplaceSilentAfterMs;
  cluster.Settle();
  EXPECT_THAT(cluster.Members(true), ElementsAre(1, 2, 3));
  cluster.Join("");
  cluster.silent_ms = kReplaceSilentAfterMs - 1;
  cluster.Settle();
  EXPECT_THAT(cluster.Members(true), ElementsAre(1, 2, 3));
  cluster.silent_ms = kReplaceSilentAfterMs;
  cluster.Settle();
  EXPECT_THAT(cluster.Members(true), ElementsAre(1, 3, 4));
}

TEST(ClusterPlanTest, TheLoneVoterOfTwoMachinesIsAlwaysTheOlderOne) {
  ModelCluster cluster = ClusterOf(3);
  cluster.alive.erase(1);
  cluster.Leave(3);
  cluster.Settle();
  cluster.alive.insert(1);
  cluster.Settle();
  EXPECT_THAT(cluster.Members(true), ElementsAre(1));
}

TEST(ClusterPlanTest, VotersMoveToAZoneThatHasNone) {
  ModelCluster cluster;
  cluster.Join("zone1");
  cluster.Join("b");
  cluster.Settle();
  cluster.Join("c");
  EXPECT_EQ(cluster.Settle(), 3);
  EXPECT_THAT(cluster.Members(true), ElementsAre(1, 3, 4));
}

TEST(ClusterPlanTest, AGroupWithASeparateProgramIsLeftAlone) {
  v1::ListNodesResponse cluster;
  v1::Node& node = *cluster.add_nodes();
  node.set_node_id(2);
  node.set_address("b:7400");
  node.set_state(v1::NODE_STATE_ACTIVE);
  v1::GetMembersResponse group;
  group.set_is_leader(true);
  group.add_members()->set_node_id(1);
  EXPECT_FALSE(PlanMemberChange({cluster, {2}, group, 0}).has_value());
}

TEST(ClusterPlanTest, AnyHistoryKeepsAMajorityAndEndsWithTheRightVoters) {
  for (uint64_t seed = 1; seed <= 500; ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    Rng rng(seed);
    ModelCluster cluster;
    std::vector<uint32_t> active = {1};
    for (int event = 0; event < 30; ++event) {
      const uint32_t some = active[rng.Below(active.size())];
      const uint64_t kind = rng.Below(6);
      if (kind < 2) {
        active.push_back(cluster.Join(seed % 2 == 0 ? "" : absl::StrCat("zone", rng.Below(4))));
      } else if (kind == 2 && active.size() > 1) {
        cluster.Leave(some);
        std::erase(active, some);
      } else if (kind == 3 && cluster.HasMajorityWithout(some)) {
        cluster.alive.erase(some);
      } else if (kind == 4) {
        cluster.alive.insert(some);
      } else {
        cluster.silent_ms = rng.Below(2) * kReplaceSilentAfterMs;
      }
      if (rng.Below(2) == 0) cluster.Settle();
    }
    cluster.alive.insert(active.begin(), active.end());
    cluster.Settle();
    ASSERT_EQ(cluster.Members(true).size(), VotersFor(active.size()));
    ASSERT_THAT(cluster.Members(true), ::testing::IsSubsetOf(active));
    ASSERT_FALSE(HasFailure());
  }
}

TEST(ClusterPlanTest, CopiesRiseWithTheMachinesUpToThreeAndNeverFall) {
  v1::Settings settings;
  settings.set_default_replicas(1);
  EXPECT_EQ(PlanReplicas(settings, 2)->min_replicas(), 1);
  EXPECT_EQ(PlanReplicas(settings, 9)->default_replicas(), 3);
  settings.set_default_replicas(3);
  EXPECT_FALSE(PlanReplicas(settings, 2).has_value());
}

TEST(ClusterPlanTest, CopiesDoNotRiseAboveWhatAChosenProfileSurvives) {
  v1::Settings settings;
  settings.set_default_replicas(2);
  v1::Protection& protection = *settings.add_protections();
  protection.set_mode(v1::ERASURE_MODE_FIXED);
  protection.set_data_fragments(2);
  protection.set_parity_fragments(1);
  EXPECT_FALSE(PlanReplicas(settings, 3).has_value());
  protection.set_parity_fragments(2);
  EXPECT_EQ(PlanReplicas(settings, 3)->default_replicas(), 3);
}

TEST(ClusterPlanTest, AServerIsRemovedOnlyWhenThatLosesNothing) {
  v1::CheckRemovalResponse cost;
  cost.set_chunks_short(1);
  EXPECT_FALSE(MayRemoveServer(cost, /*alive=*/true, /*forced=*/false));
  EXPECT_TRUE(MayRemoveServer(cost, /*alive=*/false, /*forced=*/false));
  cost.set_chunks_lost(1);
  EXPECT_FALSE(MayRemoveServer(cost, /*alive=*/false, /*forced=*/false));
  EXPECT_TRUE(MayRemoveServer(cost, /*alive=*/false, /*forced=*/true));
}

TEST(ClusterPlanTest, TwoNodesOnOneHostTellTheirDisksApart) {
  v1::Registry registry;
  for (const char* address : {"h:7402", "h:7403", "h:7406", "other:7402", "127.0.0.1:7404"}) {
    v1::RegisteredServer& server = *registry.add_servers();
    server.set_server_id(address);
    server.set_address(address);
  }
  const v1::Registry own = OwnServers(registry, "h:7400", {"127.0.0.1:7404"});
  std::vector<std::string> addresses;
  for (const v1::RegisteredServer& server : own.servers()) addresses.push_back(server.address());
  EXPECT_THAT(addresses, ElementsAre("h:7402", "h:7403", "127.0.0.1:7404"));
}

TEST(ClusterPlanTest, MembersFollowEveryExchangeOfAddresses) {
  ModelCluster cluster;
  for (int i = 0; i < 3; ++i) cluster.Join("");
  cluster.Settle();
  std::vector<std::string> addresses = {"host1:7400", "host2:7400", "host3:7400", "host4:7400"};
  while (std::next_permutation(addresses.begin(), addresses.end())) {
    for (uint32_t id = 1; id <= 4; ++id) cluster.node(id).set_address(addresses[id - 1]);
    EXPECT_EQ(cluster.Settle(), 3);
    for (uint32_t id = 1; id <= 4; ++id) EXPECT_EQ(cluster.AddressInGroup(id), addresses[id - 1]);
  }
}

TEST(PlanAbsentServersTest, OnlyTheNodesOwnServersThatDoNotRunFollowIt) {
  v1::Node node;
  node.set_address("10.0.0.9:7400");
  node.set_zone("b");
  v1::Registry registry;
  const auto add = [&](const char* id, const char* address, bool own) {
    v1::RegisteredServer& server = *registry.add_servers();
    server.set_server_id(id);
    server.set_address(address);
    server.set_zone("b");
    server.set_name("/disk");
    server.set_boot_epoch(4);
    if (own) node.add_server_ids(id);
    return &server;
  };
  add("replaced", "10.0.0.2:7403", true);
  add("running", "10.0.0.2:7403", true);
  add("moved", "10.0.0.9:7402", true);
  add("foreign", "10.0.0.2:7402", false);
  add("removed", "10.0.0.2:7404", true)->set_state(v1::SERVER_STATE_REMOVED);
  const auto requests = PlanAbsentServers(registry, node, {"running"});
  ASSERT_EQ(requests.size(), 1U);
  EXPECT_EQ(
      testing::MessageText(requests[0]),
      R"(server_id: "replaced" address: "10.0.0.9:7403" zone: "b" boot_epoch: 5 name: "/disk")");
  node.set_zone("rack");
  EXPECT_EQ(PlanAbsentServers(registry, node, {"running"}).size(), 2U);
}

}  // namespace
}  // namespace ballast::standalone
