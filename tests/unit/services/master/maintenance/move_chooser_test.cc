// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/balance/rebalance_episode.h"

#include <algorithm>
#include <cmath>

#include "common/base/byte_units.h"
#include "gtest/gtest.h"
#include "services/master/metadata/chunks/chunk_table.h"
#include "tests/support/scaled.h"
#include "tests/unit/services/master/maintenance/planner_cluster.h"
#include "tests/unit/services/master/maintenance/rebalance_plan.h"

namespace ballast::master {
namespace {

RebalancePlan Plan(PlannerCluster& cluster, const ClusterView& view, uint64_t chunk_bytes) {
  BalanceLimits limits;
  limits.chunk_bytes = chunk_bytes;
  return PlanRebalance(view, limits, 1 << 20, [&](auto&& visit) {
    for (const auto& chunk : cluster.chunks) visit(cluster.Picture(view, chunk), chunk.heat);
  });
}

// The sum of bytes that must move, in whole chunks.
double LowerBound(const ClusterView& view, const BalanceGoal& goal, double portion) {
  double excess = 0;
  double shortage = 0;
  for (const ServerView& server : view.servers()) {
    if (!server.live || !server.managed || server.draining) continue;
    const auto capacity = static_cast<double>(server.capacity_bytes);
    const auto used = static_cast<double>(server.used_bytes);
    excess +=
        std::ceil(std::max(0.0, used - (goal.target_pct + 5) / 100 * capacity) / portion - 1e-6);
    shortage +=
        std::ceil(std::max(0.0, (goal.target_pct - 5) / 100 * capacity - used) / portion - 1e-6);
  }
  return std::max(excess, shortage) * portion;
}

// Fills servers with chunks of one length, each with its replicas on different servers, in
// different zones if there are enough, until each server has about its share in percent.
PlannerCluster RandomCluster(Rng& rng, uint32_t server_count, uint32_t zone_count,
                             uint64_t chunk_bytes) {
  PlannerCluster cluster;
  std::vector<double> wanted_pct;
  for (uint32_t i = 0; i < server_count; ++i) {
    cluster.AddServer(chunk_bytes * rng.Between(60, 600), absl::StrCat("z", i % zone_count));
    wanted_pct.push_back(static_cast<double>(rng.Between(0, 95)));
  }
  const auto room = [&](uint32_t i) {
    return static_cast<int64_t>(wanted_pct[i] / 100 *
                                static_cast<double>(cluster.servers[i].capacity_bytes)) -
           static_cast<int64_t>(cluster.servers[i].used_bytes);
  };
  for (int misses = 0; misses < 200;) {
    const auto wanted = static_cast<uint32_t>(rng.Between(1, 3));
    std::set<ServerIndex> on;
    std::set<std::string> zones;
    for (int tries = 0; tries < 30 && on.size() < wanted; ++tries) {
      const auto i = static_cast<uint32_t>(rng.Below(server_count));
      const bool zone_new = !zones.contains(cluster.servers[i].zone);
      if (room(i) >= static_cast<int64_t>(chunk_bytes) &&
          (zone_new || zones.size() >= zone_count)) {
        on.insert(ServerIndex(i + 1));
        zones.insert(cluster.servers[i].zone);
      }
    }
    if (on.size() < wanted) {
      ++misses;
      continue;
    }
    cluster.AddChunk(static_cast<uint32_t>(chunk_bytes), wanted, on).heat =
        static_cast<uint8_t>(rng.Below(100));
  }
  return cluster;
}

TEST(MoveChooserTest, RandomClustersEndInTheBandWithFewBytesAndNoRuleBroken) {
  constexpr uint64_t kChunk = MiB(64);
  double worst = 1;
  int blocked_clusters = 0;
  for (uint64_t seed = 1; seed <= testing::Scaled(15, 60); ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed);
    const auto count =
        static_cast<uint32_t>(seed % 10 == 0 ? rng.Between(200, 500) : rng.Between(3, 60));
    PlannerCluster cluster = RandomCluster(rng, count, count < 6 ? 1 : 3 + seed % 3, kChunk);
    const ClusterView view = cluster.View();
    const RebalancePlan plan = Plan(cluster, view, kChunk);
    uint64_t bytes = 0;
    std::set<ChunkHandle> moved;
    for (const PlannedMove& move : plan.moves) {
      PlannerCluster::Chunk& chunk = cluster.Find(move.handle);
      ASSERT_TRUE(moved.insert(move.handle).second) << "moved twice";
      ASSERT_TRUE(chunk.servers.contains(move.from));
      ASSERT_FALSE(chunk.servers.contains(move.to)) << "the target has it";
      const size_t zones = cluster.Zones(chunk).size();
      cluster.Move(chunk, move.from, move.to);
      ASSERT_GE(cluster.Zones(chunk).size(), zones) << "fewer zones";
      bytes += move.length_bytes;
    }
    if (!plan.goal.triggered) {
      EXPECT_TRUE(plan.moves.empty());
      continue;
    }
    const double bound = LowerBound(view, plan.goal, kChunk);
    EXPECT_LE(static_cast<double>(bytes), 1.05 * bound);
    worst = std::max(worst, static_cast<double>(bytes) / bound);
    blocked_clusters += !plan.blocked.empty();
    const ClusterView after = cluster.View();
    for (const ServerView& server : after.servers()) {
      if (plan.blocked.empty()) {
        EXPECT_NEAR(server.utilization_pct, plan.goal.target_pct,
                    5 + 100.0 * kChunk / static_cast<double>(server.capacity_bytes));
      }
    }
    EXPECT_FALSE(PlanBalanceGoal(after, {}).triggered && plan.blocked.empty());
  }
  EXPECT_LE(blocked_clusters, 6) << "rules of placement seldom stand in the way";
  RecordProperty("worst_bytes_over_bound", std::to_string(worst));
}

TEST(MoveChooserTest, TheColdestThirdGoesFirstUnderASkewedLoad) {
  constexpr uint64_t kChunk = MiB(64);
  Rng rng(7);
  PlannerCluster cluster;
  for (int i = 0; i < 6; ++i) cluster.AddServer(kChunk * 4000);
  for (int i = 0; i < 10000; ++i) {  // on the first five; the sixth is empty
    const auto first = static_cast<uint32_t>(rng.Below(5));
    const uint32_t second = (first + 1 + static_cast<uint32_t>(rng.Below(4))) % 5;
    // Reads as Zipf gives them: rank^-1.1.
    const double reads = 1e5 * std::pow(i + 1.0, -1.1);
    cluster.AddChunk(kChunk, 2, {ServerIndex(first + 1), ServerIndex(second + 1)}).heat =
        HeatCode(reads);
  }
  const ClusterView view = cluster.View();
  const RebalancePlan plan = Plan(cluster, view, kChunk);
  ASSERT_TRUE(plan.goal.triggered);
  std::vector<uint8_t> heats;
  for (const auto& chunk : cluster.chunks) heats.push_back(chunk.heat);
  std::sort(heats.begin(), heats.end());
  const uint8_t cold = heats[heats.size() * 30 / 100];
  const uint8_t hot = heats[heats.size() * 95 / 100];
  size_t from_cold = 0;
  for (const PlannedMove& move : plan.moves) {
    from_cold += move.heat <= cold;
    EXPECT_LT(move.heat, hot);
  }
  EXPECT_GE(static_cast<double>(from_cold), 0.95 * static_cast<double>(plan.moves.size()));
  EXPECT_TRUE(std::is_sorted(plan.moves.begin(), plan.moves.end(),
                             [](const auto& a, const auto& b) { return a.heat < b.heat; }));
}

TEST(MoveChooserTest, SaysWhyBytesMustStay) {
  constexpr uint64_t kChunk = MiB(64);
  PlannerCluster held;  // every chunk is on both servers already
  held.AddServer(kChunk * 100);
  held.AddServer(kChunk * 1000);
  for (int i = 0; i < 90; ++i) held.AddChunk(kChunk, 2, {ServerIndex(1), ServerIndex(2)});
  const ClusterView view = held.View();
  const RebalancePlan plan = Plan(held, view, kChunk);
  EXPECT_TRUE(plan.moves.empty());
  ASSERT_EQ(plan.blocked.size(), 1u);
  EXPECT_EQ(plan.blocked[0].server, ServerIndex(1));
  EXPECT_FALSE(plan.blocked[0].no_chunks);

  PlannerCluster foreign;  // its bytes are not ours
  foreign.AddServer(kChunk * 100).used_bytes = kChunk * 90;
  foreign.AddServer(kChunk * 100);
  foreign.AddChunk(kChunk, 1, {ServerIndex(1)});
  const ClusterView foreign_view = foreign.View();
  const RebalancePlan foreign_plan = Plan(foreign, foreign_view, kChunk);
  EXPECT_EQ(foreign_plan.moves.size(), 1u);
  ASSERT_EQ(foreign_plan.blocked.size(), 1u);
  EXPECT_TRUE(foreign_plan.blocked[0].no_chunks);
}

TEST(MoveChooserTest, ChunksThatAreShortOfReplicasAreLeftToRepair) {
  constexpr uint64_t kChunk = MiB(64);
  PlannerCluster cluster;
  cluster.AddServer(kChunk * 100);
  cluster.AddServer(kChunk * 100);
  for (int i = 0; i < 90; ++i) cluster.AddChunk(kChunk, 2, {ServerIndex(1)});
  const ClusterView view = cluster.View();
  EXPECT_TRUE(Plan(cluster, view, kChunk).moves.empty());
}

TEST(MoveChooserTest, NoMoreMovesThanAllowed) {
  constexpr uint64_t kChunk = MiB(64);
  PlannerCluster cluster;
  cluster.AddServer(kChunk * 100);
  cluster.AddServer(kChunk * 100);
  for (int i = 0; i < 90; ++i) cluster.AddChunk(kChunk, 1, {ServerIndex(1)});
  const ClusterView view = cluster.View();
  const RebalancePlan plan = PlanRebalance(view, {}, 7, [&](auto&& visit) {
    for (const auto& chunk : cluster.chunks) visit(cluster.Picture(view, chunk), chunk.heat);
  });
  EXPECT_EQ(plan.moves.size(), 7u);
}

// Three groups plan at once for the same servers; each sees all servers and its own chunks only.
class ManyGroupsTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kChunk = MiB(64);
  static constexpr uint64_t kGroups = 3;

