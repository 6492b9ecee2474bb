// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <vector>

#include "gmock/gmock.h"
#include "tests/support/placement_model.h"
#include "tests/unit/services/master/leader/stripe_world.h"

namespace ballast::master {
namespace {

class CopysetLeaderTest : public StripeWorld {
 protected:
  CopysetLeaderTest() : StripeWorld(RepairLimits()) { StartServers(Copysets::kDisksMin); }

  void SupportStripes() { sim_.RunFor(absl::Seconds(10)); }
  bool IsScattered(const std::vector<ServerIndex>& disks) {
    return PlacementModel::IsScattered(*leader().fleet.copysets(), disks);
  }
  std::vector<ServerIndex> HoldersOf(uint64_t first, uint64_t count) {
    std::vector<ServerIndex> disks;
    for (uint64_t i = first; i < first + count; ++i) {
      for (const uint32_t disk : Holders(TestMachine::Handle(i))) disks.emplace_back(disk);
    }
    return disks;
  }
};

TEST_F(CopysetLeaderTest, PlacesWritesInSetsWithoutAvoidedDisks) {
  SupportStripes();
  const PlacementRequest request{100, 3, 2, 1 << 20, {server(1).id()}};
  for (const auto& placed :
       {leader().PlaceChunks(request).value(), leader().PlaceStripes(request, {4, 2})}) {
    ASSERT_EQ(placed.size(), 100u);
    for (const Placement& placement : placed) {
      std::vector<ServerIndex> disks;
      for (const v1::ReplicaLocation& disk : placement) disks.emplace_back(disk.server_index());
      EXPECT_FALSE(IsScattered(disks));
      EXPECT_FALSE(absl::c_linear_search(disks, ServerIndex(1)));
    }
  }
}

TEST_F(CopysetLeaderTest, ConvertsIntoASet) {
  for (auto& disk : servers_) disk->obeys = false;
  StoreReplicated();
  SupportStripes();
  for (int i = 0; i < 120 && Replicates() < 6; ++i) sim_.RunFor(absl::Seconds(1));
  std::vector<ServerIndex> disks;
  for (auto& disk : servers_) {
    if (absl::c_any_of(disk->commands, [](const auto& c) { return c.has_replicate(); }))
      disks.push_back(disk->index());
  }
  ASSERT_EQ(disks.size(), 6u);
  EXPECT_FALSE(IsScattered(disks));
}

TEST_F(CopysetLeaderTest, GathersOnlyWithAutomaticRebalancingAndAcrossAChangeOfLeader) {
  const uint64_t stripe = StoreStripe();
  uint32_t third = 3;
  while (!IsScattered({ServerIndex(1), ServerIndex(2), ServerIndex(third)})) ++third;
  const uint64_t replicated = Store({1, 2, third}).handle.sequence();
  ASSERT_TRUE(IsScattered(HoldersOf(stripe, 6)));
  sim_.RunFor(absl::Seconds(70));
  EXPECT_EQ(Replicates(), 0u);

  settings_.set_rebalance_auto(1);
  SetRegistry();
  ASSERT_TRUE(sim_.RunUntilTrue([&] { return Replicates() > 0; }, absl::Minutes(1)));
  LeadAnew();
  for (auto& disk : servers_) disk->Connect();
  sim_.RunFor(absl::Minutes(3));
  EXPECT_EQ(HoldersOf(stripe, 6).size(), 6u);
  EXPECT_FALSE(IsScattered(HoldersOf(stripe, 6)));
  EXPECT_EQ(HoldersOf(replicated, 1).size(), 3u);
  EXPECT_FALSE(IsScattered(HoldersOf(replicated, 1)));
}

TEST_F(CopysetLeaderTest, FailedGatheringIsNotARepairAndStopPausesIt) {
  uint32_t third = 3;
  while (!IsScattered({ServerIndex(1), ServerIndex(2), ServerIndex(third)})) ++third;
  Store({1, 2, third});
  for (auto& disk : servers_) disk->refusals[v1::Command::kReplicate] = v1::REASON_COPY_FAILED;
  settings_.set_rebalance_auto(1);
  SetRegistry();
  sim_.RunFor(absl::Minutes(5));
  EXPECT_THAT(leader().report.State(0).stuck(),
              ::testing::ElementsAre(::testing::StartsWith("rebalancing into copysets")));
  EXPECT_TRUE(leader().repair.blocked().empty());

  leader().rebalance.Stop();
  sim_.RunFor(absl::Seconds(30));
  const size_t attempts = Replicates();
  sim_.RunFor(absl::Seconds(70));
  EXPECT_EQ(Replicates(), attempts);
  EXPECT_EQ(leader().report.State(0).stuck_size(), 0);

  leader().rebalance.Start();
  EXPECT_TRUE(sim_.RunUntilTrue([&] { return Replicates() > attempts; }, absl::Minutes(3)));
}

}  // namespace
}  // namespace ballast::master
