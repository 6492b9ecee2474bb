// SPDX-License-Identifier: Apache-2.0
#include "client/health/may_stop.h"

#include <algorithm>
#include <set>

#include "gmock/gmock.h"
#include "tests/unit/client/health/joined_status.h"

namespace ballast::client {
namespace {

class MayStopTest : public JoinedStatusTest {
 protected:
  using Kind = StopObstacle::Kind;
  using Kinds = std::set<Kind>;

  // `roles`: as for Start, without spares.
  void Form(const std::string& roles, uint32_t replicas = 3) {
    Start(roles, replicas);
    for (uint32_t id = 1; id <= roles.size(); ++id) {
      Number(id - 1, id);
      for (const uint32_t group : {0, 1}) {
        v1::GroupMember& seat = *members_[group].add_members();
        seat.set_node_id(id);
        seat.set_address(absl::StrCat("host", id, ":", 7400 + group));
        seat.set_voter(roles[id - 1] == 'v');
        seat.set_responds(true);
        seat.set_caught_up(true);
      }
    }
  }
  void Number(size_t index, uint32_t id) {
    status_.nodes[index].set_node_id(id);
    status_.members[index].status->set_node_id(id);
    status_.controllers[index].status->set_node_id(id);
  }
  v1::GroupMember& Seat(uint32_t group, int id) { return *members_[group].mutable_members(id - 1); }
  v1::NodeStorageStatus& Storage(size_t id) {
    return *status_.members[id - 1].status->mutable_node_storage();
  }
  v1::RepairState& Repair() { return *maintenance_[0].maintenance.mutable_repair(); }
  void Kill(size_t id) {
    status_.members[id - 1].status = absl::UnavailableError("down");
    status_.controllers[id - 1].status = absl::UnavailableError("down");
  }
  void Degrade(uint32_t copies) {
    SetObjects(copies, copies);
    counts_.set_objects_below_wanted(7);
    Repair().set_bytes_short(copies > 0 ? 1 : 0);
    without_[1] = counts_;
  }
  // Any machine that is asked about has the last copy of an object.
  void MakeIndispensable() { without_[1]->set_objects_by_copies(0, 1); }
  // The last machine's disk has a predecessor.
  void AddReplacedDisk() {
    auto& servers = *status_.registry.mutable_servers();
    const v1::RegisteredServer current = *servers.rbegin();
    servers.rbegin()->set_server_id("replaced");
    servers.rbegin()->set_state(v1::SERVER_STATE_DRAINING);
    *servers.Add() = current;
    v1::ServerStatus& replaced = status_.servers->emplace_back();
    replaced.set_server_id("replaced");
    replaced.set_liveness(v1::LIVENESS_DEAD);
  }

  StopEvidence Evidence() const {
    return {status_, members_, maintenance_, {{1, counts_}}, without_, spares_};
  }
  Kinds Obstacles(uint32_t id) const {
    Kinds kinds;
    for (const StopObstacle& obstacle : FindStopObstacles(Evidence(), id))
      kinds.insert(obstacle.kind);
    return kinds;
  }
  // For each node, if it has just started: 'o' opens, 't' opens after the timeout, 'c' stays closed,
  // and '-' is down.
  std::string Gates() const {
    std::string gates;
    for (const MemberStatus& member : status_.members) {
      if (!member.status.ok()) {
        gates += '-';
        continue;
      }
      ReadinessGate gate(member.status->node_id());
      gate.OnEvidence(Evidence(), SteadyTime());
      const bool waited = gate.obstacle().has_value();
      gate.OnEvidence(Evidence(), SteadyTime() + kGateTimeout);
      gates += gate.obstacle().has_value() ? 'c' : waited ? 't' : 'o';
    }
    return gates;
  }
  // The same for gates that keep running, one timeout later. That of a node that is down starts anew.
  std::string Poll(bool may_count = true) {
    now_ = now_ + kGateTimeout;
    StopEvidence uncounted = Evidence();
    uncounted.copies.clear();
    uncounted.copies_without.clear();
    std::string gates;
    for (uint32_t id = 1; id <= status_.members.size(); ++id) {
      if (!status_.members[id - 1].status.ok()) {
        gates_.erase(id);
        gates += '-';
        continue;
      }
      ReadinessGate& gate = gates_.try_emplace(id, id).first->second;
      if (gate.OnStatus(uncounted, now_).has_value() && may_count)
        gate.OnEvidence(Evidence(), now_);
      gates += gate.obstacle().has_value() ? 'c' : 'o';
    }
    return gates;
  }

