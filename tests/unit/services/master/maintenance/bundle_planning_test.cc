// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <set>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "services/master/fleet/placement.h"
#include "services/master/maintenance/erasure/bundle_planner.h"
#include "tests/support/placement_model.h"

namespace ballast::master {
namespace {

using LengthGroups = std::vector<LengthGroup>;

TEST(BundleGroupingTest, TightGroupsSkipChunksThatWouldPadTheOthers) {
  EXPECT_EQ(
      PlanTightGroups({900'000, 100'000, 99'000, 90'000, 88'000, 20'000, 20'000, 20'000}, {4, 2}),
      (LengthGroups{{1, 4}}));
}

TEST(BundleGroupingTest, LooseGroupsAreValidAndSaveSpace) {
  EXPECT_EQ(PlanLooseGroups({900'000, 800'000, 9000, 8000, 7000}, {4, 2}, 3),
            (LengthGroups{{0, 4}}));
  EXPECT_EQ(PlanLooseGroups({9000, 8000}, {4, 2}, 3), (LengthGroups{{0, 2}}));
  EXPECT_TRUE(PlanLooseGroups({9000, 8000}, {4, 2}, 2).empty());
  EXPECT_TRUE(PlanLooseGroups({9000, 8000}, {8, 3}, 4).empty());
}

TEST(BundleDrainQueueTest, TakesTheMostWastefulBundleThatIsDueOnce) {
  BundleDrainQueue queue;
  const auto add = [&](uint64_t bundle, uint8_t live) {
    queue.Add({DrainReason::kDeadMembers, live, SteadyTime(), ChunkHandle(bundle)});
  };
  const auto take_with = [&](int live_min) {
    const auto drain = queue.Take(
        [&](const BundleDrainQueue::Drain& one) { return one.live_members >= live_min; });
    return drain.has_value() ? drain->bundle.value() : 0;
  };
  for (const uint64_t bundle : {1, 2, 3}) add(bundle, 3);
  add(3, 1);
  EXPECT_EQ(take_with(2), 1u);
  add(1, 1);
  EXPECT_EQ(take_with(0), 3u);
  queue.Remove(ChunkHandle(2));
  EXPECT_EQ(take_with(0), 0u);
}

TEST(BundlePaceTest, YieldsInProportionToTheLoadUnlessClientsNeedTheSpace) {
  // In steps of 200 ms, each of which completes its batch.
  const auto working_steps = [](int requests_per_second, double yielding) {
    BundlePace pace;
    int working = 0;
    for (int step = 0; step < 1000; ++step) {
      const SteadyTime now = SteadyTime() + absl::Milliseconds(200 * step);
      pace.OnRequests(requests_per_second / 5, now);
      pace.Tick(now);
      const size_t allowed = pace.Allowance(0, yielding, now);
      for (size_t i = 0; i < allowed; ++i) pace.OnBegun(now);
      working += allowed > 0 ? 1 : 0;
    }
    return working;
  };
  EXPECT_NEAR(working_steps(2000, 1), 63, 3);
  EXPECT_GT(working_steps(200, 1), 300);
  EXPECT_EQ(working_steps(2000, 0), 1000);
  EXPECT_EQ(working_steps(0, 1), 1000);
}

TEST(BundlePaceTest, CountsDeletesListingsAndTheBytesOfTransfersAsLoad) {
  mlog::Command command;
  command.mutable_delete_object();
  EXPECT_EQ(RequestWeight(command), 1u);
  command.mutable_seal_chunks()->add_chunks()->set_length_bytes(MiB(8));
  EXPECT_EQ(RequestWeight(command), 65u);
  v1::GetObjectResponse read;
  EXPECT_EQ(RequestWeight(read), 1u);
  read.mutable_object()->set_size_bytes(GiB(100));
  EXPECT_EQ(RequestWeight(read), 257u);
  EXPECT_GT(ListingWeight("photos/"), 1u);
  EXPECT_EQ(ListingWeight(kReservedPrefix), 0u);
}

std::vector<PlacementCandidate> DisksForBundles(uint32_t count, uint32_t machines) {
  std::vector<PlacementCandidate> disks(count);
  for (uint32_t i = 0; i < count; ++i) {
    disks[i].server = ServerIndex(i + 1);
    disks[i].free_bytes = 1000;
    disks[i].domain = absl::StrCat(i % machines);
  }
  return disks;
}

TEST(BundlePlacementTest, MembersStayWhereTheyAreEvenOnFullDisks) {
  std::vector<PlacementCandidate> disks = DisksForBundles(5, 1);
  const ServerIndex a(1), b(2), c(3);
  const std::vector<ServerList> holders = {{a, b, c, ServerIndex(4)}, {a, b}, {a}};
  for (int i = 0; i < 3; ++i) disks[i].free_bytes = 0;
  Rng rng(1);
  for (int round = 0; round < 20; ++round) {
    EXPECT_EQ(PlaceBundle(nullptr, disks, holders, {1, 5, 5, 10}, rng),
              (std::vector{c, b, a, ServerIndex(4), ServerIndex(5)}));
  }
  disks[4].free_bytes = 0;
  EXPECT_TRUE(PlaceBundle(nullptr, disks, holders, {1, 5, 5, 10}, rng).empty());
}

TEST(BundlePlacementTest, StaysWithinOneCopysetAndTheLimitOfEachDomain) {
  PlacementModel model({4, 2});
  for (uint32_t i = 0; i < 300; ++i) model.AddDisk(i % 3, 100);
  const auto sets = Copysets::Of(model.registry);
  const std::vector<PlacementCandidate> disks = DisksForBundles(300, 3);
  Rng rng(1);
  for (int round = 0; round < 100; ++round) {
    std::vector<ServerList> holders(4);
    for (ServerList& list : holders)
      list = {disks[rng.Below(150)].server, disks[150 + rng.Below(150)].server};
    const std::vector<ServerIndex> placed =
        PlaceBundle(sets.get(), disks, holders, {1, 6, 2, 10}, rng);
    ASSERT_EQ(std::set<ServerIndex>(placed.begin(), placed.end()).size(), 6u);
    std::map<uint32_t, int> on_machine;
    for (const ServerIndex server : placed) EXPECT_LE(++on_machine[server.value() % 3], 2);
    EXPECT_TRUE(absl::c_any_of(sets->SetsOf(placed[0]), [&](Copysets::Id set) {
      return absl::c_all_of(placed,
                            [&](ServerIndex server) { return sets->Contains(set, server); });
    }));
  }
}

TEST(BundleDrainTurnsTest, SteadyDeletesDoNotStarveTheDrainsThatADiskRemovalNeeds) {
  BundleDrainQueue queue;
  queue.Add({DrainReason::kCostlierProfile, 0, SteadyTime(), ChunkHandle(100)});
  queue.Add({DrainReason::kStalled, 0, SteadyTime(), ChunkHandle(200)});
  std::vector<uint64_t> taken;
  for (uint64_t i = 1; i <= 8; ++i) {
    queue.Add({DrainReason::kDeadMembers, 3, SteadyTime(), ChunkHandle(i)});
    taken.push_back(queue.Take([](const auto&) { return true; })->bundle.value());
  }
  EXPECT_EQ(taken, (std::vector<uint64_t>{1, 2, 3, 100, 4, 5, 6, 200}));
}

}  // namespace
}  // namespace ballast::master
