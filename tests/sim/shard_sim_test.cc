// SPDX-License-Identifier: Apache-2.0
// Shards that move between groups under faults. A fixed slice of seeds runs with the tests; more with
//   BALLAST_SIM_SEEDS=1000..2000 build/release/tests/shard_sim_test
#include <iostream>

#include "common/base/log.h"
#include "gtest/gtest.h"
#include "tests/sim/seeds.h"
#include "tests/sim/shard_cluster.h"

namespace ballast::testing {
namespace {

ShardCluster::Profile ProfileOf(uint64_t seed) {
  Rng rng(seed * 104729);
  ShardCluster::Profile profile;
  profile.groups = rng.Between(2, 4);
  profile.members = rng.OneIn(4) ? 1 : 3;
  profile.shards = static_cast<uint32_t>(rng.Between(3, 12));
  profile.loss_per_mille = static_cast<uint32_t>(rng.OneIn(3) ? 0 : rng.Below(100));
  profile.delay_max = absl::Milliseconds(rng.Between(1, 30));
  return profile;
}

TEST(ShardSimTest, EveryMutationIsExecutedOnceWhereverItsShardIs) {
  SetLogLevel(SimLogs() ? LogLevel::kInfo : LogLevel::kError);
  const auto [first, last] = SimSeeds(1, Scaled(12, 60));
  uint64_t writes = 0;
  uint64_t reads = 0;
  uint64_t moves = 0;
  for (uint64_t seed = first; seed <= last; ++seed) {
    ShardCluster cluster(seed, ProfileOf(seed));
    cluster.RunFaults(absl::Seconds(30));
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "") << "again: BALLAST_SIM_SEEDS=" << seed;
    writes += cluster.writes();
    reads += cluster.reads();
    moves += cluster.moves();
  }
  std::cout << "seeds " << first << ".." << last << ": " << writes << " writes, " << reads
            << " reads, " << moves << " shards moved\n";
  if (first == last) return;  // a single run may do little
  EXPECT_GT(moves, 10 * (last - first + 1)) << "the runs were meant to do something";
}

TEST(ShardSimTest, VersionsAndLocksMigrateWithTheirShard) {
  SetLogLevel(SimLogs() ? LogLevel::kInfo : LogLevel::kError);
  const auto [first, last] = SimSeeds(1, Scaled(6, 30));
  uint64_t refusals = 0;
  uint64_t moves = 0;
  for (uint64_t seed = first; seed <= last; ++seed) {
    ShardCluster::Profile profile = ProfileOf(seed);
    profile.versions = true;
    ShardCluster cluster(seed, profile);
    cluster.RunFaults(absl::Seconds(30));
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "") << "again: BALLAST_SIM_SEEDS=" << seed;
    refusals += cluster.lock_refusals();
    moves += cluster.moves();
  }
  std::cout << refusals << " refusals by a lock, " << moves << " shards moved\n";
  if (first == last) return;  // a single run may do little
  EXPECT_GT(refusals, last - first);
  EXPECT_GT(moves, 10 * (last - first + 1));
}

TEST(ShardSimTest, ShardsWaitForTheFeatureLevelOfTheirReceiver) {
  SetLogLevel(SimLogs() ? LogLevel::kInfo : LogLevel::kError);
  for (uint64_t seed = 1; seed <= Scaled(2, 5); ++seed) {
    SCOPED_TRACE(seed);
    ShardCluster cluster(seed, {.groups = 2});
    cluster.SetFeatureLevel(1, kFeatureLevelSupported - 1);
    EXPECT_FALSE(cluster.CrashAt(master::mlog::Command::kReceiveShard, 1, absl::Seconds(1)));
    cluster.RunFaults(absl::Seconds(10));
    EXPECT_EQ(cluster.moves(), 0u);
    cluster.SetFeatureLevel(1, kFeatureLevelSupported);
    cluster.RunFaults(absl::Seconds(20));
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "");
    EXPECT_GT(cluster.moves(), 0u);
  }
}

TEST(ShardSimTest, EitherGroupMayBeGoneAfterAnyStepForAMomentOrAMinute) {
  using master::mlog::Command;
  SetLogLevel(SimLogs() ? LogLevel::kInfo : LogLevel::kError);
  uint64_t seed = 0;
  for (const auto step : {Command::kApplyConfiguration, Command::kReceiveShard,
                          Command::kReplayCommands, Command::kFreezeShard, Command::kInstallShard,
                          Command::kReleaseShard, Command::kFinishShard}) {
    for (const size_t group : {0, 1}) {
      for (const absl::Duration down : {absl::Milliseconds(10), absl::Minutes(1)}) {
        SCOPED_TRACE(::testing::Message()
                     << "step " << step << ", group " << group << ", " << down);
        bool came = false;  // a move during which nobody writes has nothing to replay
        for (int tries = 0; tries < 10 && !came; ++tries) {
          ShardCluster cluster(++seed, {.groups = 2, .clients = 16});
          came = cluster.CrashAt(step, group, down);
          cluster.Converge();
          ASSERT_EQ(cluster.violation(), "");
          EXPECT_EQ(cluster.moves(), 4u);
        }
        EXPECT_TRUE(came);
      }
    }
  }
}

}  // namespace
}  // namespace ballast::testing
