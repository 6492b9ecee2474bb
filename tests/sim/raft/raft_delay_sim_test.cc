// SPDX-License-Identifier: Apache-2.0
// Slow members and links are waited for, and dead ones are not. All times are simulated.
#include "common/base/log.h"
#include "common/raft/replicated_log.h"
#include "gtest/gtest.h"
#include "tests/sim/raft/raft_cluster.h"

namespace ballast::testing {
namespace {

class RaftDelaySimTest : public ::testing::TestWithParam<uint64_t> {
 protected:
  static RaftCluster::Profile Connected() {
    SetLogLevel(LogLevel::kError);
    RaftCluster::Profile profile;
    profile.link_bytes_per_second = MiB(100);
    profile.election_timeouts.assign(profile.voters, kElectionTimeoutDefault);
    profile.snapshot_log_bytes = MiB(64);
    profile.segment_bytes = MiB(1);
    return profile;
  }

  void SetUp() override { ASSERT_TRUE(cluster_.ProposeUntilAcknowledged(5, absl::Seconds(10))); }
  void TearDown() override { EXPECT_EQ(cluster_.violation(), ""); }

  // The leader's messages are held up for ever longer, at last for 1.5 s.
  void Overload() {
    const size_t leader = cluster_.Leader().value();
    for (const int ms : {150, 150, 200, 500, 500, 1000, 1500, 1500, 1500}) {
      cluster_.Delay(leader, absl::Milliseconds(ms));
      cluster_.Propose(leader);
      cluster_.sim().RunFor(absl::Milliseconds(ms + 100));
    }
  }

  bool ElectsWithin(absl::Duration limit) {
    const uint64_t before = cluster_.leaderships();
    return cluster_.sim().RunUntilTrue([&] { return cluster_.leaderships() > before; }, limit);
  }

  RaftCluster cluster_{GetParam(), Connected()};
};

TEST_P(RaftDelaySimTest, AnOverloadedLeaderStaysUntilItIsKilled) {
  Overload();
  ASSERT_EQ(cluster_.leaderships(), 1u);
  cluster_.Crash(cluster_.Leader().value());
  EXPECT_TRUE(ElectsWithin(absl::Milliseconds(1300)));
}

TEST_P(RaftDelaySimTest, CandidatesWhoseRequestsCrossDoNotSplitTheVote) {
  Overload();
  const size_t leader = cluster_.Leader().value();
  cluster_.Crash(leader);
  cluster_.Delay((leader + 1) % 3, absl::Milliseconds(800));
  EXPECT_TRUE(ElectsWithin(absl::Seconds(1)));
}

TEST_P(RaftDelaySimTest, AnOverloadedLeaderThatFallsSilentIsReplacedAfterTheLongestTimeout) {
  Overload();
  cluster_.Isolate(cluster_.Leader().value());
  EXPECT_TRUE(ElectsWithin(absl::Milliseconds(3400)));
}

TEST_P(RaftDelaySimTest, PastOverloadIsForgotten) {
  Overload();
  cluster_.sim().RunFor(DelayEstimator::kMemory);
  cluster_.Isolate(cluster_.Leader().value());
  EXPECT_TRUE(ElectsWithin(absl::Milliseconds(1300)));
}

TEST_P(RaftDelaySimTest, AnOutageOfEachMemberLengthensNoTimeout) {
  const size_t leader = cluster_.Leader().value();
  for (const size_t follower : {(leader + 1) % 3, (leader + 2) % 3}) {
    cluster_.Delay(follower, absl::Seconds(2));
    cluster_.sim().RunFor(absl::Seconds(3));
  }
  cluster_.Isolate(leader);
  EXPECT_TRUE(ElectsWithin(absl::Milliseconds(1300)));
}

TEST_P(RaftDelaySimTest, PausesOfAllMachinesCauseNoElection) {
  cluster_.profile().delay_max = absl::Milliseconds(40);
  for (int pause = 0; pause < 10; ++pause) {
    cluster_.sim().RunFor(absl::Milliseconds(cluster_.rng().Between(20, 200)));
    cluster_.sim().StandStill(absl::Milliseconds(900));
  }
  cluster_.sim().RunFor(absl::Seconds(2));
  EXPECT_EQ(cluster_.leaderships(), 1u);
}

TEST_P(RaftDelaySimTest, EntriesCrossASlowLinkOnceAndHoldUpNoHeartbeat) {
  cluster_.sim().RunFor(absl::Seconds(1));
  cluster_.profile().delay_max = absl::Milliseconds(40);
  cluster_.profile().link_bytes_per_second = MiB(1);
  const uint64_t before = cluster_.acknowledged();
  const size_t leader = cluster_.Leader().value();
  for (int i = 0; i < 32; ++i) cluster_.Propose(leader, KiB(32));
  cluster_.sim().RunFor(absl::Milliseconds(1200));
  cluster_.Propose(leader);
  cluster_.sim().RunFor(absl::Milliseconds(300));
  EXPECT_EQ(cluster_.acknowledged() - before, 33u);
  EXPECT_EQ(cluster_.leaderships(), 1u);
}

TEST_P(RaftDelaySimTest, ElectsALeaderWhenARoundTripExceedsTheConfiguredTimeout) {
  cluster_.profile().delay_max = absl::Milliseconds(400);
  cluster_.Crash(cluster_.Leader().value());
  EXPECT_TRUE(ElectsWithin(absl::Minutes(1)));
}

TEST_P(RaftDelaySimTest, CatchingUpQueuesNoMoreThanTheTransportHolds) {
  RaftCluster::Profile profile = Connected();
  profile.proposal_bytes_max = KiB(64);
  profile.link_bytes_per_second = 10 * profile.proposal_bytes_max;
  profile.inflight_entries_max = 4096;
  RaftCluster cluster(GetParam(), profile);
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(5, absl::Seconds(10)));
  const size_t leader = cluster.Leader().value();
  const size_t follower = (leader + 1) % 3;
  cluster.Crash(follower);
  for (int i = 0; i < 100; ++i) {
    cluster.Propose(leader, KiB(4));
    cluster.sim().RunFor(absl::Milliseconds(30));
  }
  cluster.Start(follower);
  const auto overflows = [&] {
    return cluster.Backlog(leader, follower) > absl::Milliseconds(100);
  };
  EXPECT_FALSE(cluster.sim().RunUntilTrue(overflows, absl::Seconds(5)));
  cluster.Crash((leader + 2) % 3);  // a commit needs the follower now
  const uint64_t before = cluster.acknowledged();
  cluster.Propose(leader);
  cluster.sim().RunFor(absl::Milliseconds(100));
  EXPECT_EQ(cluster.acknowledged(), before + 1);
  EXPECT_EQ(cluster.violation(), "");
}

INSTANTIATE_TEST_SUITE_P(Seeds, RaftDelaySimTest, ::testing::Range<uint64_t>(1, 5));

}  // namespace
}  // namespace ballast::testing
