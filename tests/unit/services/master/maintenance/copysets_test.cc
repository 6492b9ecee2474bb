// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/copysets.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/types/error.h"
#include "gtest/gtest.h"
#include "tests/support/placement_model.h"

namespace ballast::master {
namespace {

// The disks go to the machines in turn.
void GrowModel(PlacementModel& model, uint32_t disks, uint32_t machines, uint64_t pieces = 100) {
  for (auto i = static_cast<uint32_t>(model.disks.size()); i < disks; ++i)
    model.AddDisk(i % machines, pieces);
}

TEST(CopysetsTest, CoverLessThanOnePercentOfTheTriplesOfAThousandDisks) {
  for (const uint32_t machines : {1, 3, 12, 100, 1000}) {
    PlacementModel model({4, 2});
    GrowModel(model, 1000, machines);
    const auto sets = Copysets::Of(model.registry);
    size_t triples = 0;
    for (const auto& set : sets->members())
      triples += set.size() * (set.size() - 1) * (set.size() - 2);
    EXPECT_LT(triples, 1000u * 999 * 998 / 100) << machines;
  }
}

TEST(CopysetsTest, GrowthByOneOnlySplitsAFewSets) {
  PlacementModel model({4, 2});
  GrowModel(model, 119, 20);
  EXPECT_EQ(Copysets::Of(model.registry), nullptr);
  GrowModel(model, 120, 20);
  for (uint32_t disks = 120; disks < 260; ++disks) {
    const auto before = Copysets::Of(model.registry);
    GrowModel(model, disks + 1, 20);
    const auto after = Copysets::Of(model.registry);
    uint32_t changed = 0;
    for (uint32_t disk = 1; disk <= disks; ++disk) {
      for (uint32_t layer = 0; layer < Copysets::kLayers; ++layer) {
        const uint32_t old_node = before->SetsOf(ServerIndex(disk))[layer] / Copysets::kLayers;
        const uint32_t node = after->SetsOf(ServerIndex(disk))[layer] / Copysets::kLayers;
        ASSERT_TRUE(node == old_node || node / 2 == old_node);
        changed += node == old_node ? 0 : 1;
      }
    }
    EXPECT_LT(changed, disks * Copysets::kLayers / 5);
  }
}

TEST(CopysetsTest, AReplacementInheritsTheSetsAndARemovalChangesNoOthers) {
  PlacementModel model({4, 2});
  GrowModel(model, 300, 10);
  const auto before = Copysets::Of(model.registry);
  model.Replace(ServerIndex(17));
  model.registry.mutable_servers(0)->set_state(v1::SERVER_STATE_REMOVED);
  model.registry.mutable_servers(5)->set_address("elsewhere:2");
  const auto after = Copysets::Of(model.registry);
  EXPECT_EQ(after->SetsOf(ServerIndex(301)), before->SetsOf(ServerIndex(17)));
  for (uint32_t i = 1; i <= 300; ++i)
    ASSERT_EQ(after->SetsOf(ServerIndex(i)), before->SetsOf(ServerIndex(i)));
}

// Other sets would move most data of every large cluster.
TEST(CopysetsTest, AreTheSameInEveryRelease) {
  PlacementModel model({4, 2});
  GrowModel(model, 850, 30);
  const auto sets = Copysets::Of(model.registry);
  uint32_t digest = 0;
  for (const ServerView& disk : model.disks) {
    for (const Copysets::Id set : sets->SetsOf(disk.server)) digest = digest * 31 + set;
  }
  EXPECT_EQ(digest, 562023192u);
}

TEST(CopysetsTest, TheSurplusReplicaIsTheOneOutsideTheSet) {
  PlacementModel model({1, 2});
  GrowModel(model, 250, 250);
  model.Write(20);
  const ClusterView view = model.View();
  for (size_t i = 0; i < model.chunks.size(); ++i) {
    std::vector<ServerIndex>& holders = model.chunks[i];
    holders.push_back(
        absl::c_find_if(model.disks, [](const auto& d) { return d.used_bytes == 0; })->server);
    std::erase(holders, ChooseSurplus(view, model.StatusOf(view, i, 0)));
  }
  EXPECT_EQ(model.CountScattered(), 0u);
}

struct CopysetCase {
  ErasureProfile profile;
  uint32_t machines;
};

class CopysetPlanningTest : public ::testing::TestWithParam<CopysetCase> {
 protected:
  static uint32_t width() { return GetParam().profile.fragments(); }
  void Grow(uint32_t disks, uint64_t pieces = 100) {
    GrowModel(model_, disks, GetParam().machines, pieces);
  }
  void Write(size_t pieces) { ASSERT_EQ(model_.Write(pieces / width()), pieces / width()); }
  void ExpectSpread() {
    const uint32_t most = model_.View().FragmentsPerDomain(width());
    for (const auto& holders : model_.chunks) {
      std::map<std::string, uint32_t> counts;
      for (const ServerIndex server : holders)
        ASSERT_LE(++counts[model_.disk(server).domain], most);
    }
  }
  void ExpectConfined() {
    EXPECT_EQ(model_.CountScattered(), 0u);
    ExpectSpread();
  }

