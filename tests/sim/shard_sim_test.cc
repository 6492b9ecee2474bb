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
  const auto [first, last] = SimSeeds(1, 60);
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
  EXPECT_GT(moves, 10 * (last - first + 1)) << "the runs were meant to do something";
}

}  // namespace
}  // namespace ballast::testing
