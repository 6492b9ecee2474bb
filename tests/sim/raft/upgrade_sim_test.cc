// SPDX-License-Identifier: Apache-2.0
// Rolling upgrades of a replicated group under simulated faults.
#include "absl/strings/match.h"
#include "common/base/log.h"
#include "gtest/gtest.h"
#include "tests/sim/raft/raft_cluster.h"
#include "tests/sim/seeds.h"

namespace ballast::testing {
namespace {

void RestartWithLevel(RaftCluster& cluster, size_t member, FeatureLevel supported) {
  if (cluster.Running(member)) {
    cluster.Crash(member);
  }
  cluster.profile().feature_levels[member] = supported;
  cluster.Start(member);
}

void ExpectGroupLevel(RaftCluster& cluster, FeatureLevel level) {
  cluster.Converge();
  cluster.sim().RunFor(absl::Seconds(3));
  ASSERT_EQ(cluster.violation(), "");
  for (size_t member = 0; member < cluster.profile().voters; ++member) {
    EXPECT_EQ(cluster.log(member)->state().feature_level, level) << "member " << member;
  }
}

RaftCluster::Profile ProfileAt(FeatureLevel supported, size_t voters = 3) {
  RaftCluster::Profile profile;
  profile.voters = voters;
  profile.fetch_page_bytes = 2000;
  for (size_t member = 0; member < voters; ++member) profile.feature_levels[member] = supported;
  return profile;
}

class UpgradeSimTest : public ::testing::Test {
 protected:
  UpgradeSimTest() { SetLogLevel(SimLogs() ? LogLevel::kInfo : LogLevel::kError); }
};

TEST_F(UpgradeSimTest, TheLevelRisesWithTheLastMemberAndNothingIsLost) {
  const auto [first, last] = SimSeeds(1, Scaled(6, 20));
  for (uint64_t seed = first; seed <= last && !HasFailure(); ++seed) {
    SCOPED_TRACE(::testing::Message() << "BALLAST_SIM_SEEDS=" << seed);
    RaftCluster::Profile profile = ProfileAt(kFeatureLevelBase, seed % 4 == 0 ? 5 : 3);
    profile.trailing_entries_max = seed % 3 == 0 ? 100 : 0;
    RaftCluster cluster(seed, profile);
    for (const FeatureLevel level : {kFeatureLevelBase + 1, kFeatureLevelBase + 2}) {
      for (size_t member = 0; member < profile.voters; ++member) {
        RestartWithLevel(cluster, member, level);
        cluster.RunFaults(absl::Milliseconds(600), /*harsh=*/seed % 2 == 0);
        ExpectGroupLevel(cluster, member + 1 == profile.voters ? level : level - 1);
      }
    }
  }
}

TEST_F(UpgradeSimTest, AnUnreachableOrRolledBackMemberHoldsTheLevelBack) {
  RaftCluster cluster(1, ProfileAt(kFeatureLevelBase));
  cluster.Converge();
  cluster.Isolate(2);
  for (size_t member = 0; member < 3; ++member) {
    RestartWithLevel(cluster, member, kFeatureLevelSupported);
  }
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(500, absl::Seconds(20)));
  RestartWithLevel(cluster, 1 - *cluster.Leader(), kFeatureLevelBase);
  cluster.sim().RunFor(absl::Seconds(1));
  ExpectGroupLevel(cluster, kFeatureLevelBase);
}

TEST_F(UpgradeSimTest, ANewDirectoryGetsTheLevelFromASnapshot) {
  RaftCluster::Profile profile;
  profile.trailing_entries_max = 0;
  RaftCluster cluster(1, profile);
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(500, absl::Seconds(20)));
  const uint64_t installs = cluster.installs();
  ASSERT_TRUE(cluster.ReplaceDisk(2));
  ExpectGroupLevel(cluster, kFeatureLevelSupported);
  EXPECT_GT(cluster.installs(), installs);

