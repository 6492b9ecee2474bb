// SPDX-License-Identifier: Apache-2.0
// Membership changes of the replicated log: at random under faults, and in directed scenarios.
#include <iostream>

#include "common/base/log.h"
#include "common/types/error.h"
#include "gtest/gtest.h"
#include "tests/sim/raft/raft_cluster.h"
#include "tests/sim/seeds.h"

namespace ballast::testing {
namespace {

constexpr auto kAdd = v1::ChangeMembersRequest::CHANGE_ADD_LEARNER;
constexpr auto kPromote = v1::ChangeMembersRequest::CHANGE_PROMOTE;
constexpr auto kDemote = v1::ChangeMembersRequest::CHANGE_DEMOTE;
constexpr auto kRemove = v1::ChangeMembersRequest::CHANGE_REMOVE;

RaftCluster::Profile DynamicProfile(size_t voters, size_t spares) {
  RaftCluster::Profile profile;
  profile.voters = voters;
  profile.spares = spares;
  profile.fetch_page_bytes = 2000;
  return profile;
}

RaftCluster::Profile RandomDynamicProfile(uint64_t seed) {
  Rng rng(seed * 104729);
  const size_t voters[] = {1, 3, 3, 1, 5};
  RaftCluster::Profile profile = DynamicProfile(voters[seed % 5], rng.Between(2, 3));
  profile.delay_max = absl::Milliseconds(rng.Between(1, 8));
  profile.loss_per_mille = static_cast<uint32_t>(rng.Below(40));
  profile.duplicate_per_mille = static_cast<uint32_t>(rng.Below(60));
  profile.disk_jitter = absl::Milliseconds(rng.Between(1, 6));
  for (size_t i = 0; i < profile.voters + profile.spares; ++i) {
    profile.election_timeouts.push_back(absl::Milliseconds(rng.Between(80, 400)));
  }
  profile.snapshot_log_bytes = rng.Between(1500, 30000);
  profile.trailing_entries_max = static_cast<uint32_t>(rng.OneIn(3) ? 0 : rng.Below(150));
  profile.inflight_entries_max = static_cast<uint32_t>(rng.Between(4, 200));
  return profile;
}

const Membership& MembersOf(RaftCluster& cluster) {
  return *cluster.log(cluster.Leader().value())->membership();
}

void AddVoter(RaftCluster& cluster, size_t member) {
  ASSERT_EQ(cluster.ChangeMembers(kAdd, member), absl::OkStatus());
  ASSERT_EQ(cluster.ChangeMembers(kPromote, member), absl::OkStatus());
}

void ExpectConverges(RaftCluster& cluster) {
  cluster.Converge();
  EXPECT_EQ(cluster.violation(), "");
}

class MembershipSimTest : public ::testing::Test {
 protected:
  MembershipSimTest() { SetLogLevel(SimLogs() ? LogLevel::kInfo : LogLevel::kError); }
};

TEST_F(MembershipSimTest, NothingAcknowledgedIsLostWhileMembersChangeUnderFaults) {
  const auto [first, last] = SimSeeds(1, Scaled(10, 40));
  uint64_t acknowledged = 0;
  uint64_t memberships = 0;
  for (uint64_t seed = first; seed <= last; ++seed) {
    SCOPED_TRACE(::testing::Message() << "again: BALLAST_SIM_SEEDS=" << seed);
    const RaftCluster::Profile profile = RandomDynamicProfile(seed);
    RaftCluster cluster(seed, profile);
    cluster.RunFaults(absl::Seconds(6), /*harsh=*/seed % 2 == 0);
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "");
    // Whatever its directory has been through, every node can be added again.
    for (size_t node = 0; node < profile.voters + profile.spares; ++node) {
      ASSERT_EQ(cluster.ChangeMembers(kAdd, node), absl::OkStatus());
    }
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "");
    acknowledged += cluster.acknowledged();
    memberships += cluster.memberships();
  }
  std::cout << "seeds " << first << ".." << last << ": " << acknowledged << " acknowledged, "
            << memberships << " membership changes\n";
  if (first == last) return;  // a single run may do little
  EXPECT_GT(memberships, 3 * (last - first + 1)) << "the runs were meant to do something";
}

TEST_F(MembershipSimTest, ALoneVoterGrowsToFiveAndShrinksToAnotherNode) {
  RaftCluster cluster(1, DynamicProfile(1, 4));
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(300, absl::Seconds(20)));
  for (size_t node = 1; node < 5; ++node) AddVoter(cluster, node);
  ExpectConverges(cluster);
  EXPECT_EQ(MembersOf(cluster).VoterCount(), 5u);
  for (size_t node = 0; node < 4; ++node) {
    ASSERT_EQ(cluster.ChangeMembers(kRemove, node), absl::OkStatus());
  }
  EXPECT_EQ(ReasonOf(cluster.ChangeMembers(kRemove, 4)), v1::REASON_UNSAFE_CHANGE);
  cluster.Crash(4);
  ExpectConverges(cluster);
  EXPECT_EQ(cluster.Leader(), 4u);
  EXPECT_FALSE(cluster.log(0)->membership()->Has(NodeId(1))) << "it was notified";
}

TEST_F(MembershipSimTest, ALogWhoseSnapshotEndsAtEntryOneTakesALearner) {
  RaftCluster::Profile profile = DynamicProfile(1, 1);
  profile.feature_levels[0] = 0;
  RaftCluster cluster(1, profile);
  cluster.sim().RunFor(absl::Seconds(1));
  cluster.log(0)->TakeSnapshot([](const absl::Status&) {});
  cluster.sim().RunFor(absl::Seconds(1));
  cluster.Crash(0);
  cluster.profile().feature_levels.clear();
  cluster.Start(0);
  AddVoter(cluster, 1);
  ExpectConverges(cluster);
}