  // Which group a chunk belongs to: evenly, or so that servers differ in what they hold of whom.
  void Fill(Rng& rng) {
    for (uint32_t s = 1; s <= 12; ++s) {
      const uint64_t capacity = rng.Between(300, 900);
      cluster_.AddServer(kChunk * capacity);
      const uint64_t favourite = rng.Below(kGroups);
      const uint64_t count = capacity * rng.Below(96) / 100;
      for (uint64_t i = 0; i < count; ++i) {
        cluster_.AddChunk(kChunk, 1, {ServerIndex(s)});
        group_of_.push_back(rng.OneIn(3) ? rng.Below(kGroups) : favourite);
      }
    }
  }
  std::vector<PlannedMove> PlanOf(uint64_t group, const ClusterView& view, bool shared) {
    BalanceLimits limits;
    limits.chunk_bytes = kChunk;
    const auto visit_all = [&](auto&& visit) {
      for (const auto& chunk : cluster_.chunks) {
        if (group_of_[chunk.handle.sequence() - 1] == group) {
          visit(cluster_.Picture(view, chunk), chunk.heat);
        }
      }
    };
    return PlanRebalance(view, limits, 1 << 20, visit_all, shared).moves;
  }

  PlannerCluster cluster_;
  std::vector<uint64_t> group_of_;
};