  SteadyTime now_;
  std::map<uint32_t, ReadinessGate> gates_;
  std::vector<MemberStatus> spares_;
  std::map<uint32_t, v1::GetMembersResponse> members_;
  std::vector<MaintenanceClient::OfGroup> maintenance_ = std::vector<MaintenanceClient::OfGroup>(1);
  GroupCopies without_;
};

TEST_F(MayStopTest, OneOfThreeMayStopAndTheOthersStartWithoutIt) {
  Form("vvv");
  for (const uint32_t id : {1, 2, 3}) EXPECT_EQ(Obstacles(id), Kinds());
  EXPECT_EQ(Gates(), "ooo");
  Kill(2);
  Degrade(2);
  EXPECT_EQ(Obstacles(3), (Kinds{Kind::kMajority, Kind::kWrites}));
  EXPECT_EQ(Obstacles(2), Kinds());
  Degrade(1);
  EXPECT_EQ(Gates(), "o-o");
}

TEST_F(MayStopTest, TwoOfFiveMayStop) {
  Form("vvvvv");
  Kill(2);
  EXPECT_EQ(Obstacles(3), Kinds());
  Kill(3);
  EXPECT_EQ(Obstacles(4), Kinds{Kind::kMajority});
}

TEST_F(MayStopTest, ASingleMachineIsReadyAndMayNeverStop) {
  Form("v", 1);
  EXPECT_TRUE(Obstacles(1).contains(Kind::kOnlyVoter));
  EXPECT_EQ(Gates(), "o");
  status_.nodes.clear();
  EXPECT_EQ(Obstacles(1), Kinds{Kind::kOnlyVoter});
  EXPECT_EQ(Gates(), "o");
}

TEST_F(MayStopTest, OfTwoOnlyTheLearnerMayStopAndOnlyIfWritesContinue) {
  Form("vl", 2);
  EXPECT_EQ(Obstacles(1), Kinds{Kind::kOnlyVoter});
  EXPECT_EQ(Obstacles(2), Kinds());
  status_.registry.mutable_settings()->set_min_replicas(2);
  EXPECT_EQ(Obstacles(2), Kinds{Kind::kWrites});
  EXPECT_EQ(Gates(), "oo");
}

TEST_F(MayStopTest, AVoterThatIsBehindInAnyGroupIsWaitedFor) {
  Form("vvv");
  for (const uint32_t group : {0, 1}) {
    Seat(group, 2).set_caught_up(false);
    EXPECT_EQ(Obstacles(1), (Kinds{Kind::kMajority, Kind::kCatchingUp}));
    EXPECT_EQ(Obstacles(2), Kinds());
    EXPECT_EQ(Gates(), "oco");
    Seat(group, 2).set_caught_up(true);
  }
  status_.members[1].status->set_catching_up(true);
  EXPECT_EQ(Gates(), "oco");
}

TEST_F(MayStopTest, EachGroupOfMastersNeedsItsOwnMajority) {
  Form("vvvvvvvvvv");
  members_[2] = members_[1];
  members_[2].mutable_members()->DeleteSubrange(0, 5);
  for (const uint32_t group : {0, 1}) members_[group].mutable_members()->DeleteSubrange(5, 5);
  for (size_t i = 5; i < 10; ++i) status_.members[i].group = 2;
  Kill(9);
  Kill(10);
  StopEvidence evidence = Evidence();
  evidence.copies[2] = counts_;
  EXPECT_TRUE(FindStopObstacles(evidence, 2).empty());
  const std::vector<StopObstacle> obstacles = FindStopObstacles(evidence, 7);
  ASSERT_EQ(obstacles.size(), 1u);
  EXPECT_EQ(obstacles[0].text,
            "the masters of group 2 would lose their majority, with 2 of 5 voters working");
}

TEST_F(MayStopTest, AVoterThatIsFullIncompleteOrStoppingIsNotCountedOn) {
  Form("vvv");
  const ClusterStatus healthy = status_;
  status_.controllers[1].status->set_trouble("disk nearly full");
  EXPECT_EQ(Obstacles(1), Kinds{Kind::kMajority});
  status_ = healthy;
  Storage(2).mutable_disks(0)->add_lacks("the sealing keys");
  EXPECT_EQ(Obstacles(1), Kinds{Kind::kMajority});
  EXPECT_EQ(Gates(), "oto");
  status_ = healthy;
  Storage(2).add_reports()->set_code(v1::Finding::CODE_MACHINE_DOWN);
  without_[1] = counts_;
  EXPECT_EQ(Obstacles(1), (Kinds{Kind::kWrites, Kind::kStopping}));
}

TEST_F(MayStopTest, AReplacementIsNotMistakenForTheVoterThatHadItsAddress) {
  Form("vvv");
  v1::Node lost = status_.nodes[2];
  lost.set_state(v1::NODE_STATE_LEAVING);
  lost.clear_server_ids();
  Number(2, 4);
  status_.nodes.insert(status_.nodes.begin() + 2, lost);
  EXPECT_EQ(Obstacles(1), (Kinds{Kind::kMajority, Kind::kTooFewVoters}));
  EXPECT_EQ(Gates(), "ttc");
  for (const uint32_t group : {0, 1}) Seat(group, 3).set_node_id(4);
  EXPECT_EQ(Gates(), "ooo");
}

TEST_F(MayStopTest, TheNewestMachineGuardsARebuild) {
  Form("vvv");
  Degrade(1);
  EXPECT_TRUE(Obstacles(1).contains(Kind::kRebuilding));
  EXPECT_EQ(Gates(), "otc");
  status_.registry.mutable_servers()->SwapElements(0, 2);
  EXPECT_EQ(Gates(), "cot") << "the first has the newest disk";
}

TEST_F(MayStopTest, OnlyAReplacementWaitsForAllCopiesWithoutLimit) {
  Form("vvv");
  Degrade(2);
  Repair().set_copies_under_way(1);
  EXPECT_EQ(Gates(), "oot");
  AddReplacedDisk();
  EXPECT_EQ(Gates(), "ooc");
}

TEST_F(MayStopTest, AGuardOutlastsTheRestartOfAnotherMachineAndAnUnknownCount) {
  Form("vvv");
  Degrade(1);
  EXPECT_EQ(Poll(), "occ");
  const ClusterStatus all_running = status_;
  Kill(2);
  for (const uint32_t copies : {1, 1, 0, 0}) {
    Degrade(copies);
    EXPECT_EQ(Poll(), "o-c");
  }
  status_ = all_running;
  Degrade(1);
  EXPECT_EQ(Poll(), "occ");
  EXPECT_EQ(Poll(), "ooc");
  counts_.set_shards_counted(0);
  EXPECT_EQ(Poll(), "ooc");
}

TEST_F(MayStopTest, AFailedDiskClosesOpenGatesUntilItsDataIsRebuilt) {
  Form("vvv");
  EXPECT_EQ(Poll(), "ooo");
  EXPECT_EQ(gates_.at(3).OnStatus(Evidence(), now_), std::nullopt) << "nothing has to be counted";
  Storage(2).mutable_disks(0)->set_problem("I/O error");
  Degrade(1);
  EXPECT_EQ(Poll(), "ooc");
  EXPECT_EQ(gates_.at(2).OnStatus(Evidence(), now_), 3u);
  MakeIndispensable();
  EXPECT_EQ(Poll(), "occ") << "the only unready pod could be evicted";
  Degrade(2);
  EXPECT_EQ(Poll(), "ooo");
}

TEST_F(MayStopTest, AMachineThatIsDownClosesAGateOnlyIfItStaysAway) {
  Form("vvvvv");
  Degrade(1);
  Kill(2);
  EXPECT_EQ(Poll(), "o-ooo");
  now_ = now_ + kGateAbsenceTimeout;
  EXPECT_EQ(Poll(), "o-ooc");
}

TEST_F(MayStopTest, TheNextMachineTakesOverFromAGuardThatIsDownOrLeaving) {
  Form("vvvvv");
  EXPECT_EQ(Poll(), "ooooo");
  Storage(2).mutable_disks(0)->set_problem("I/O error");
  Degrade(1);
  Kill(5);
  EXPECT_EQ(Poll(), "oooc-");
  status_.nodes[3].set_state(v1::NODE_STATE_LEAVING);
  EXPECT_EQ(Poll(), "ooco-");
}

TEST_F(MayStopTest, AGuardOpensWithoutACountIfNoOtherMachineMayBeServing) {
  Form("vvv");
  EXPECT_EQ(Poll(), "ooo");
  Degrade(1);
  MakeIndispensable();
  EXPECT_EQ(Poll(), "occ");
  Storage(1).add_reports()->set_code(v1::Finding::CODE_MACHINE_DOWN);
  EXPECT_EQ(Poll(/*may_count=*/false), "ooc");
  status_.nodes.clear();
  EXPECT_EQ(Poll(), "ooc");
  EXPECT_EQ(Poll(), "ooo");
}

TEST_F(MayStopTest, WhateverFollowersAreDownOrBehindOneGateIsOpenAndTwoPodsAreUnready) {
  Form("vvvvv");
  Degrade(1);
  MakeIndispensable();
  AddReplacedDisk();
  const ClusterStatus all_running = status_;
  for (size_t leader = 0; leader < 4; ++leader) {
    for (int states = 0; states < 3 * 3 * 3 * 3; ++states) {
      status_ = all_running;
      int rest = states;
      for (size_t i = 0; i < 5; ++i) {
        status_.members[i].status->set_is_leader(i == leader);
        status_.controllers[i].status->set_is_leader(i == leader);
        if (i == leader) continue;
        if (rest % 3 == 1) Kill(i + 1);
        if (rest % 3 == 2) status_.members[i].status->set_catching_up(true);
        rest /= 3;
      }
      const auto works = [](const MemberStatus& member) {
        return member.status.ok() && !member.status->catching_up();
      };
      if (std::ranges::count_if(status_.members, works) < 3) continue;
      const std::string gates = Gates();
      EXPECT_GE(std::ranges::count(gates, 'o'), 1) << gates;
      EXPECT_GE(std::ranges::count(gates, 'c') + std::ranges::count(gates, '-'), 2) << gates;
    }
  }
}

TEST_F(MayStopTest, NeitherFullDisksNorABucketWithOneCopyHideARebuild) {
  Form("vvv");
  Degrade(1);
  for (const size_t i : {1, 2}) (*status_.servers)[i].set_used_bytes(1000);
  EXPECT_EQ(Gates().back(), 'c');
  status_.registry.mutable_settings()->add_protections()->set_bucket("scratch");
  EXPECT_EQ(Gates().back(), 'c');
  status_.registry.mutable_settings()->set_default_replicas(1);
  status_.registry.mutable_settings()->set_min_replicas(1);
  EXPECT_EQ(Gates().back(), 't');
  Repair().set_chunks_one_left(1);
  EXPECT_EQ(Gates().back(), 'c');
}

TEST_F(MayStopTest, ACountThatNeverEndsBlocksAStartOnlyIfCopiesMayBeMissing) {
  Form("vvv");
  counts_.set_shards_counted(0);
  EXPECT_EQ(Gates(), "ttt");
  AddReplacedDisk();
  EXPECT_EQ(Gates(), "ttc");
}

TEST_F(MayStopTest, AnElectionDoesNotAffectAnOpenGate) {
  Form("vvv");
  EXPECT_EQ(Poll(), "ooo");
  status_.members[0].status->set_is_leader(false);
  EXPECT_EQ(Poll(), "ooo");
  EXPECT_FALSE(gates_.at(3).LacksLeader(now_ + kGateElectionTimeout / 2));
  EXPECT_TRUE(gates_.at(3).LacksLeader(now_ + kGateElectionTimeout));
  status_.members[1].status->set_is_leader(true);
  EXPECT_EQ(Poll(), "ooo");
  EXPECT_FALSE(gates_.at(3).LacksLeader(now_));
}

TEST_F(MayStopTest, AMachineWithoutASeatIsNotCountedOnOnceItStops) {
  Form("vvvvvvv", 2);
  spares_.assign(status_.members.begin() + 5, status_.members.end());
  status_.members.resize(5);
  status_.controllers.resize(5);
  for (const uint32_t group : {0, 1}) members_[group].mutable_members()->DeleteSubrange(5, 2);
  EXPECT_EQ(Obstacles(6), Kinds());
  without_[1] = counts_;
  spares_[1].status->mutable_node_storage()->add_reports()->set_code(
      v1::Finding::CODE_MACHINE_DOWN);
  EXPECT_EQ(Obstacles(6), Kinds{Kind::kStopping});
  spares_[1].status = absl::UnavailableError("down");
  EXPECT_THAT(ServersToDiscount(Evidence(), 6), ::testing::ElementsAre("id6", "id7"));
  MakeIndispensable();
  EXPECT_EQ(Obstacles(6), Kinds{Kind::kData});
}

TEST_F(MayStopTest, AFailedDiskInAReadyMachineDoesNotEndTheWaitForARebuild) {
  Form("vvvvv");
  Storage(2).mutable_disks(0)->set_problem("I/O error");
  Degrade(1);
  EXPECT_EQ(Gates().back(), 'c');
}

TEST_F(MayStopTest, UnreadableObjectsCloseTheGateOnlyIfARebuildWaitsForThem) {
  Form("vvv");
  Degrade(0);
  EXPECT_EQ(Obstacles(1), Kinds{Kind::kUnreadable});
  EXPECT_EQ(Gates(), "ooo");
  Kill(2);
  EXPECT_EQ(Gates(), "o-o");
  AddReplacedDisk();
  EXPECT_EQ(Gates(), "o-c");
}

TEST_F(MayStopTest, ObjectsWithOneCopyKeepOnlyTheirMachineRunning) {
  Form("vvv");
  EXPECT_TRUE(ServersToDiscount(Evidence(), 2).empty());
  SetObjects(0, 0);
  const v1::CountCopiesResponse unreadable = counts_;
  SetObjects(1, 1);
  EXPECT_THAT(ServersToDiscount(Evidence(), 2), ::testing::ElementsAre("id2"));
  EXPECT_EQ(Obstacles(2), Kinds{Kind::kUnknown});
  without_[1] = unreadable;
  EXPECT_EQ(Obstacles(2), Kinds{Kind::kData});
  without_[1] = counts_;
  EXPECT_EQ(Obstacles(2), Kinds());
  EXPECT_EQ(Gates(), "ooo");
}

TEST_F(MayStopTest, AMachineWithAFailedDiskMayStopForItsReplacement) {
  Form("vvv");
  Storage(2).mutable_disks(0)->set_problem("I/O error");
  Degrade(1);
  EXPECT_EQ(Obstacles(2), Kinds());
  EXPECT_TRUE(Obstacles(1).contains(Kind::kWrites));
  EXPECT_EQ(Gates().back(), 'c');
  without_[1]->set_objects_by_zones(0, 1);
  EXPECT_EQ(Obstacles(2), Kinds{Kind::kData}) << "only it has a part of an upload";
}

TEST_F(MayStopTest, AMachineWaitsUntilItsDisksAreReportedAndReached) {
  Form("vvv");
  (*status_.servers)[1].set_loading(true);
  EXPECT_EQ(Gates(), "tcc");
  (*status_.servers)[1].set_loading(false);
  Storage(1).add_unreachable("host2:7402");
  EXPECT_EQ(Obstacles(3), Kinds{Kind::kUnreachable});
  EXPECT_EQ(Gates(), "oto");
}

TEST_F(MayStopTest, ShrinkingClosesNoGate) {
  Form("vvvvv");
  for (const size_t i : {3, 4}) status_.nodes[i].set_state(v1::NODE_STATE_LEAVING);
  Seat(1, 5).set_caught_up(false);
  EXPECT_EQ(Gates(), "ooooo");
  EXPECT_EQ(Obstacles(1), Kinds());
}

TEST_F(MayStopTest, UnknownMeansNo) {
  Form("vvv");
  std::vector<StopEvidence> cases(9, Evidence());
  cases[0] = StopEvidence();
  cases[1].status.nodes.clear();
  cases[2].status.controller = absl::UnavailableError("no leader");
  cases[3].status.servers = absl::UnavailableError("no leader");
  cases[4].members.erase(0);
  cases[5].members[1].set_change_in_flight(true);
  cases[6].maintenance.clear();
  cases[7].copies[1] = absl::DeadlineExceededError("slow");
  cases[8].copies[1]->set_shards_counted(0);
  for (size_t i = 0; i < cases.size(); ++i) {
    EXPECT_FALSE(FindStopObstacles(cases[i], 3).empty()) << i;
    ReadinessGate gate(3);
    gate.OnEvidence(cases[i], SteadyTime());
    EXPECT_EQ(gate.obstacle(), Kind::kUnknown) << i;
  }
  EXPECT_EQ(Obstacles(9), Kinds{Kind::kUnknown});
}

TEST_F(MayStopTest, ProgressRestartsTheTimeoutAndAStartEndsOnlyOnce) {
  Form("vvv");
  AddReplacedDisk();
  Degrade(2);
  ReadinessGate gate(3);
  SteadyTime now;
  for (const uint64_t copies : {0, 1, 0}) {
    Repair().set_copies_under_way(copies);
    gate.OnEvidence(Evidence(), now);
    EXPECT_EQ(gate.obstacle(), Kind::kRebuilding);
    now = now + kGateTimeout;
  }
  gate.OnEvidence(Evidence(), now);
  Seat(1, 3).set_caught_up(false);
  gate.OnEvidence(Evidence(), now);
  EXPECT_EQ(gate.obstacle(), std::nullopt);
}

}  // namespace
}  // namespace ballast::client