  PlacementModel model_{GetParam().profile};
};

TEST_P(CopysetPlanningTest, UnequalDisksFillTogether) {
  Grow(168, 30);
  Grow(252, 120);
  Write((168 * 30 + 84 * 120) * 85 / 100);
  ExpectConfined();
  Write((168 * 30 + 84 * 120) * 10 / 100);
  for (const ServerView& disk : model_.disks) EXPECT_GT(disk.fill_pct(), 70);
}

TEST_P(CopysetPlanningTest, RepairsAndDrainsStayInTheSets) {
  Grow(300);
  Write(6000);
  for (uint32_t i = 1; i <= 10; ++i) model_.Replace(ServerIndex(i));
  model_.disk(ServerIndex(11)).draining = true;
  model_.Evacuate(ServerIndex(11));
  ExpectConfined();
}

TEST_P(CopysetPlanningTest, ARepairWaitsForABusySetAndLeavesAFullOne) {
  Grow(300);
  model_.Write(1);
  std::vector<ServerIndex> holders = model_.chunks[0];
  const ServerIndex lost = holders[0];
  model_.SetAlive(lost, false);
  const ClusterView view = model_.View();
  CopyLoads loads;
  for (ServerView& disk : model_.disks) {
    holders[0] = disk.server;
    if (PlacementModel::IsScattered(*view.copysets(), holders)) continue;
    loads.Begin(disk.server, lost, CopySlots().incoming_bytes_max);
    disk.used_bytes = disk.capacity_bytes;
  }
  EXPECT_EQ(ReasonOf(PlanCopy(view, loads, {}, model_.StatusOf(view, 0, 0), model_.rng).status()),
            v1::REASON_OVERLOADED);
  ChunkStatus critical = model_.StatusOf(view, 0, 0);
  for (uint32_t i = 1; i < GetParam().profile.parity; ++i) {
    (critical.stripe ? critical.stripe->holders[i].replica : critical.replicas[i]).away = true;
  }
  EXPECT_TRUE(PlanCopy(view, loads, {}, critical, model_.rng).ok()) << "a last copy does not wait";
  model_.Evacuate(lost);
  EXPECT_EQ(model_.CountScattered(), 1u);
  ExpectSpread();
}

TEST_P(CopysetPlanningTest, AWriteUsesAnyDisksIfNoSetHasSpace) {
  Grow(252);
  model_.uses_copysets = false;
  while (model_.CountScattered() == 0) model_.Write(1);
  model_.uses_copysets = true;
  for (ServerView& disk : model_.disks) {
    if (!absl::c_linear_search(model_.chunks.back(), disk.server))
      disk.used_bytes = disk.capacity_bytes;
  }
  EXPECT_EQ(model_.Write(3), 3u);
  EXPECT_EQ(model_.Gather(), 0u);
}

TEST_P(CopysetPlanningTest, RebalancingFillsOneNewDiskAndRelievesAnOverfullOne) {
  Grow(252);
  Write(12600);
  Grow(253);
  model_.disks[7].capacity_bytes = model_.disks[7].used_bytes / 2;
  model_.Rebalance();
  ExpectConfined();
  EXPECT_GT(model_.disks.back().fill_pct(), 30);
  EXPECT_LE(model_.disks[7].fill_pct(), 100);
}

TEST_P(CopysetPlanningTest, OlderChunksAreGatheredWithEachPieceMovingAtMostOnce) {
  Grow(96);
  Write(2000);
  for (const uint32_t disks : {132, 252}) {
    Grow(disks);
    const size_t scattered = model_.CountScattered();
    EXPECT_LT(model_.Gather(), scattered * (width() - 1));
    ExpectConfined();
  }
}

TEST_P(CopysetPlanningTest, ANearlyFullClusterGathersToo) {
  Grow(252);
  model_.uses_copysets = false;
  model_.Write(20);
  model_.uses_copysets = true;
  ASSERT_GT(model_.CountScattered(), 0u);
  for (ServerView& disk : model_.disks) disk.used_bytes = disk.capacity_bytes / 100 * 99;
  EXPECT_EQ(model_.Gather(), 0u);
  for (ServerView& disk : model_.disks) disk.used_bytes = disk.capacity_bytes / 100 * 93;
  model_.Gather();
  EXPECT_EQ(model_.CountScattered(), 0u);
}

INSTANTIATE_TEST_SUITE_P(Layouts, CopysetPlanningTest,
                         ::testing::Values(CopysetCase{{1, 2}, 3}, CopysetCase{{1, 2}, 28},
                                           CopysetCase{{4, 2}, 3}, CopysetCase{{4, 2}, 28},
                                           CopysetCase{{8, 3}, 12}));

}  // namespace
}  // namespace ballast::master