  ASSERT_TRUE(cluster.ReplaceDisk(2));
  RestartWithLevel(cluster, 2, kFeatureLevelBase);
  cluster.sim().RunFor(absl::Seconds(10));
  EXPECT_TRUE(absl::StrContains(cluster.violation(), "is at feature level")) << cluster.violation();
  EXPECT_EQ(cluster.machine(2).size(), 0u);
}

TEST_F(UpgradeSimTest, ANewLogServesAtTheBaseLevelWithAMemberOfThatLevel) {
  RaftCluster::Profile profile;
  profile.feature_levels[2] = kFeatureLevelBase;
  RaftCluster cluster(1, profile);
  ASSERT_TRUE(
      cluster.sim().RunUntilTrue([&] { return cluster.Leader().has_value(); }, absl::Seconds(20)));
  EXPECT_EQ(cluster.log(*cluster.Leader())->state().feature_level, kFeatureLevelBase);
  ExpectGroupLevel(cluster, kFeatureLevelBase);
}

TEST_F(UpgradeSimTest, AnOldLogRisesWithoutADeadMemberWhichHaltsWhenItReturns) {
  for (const FeatureLevel old : {0, 10}) {
    for (const size_t missed : {3, 500}) {  // it returns to entries, or to a snapshot
      SCOPED_TRACE(::testing::Message() << "level " << old << ", " << missed << " entries");
      RaftCluster cluster(1, ProfileAt(old));
      ExpectGroupLevel(cluster, old);
      const std::string before = cluster.machine(2).Fingerprint();
      cluster.Crash(2);
      RestartWithLevel(cluster, 0, kFeatureLevelSupported);
      RestartWithLevel(cluster, 1, kFeatureLevelSupported);
      ASSERT_TRUE(cluster.ProposeUntilAcknowledged(missed, absl::Seconds(20)));
      EXPECT_EQ(cluster.log(*cluster.Leader())->state().feature_level, kFeatureLevelBase);

      cluster.Start(2);
      cluster.sim().RunFor(absl::Seconds(10));
      EXPECT_TRUE(cluster.HasFailed(2));
      EXPECT_TRUE(cluster.machine(2).size() == 0 || cluster.machine(2).Fingerprint() == before);
      RestartWithLevel(cluster, 2, kFeatureLevelSupported);
      ExpectGroupLevel(cluster, kFeatureLevelSupported);
    }
  }
}

TEST_F(UpgradeSimTest, TheLeaderOfAnOldLogServesNothingUntilAMajorityIsUpgraded) {
  RaftCluster::Profile profile = ProfileAt(10);
  profile.election_timeouts = {absl::Milliseconds(100), absl::Seconds(1), absl::Seconds(1)};
  RaftCluster cluster(1, profile);
  ExpectGroupLevel(cluster, 10);
  const std::string before = cluster.machine(2).Fingerprint();
  for (const size_t member : {1, 2}) RestartWithLevel(cluster, member, 10);
  RestartWithLevel(cluster, 0, kFeatureLevelSupported);
  cluster.sim().RunFor(absl::Seconds(5));
  ASSERT_EQ(cluster.log(1)->state().leader, NodeId(1));
  cluster.Propose(0);
  cluster.Read(0);
  cluster.sim().RunFor(absl::Seconds(5));
  EXPECT_EQ(cluster.Leader(), std::nullopt);
  EXPECT_EQ(cluster.reads_served(), 0u);
  EXPECT_EQ(cluster.machine(0).Fingerprint(), before);
  EXPECT_FALSE(cluster.HasFailed(1) || cluster.HasFailed(2));

  RestartWithLevel(cluster, 1, kFeatureLevelSupported);
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(3, absl::Seconds(20)));
  cluster.sim().RunFor(absl::Seconds(1));
  EXPECT_TRUE(cluster.HasFailed(2));
  EXPECT_EQ(cluster.machine(2).Fingerprint(), before);
  EXPECT_EQ(cluster.violation(), "");
}

}  // namespace
}  // namespace ballast::testing
