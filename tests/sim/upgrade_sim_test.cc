// SPDX-License-Identifier: Apache-2.0
// Rolling upgrades of a replicated group under simulated faults.
#include "absl/strings/match.h"
#include "common/base/log.h"
#include "gtest/gtest.h"
#include "tests/sim/raft_cluster.h"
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

// All members reach exactly `level`, and their directories are marked if and only if it is not 0.
void ExpectGroupLevel(RaftCluster& cluster, FeatureLevel level) {
  cluster.Converge();
  cluster.sim().RunFor(absl::Seconds(3));
  ASSERT_EQ(cluster.violation(), "");
  for (size_t member = 0; member < cluster.profile().voters; ++member) {
    EXPECT_EQ(cluster.log(member)->state().feature_level, level) << "member " << member;
    EXPECT_EQ(cluster.disk(member).DurableContent(RaftCluster::kFormatMark).has_value(), level > 0);
  }
}

class UpgradeSimTest : public ::testing::Test {
 protected:
  UpgradeSimTest() { SetLogLevel(SimLogs() ? LogLevel::kInfo : LogLevel::kError); }
};

TEST_F(UpgradeSimTest, TheLevelRisesWithTheLastMemberAndNothingIsLost) {
  const auto [first, last] = SimSeeds(1, Scaled(6, 20));
  for (uint64_t seed = first; seed <= last && !HasFailure(); ++seed) {
    SCOPED_TRACE(::testing::Message() << "BALLAST_SIM_SEEDS=" << seed);
    RaftCluster::Profile profile;
    profile.voters = seed % 4 == 0 ? 5 : 3;
    profile.trailing_entries_max = seed % 3 == 0 ? 100 : 0;
    profile.fetch_page_bytes = 2000;
    RaftCluster cluster(seed, profile);
    for (const FeatureLevel level : {1, 2}) {
      for (size_t member = 0; member < profile.voters; ++member) {
        RestartWithLevel(cluster, member, level);
        cluster.RunFaults(absl::Milliseconds(600), /*harsh=*/seed % 2 == 0);
        ExpectGroupLevel(cluster, member + 1 == profile.voters ? level : level - 1);
      }
    }
  }
}

TEST_F(UpgradeSimTest, AnUnreachableOrRolledBackMemberHoldsTheLevelBack) {
  RaftCluster cluster(1, {});
  cluster.Converge();
  cluster.Isolate(2);
  for (size_t member = 0; member < 3; ++member) {
    RestartWithLevel(cluster, member, 1);
  }
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(500, absl::Seconds(20)));
  RestartWithLevel(cluster, 1 - *cluster.Leader(), 0);
  cluster.sim().RunFor(absl::Seconds(1));
  ExpectGroupLevel(cluster, 0);
}

TEST_F(UpgradeSimTest, ANewDirectoryGetsLevelAndMarkFromASnapshot) {
  RaftCluster::Profile profile;
  profile.feature_levels = {{0, 1}, {1, 1}, {2, 1}};
  profile.trailing_entries_max = 0;
  RaftCluster cluster(1, profile);
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(500, absl::Seconds(20)));
  const uint64_t installs = cluster.installs();
  ASSERT_TRUE(cluster.ReplaceDisk(2));
  ExpectGroupLevel(cluster, 1);
  EXPECT_GT(cluster.installs(), installs);

  ASSERT_TRUE(cluster.ReplaceDisk(2));
  RestartWithLevel(cluster, 2, 0);
  cluster.sim().RunFor(absl::Seconds(10));
  EXPECT_TRUE(absl::StrContains(cluster.violation(), "is at feature level 1"))
      << cluster.violation();
  EXPECT_EQ(cluster.machine(2).size(), 0u);
}

}  // namespace
}  // namespace ballast::testing