TEST_F(ManyGroupsTest, TogetherTheyEndWithinTheBandAndNobodyOvershoots) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed);
    cluster_ = {};
    group_of_.clear();
    Fill(rng);
    const ClusterView before = cluster_.View();
    BalanceLimits limits;
    limits.chunk_bytes = kChunk;
    const BalanceGoal goal = PlanBalanceGoal(before, limits);
    std::vector<PlannedMove> moves;
    for (uint64_t group = 0; group < kGroups; ++group) {
      const std::vector<PlannedMove> own = PlanOf(group, before, /*shared=*/true);
      moves.insert(moves.end(), own.begin(), own.end());
    }
    for (const PlannedMove& move : moves) {
      cluster_.Move(cluster_.Find(move.handle), move.from, move.to);
    }
    if (!goal.triggered) {
      EXPECT_TRUE(moves.empty());
      continue;
    }
    const ClusterView after = cluster_.View();
    for (size_t i = 0; i < after.size(); ++i) {
      const auto capacity = static_cast<double>(after.at(i).capacity_bytes);
      // Whole chunks, and half a one for each group.
      const double slack = 100 * (1 + kGroups / 2.0) * kChunk / capacity;
      EXPECT_NEAR(after.at(i).utilization_pct, goal.target_pct, 5 + slack);
      // Who was above the target is not emptied below the band to be filled again, and so on.
      const bool was_above = before.at(i).utilization_pct > goal.target_pct;
      const auto change = static_cast<int64_t>(after.at(i).used_bytes - before.at(i).used_bytes);
      EXPECT_GE(was_above ? -change : change, 0);
    }
    EXPECT_LE(moves.size() * kChunk, goal.bytes() + before.size() * kGroups * kChunk);
  }
}

TEST_F(ManyGroupsTest, WithoutSharingTheyWouldMoveTooMuch) {
  Rng rng(1);
  Fill(rng);
  const ClusterView before = cluster_.View();
  uint64_t moved = 0;
  for (uint64_t group = 0; group < kGroups; ++group) {
    moved += kChunk * PlanOf(group, before, /*shared=*/false).size();
  }
  BalanceLimits limits;
  limits.chunk_bytes = kChunk;
  EXPECT_GT(moved, PlanBalanceGoal(before, limits).bytes() * 3 / 2) << "the test above is no test";
}

TEST_F(ManyGroupsTest, AGroupThatHoldsEverythingPlansAsIfItWereAlone) {
  Rng rng(2);
  Fill(rng);
  group_of_.assign(group_of_.size(), 0);
  const ClusterView view = cluster_.View();
  EXPECT_EQ(PlanOf(0, view, /*shared=*/true), PlanOf(0, view, /*shared=*/false));
}

}  // namespace
}  // namespace ballast::master