TEST_F(MembershipSimTest, RefusesChangesThatWouldStopTheGroup) {
  RaftCluster cluster(1, DynamicProfile(3, 1));
  cluster.Converge();
  cluster.Crash(3);
  ASSERT_EQ(cluster.ChangeMembers(kAdd, 3), absl::OkStatus());
  const size_t leader = cluster.Leader().value();
  EXPECT_EQ(ReasonOf(cluster.ChangeAt(leader, kPromote, 3)), v1::REASON_NOT_READY);
  cluster.Crash((leader + 1) % 3);
  cluster.sim().RunFor(absl::Seconds(1));
  EXPECT_EQ(ReasonOf(cluster.ChangeAt(leader, kDemote, (leader + 2) % 3)),
            v1::REASON_UNSAFE_CHANGE);
  EXPECT_EQ(cluster.ChangeAt(leader, kRemove, (leader + 1) % 3), absl::OkStatus());
  ExpectConverges(cluster);
}

TEST_F(MembershipSimTest, AMemberThatMissedItsRemovalDisturbsNobodyAndCanReturn) {
  RaftCluster cluster(1, DynamicProfile(3, 1));
  cluster.Converge();
  const size_t away = (cluster.Leader().value() + 1) % 3;
  cluster.Crash(away);
  ASSERT_EQ(cluster.ChangeMembers(kRemove, away), absl::OkStatus());
  AddVoter(cluster, 3);
  const uint64_t leaderships = cluster.leaderships();
  cluster.Start(away);
  cluster.sim().RunFor(absl::Seconds(10));
  EXPECT_EQ(cluster.leaderships(), leaderships);
  EXPECT_EQ(*cluster.log(away)->membership(), MembersOf(cluster));
  AddVoter(cluster, away);
  ExpectConverges(cluster);
}

TEST_F(MembershipSimTest, AStaleMemberFollowsALeaderThatItHasNeverHeardOf) {
  RaftCluster cluster(1, DynamicProfile(3, 2));
  cluster.Converge();
  cluster.Crash(0);
  AddVoter(cluster, 3);
  AddVoter(cluster, 4);
  ASSERT_EQ(cluster.ChangeMembers(kRemove, 1), absl::OkStatus());
  ASSERT_EQ(cluster.ChangeMembers(kRemove, 2), absl::OkStatus());
  for (const size_t node : {1, 2, 3}) cluster.Crash(node);
  cluster.Start(0);
  EXPECT_TRUE(cluster.ProposeUntilAcknowledged(10, absl::Seconds(20))) << "4 needs the vote of 0";
  ExpectConverges(cluster);
}

TEST_F(MembershipSimTest, AWipedVoterDoesNotVoteUntilItHasCaughtUp) {
  for (const bool joined : {true, false}) {
    RaftCluster cluster(1, DynamicProfile(3, 1));
    cluster.Converge();
    ASSERT_EQ(cluster.ChangeMembers(kAdd, 3), absl::OkStatus());
    cluster.Converge();
    cluster.Crash(2);
    ASSERT_TRUE(cluster.ProposeUntilAcknowledged(20, absl::Seconds(20)));
    cluster.Crash(0);
    cluster.Reformat(1, joined);
    cluster.Start(1);
    cluster.Start(2);
    cluster.sim().RunFor(absl::Seconds(10));
    EXPECT_EQ(cluster.Leader(), std::nullopt) << "2 lacks acknowledged entries";
    ExpectConverges(cluster);
    cluster.sim().RunFor(absl::Seconds(3));
    EXPECT_TRUE(MembersOf(cluster).IsVoter(NodeId(2)));
    EXPECT_TRUE(cluster.log(1)->state().whole);
  }
}

TEST_F(MembershipSimTest, ALoneLeaderRefillsAWipedLearner) {
  RaftCluster cluster(1, DynamicProfile(1, 1));
  ASSERT_EQ(cluster.ChangeMembers(kAdd, 1), absl::OkStatus());
  cluster.Converge();
  cluster.Reformat(1, /*joined=*/true);
  ExpectConverges(cluster);
}

TEST_F(MembershipSimTest, ASurvivorIsRecoveredDespiteCrashesAndIgnoresItsFormerGroup) {
  bool interrupted = true;
  for (uint64_t operations = 1; interrupted; operations += 3) {
    RaftCluster cluster(operations, DynamicProfile(3, 1));
    EXPECT_TRUE(absl::IsFailedPrecondition(cluster.ForceLoneVoter(3))) << "an empty spare";
    ASSERT_TRUE(cluster.ProposeUntilAcknowledged(150, absl::Seconds(20)));
    cluster.Converge();
    cluster.sim().RunFor(absl::Seconds(1));
    const size_t before = cluster.machine(0).size();
    cluster.Crash(0);
    ASSERT_TRUE(
        cluster.ProposeUntilAcknowledged(150, absl::Seconds(20)));  // only 1 and 2 have these
    cluster.sim().RunFor(absl::Seconds(1));
    cluster.disk(0).FailAfter(operations);
    interrupted = !cluster.ForceLoneVoter(0).ok();
    cluster.disk(0).Crash(&cluster.rng());
    ASSERT_EQ(cluster.ForceLoneVoter(0), absl::OkStatus());
    cluster.Start(0);
    cluster.sim().RunFor(absl::Seconds(3));
    ASSERT_EQ(cluster.Leader(), 0u);
    EXPECT_EQ(cluster.machine(0).size(), before);
    AddVoter(cluster, 1);
    AddVoter(cluster, 2);
    ExpectConverges(cluster);
  }
}

}  // namespace
}  // namespace ballast::testing
