// SPDX-License-Identifier: Apache-2.0
// The groups of masters while machines join, leave and fail, and supervisors crash.
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sim/group_world.h"
#include "tests/sim/seeds.h"
#include "tests/support/scaled.h"

namespace ballast::standalone {
namespace {

using Kind = GroupStep::Kind;
using ::ballast::testing::Scaled;

void ForEachSeed(uint64_t usual, uint64_t full, void (*run)(uint64_t)) {
  const auto [first, last] = ::ballast::testing::SimSeeds(1, Scaled(usual, full));
  for (uint64_t seed = first; seed <= last && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("BALLAST_SIM_SEEDS=", seed));
    run(seed);
  }
}

// With no zones, each machine is its own.
std::string Rack(uint64_t number, uint64_t zones) {
  return zones == 0 ? "" : absl::StrCat("rack", number % zones);
}

uint32_t AnyActive(GroupWorld& world) {
  const std::vector<uint32_t> active = world.ActiveNodes();
  return active[world.rng.Below(active.size())];
}

// Half of the time one that has a seat, since most machines of a large cluster have none.
uint32_t AnyVictim(GroupWorld& world) {
  const auto& groups = world.layout().groups();
  if (groups.empty() || world.rng.OneIn(2)) return AnyActive(world);
  const auto& seats = groups[static_cast<int>(world.rng.Below(groups.size()))].seats();
  return seats.empty() ? AnyActive(world) : seats[static_cast<int>(world.rng.Below(seats.size()))];
}

void Rest(GroupWorld& world) {
  world.RestartAll();
  world.Settle();
  world.CheckSettled();
}

void GrowTo(GroupWorld& world, size_t machines, uint64_t zones = 0) {
  for (size_t count = world.ActiveNodes().size(); count < machines; ++count) {
    world.Join(Rack(count, zones));
  }
  Rest(world);
}

TEST(GroupSimTest, GroupsFormAtSixMachinesEachAndMergeBelowFive) {
  GroupWorld world(1);
  for (size_t machines = 2; machines <= 24; ++machines) {
    GrowTo(world, machines);
    EXPECT_EQ(world.groups(), std::max<size_t>(1, machines / 6)) << machines;
    EXPECT_EQ(world.layout().version() == 0, machines < 12) << machines;
  }
  for (size_t machines = 23; machines >= 3; --machines) {
    world.Remove(AnyVictim(world));
    Rest(world);
    EXPECT_EQ(world.groups(), std::max<size_t>(1, machines / 5)) << machines;
  }
  EXPECT_EQ(world.steps[Kind::kJoin], 3);
  EXPECT_EQ(world.steps[Kind::kLeave], 3);
  GrowTo(world, 12);
  EXPECT_EQ(world.layout().groups(1).group_id(), 5U);
}

TEST(GroupSimTest, MachinesThatComeAndGoAtAThresholdMoveNoShard) {
  for (const uint64_t zones : {0, 3, 5}) {
    GroupWorld world(zones, Rack(0, zones));
    while (world.groups() < 3 && !HasFailure()) {
      GrowTo(world, world.ActiveNodes().size() + 1, zones);
    }
    for (uint64_t round = 0; round < 10; ++round) {
      const uint32_t node = AnyActive(world);
      world.Remove(node);
      Rest(world);
      world.Join(world.ZoneOf(node));
      Rest(world);
    }
    EXPECT_EQ(world.steps[Kind::kJoin], 2) << zones;
    EXPECT_EQ(world.steps[Kind::kLeave], 0) << zones;
  }
}

TEST(GroupSimTest, AFewMachinesInNewZonesMergeNothing) {
  GroupWorld world(1, "rack0");
  GrowTo(world, 24, 3);
  ASSERT_EQ(world.groups(), 4U);
  for (int round = 0; round < 4; ++round) {
    EXPECT_EQ(world.Crowding(), 2U);
    world.Join("rack3");
    world.Join("rack4");
    Rest(world);
    EXPECT_EQ(world.groups(), 4U);
  }
  EXPECT_EQ(world.Crowding(), 1U);
  EXPECT_EQ(world.steps[Kind::kLeave], 0);
}

TEST(GroupSimTest, TheGroupsRegainFiveVotersWhileAZoneIsDownAndSpreadAgainAfterwards) {
  GroupWorld world(1, "rack0");
  GrowTo(world, 30, 3);
  world.fixed = 3;
  Rest(world);
  world.checks_survival = false;
  for (const uint32_t node : world.ActiveNodes()) {
    if (world.ZoneOf(node) == "rack0") world.Kill(node);
  }
  world.Settle();
  for (const v1::GroupLayout::Group& group : world.layout().groups()) {
    EXPECT_EQ(world.Voters(group.group_id()).size(), 5U);
    for (const uint32_t node : world.Voters(group.group_id())) {
      EXPECT_NE(world.ZoneOf(node), "rack0");
    }
  }
  Rest(world);
  EXPECT_EQ(world.groups(), 3U);
  EXPECT_EQ(world.Crowding(), 2U);
}

TEST(GroupSimTest, SparesThatCannotChangeTheirGroupDoNotBlockASeat) {
  for (const uint64_t zones : {0, 1, 3}) {
    GroupWorld world(zones, Rack(0, zones));
    world.fixed = 2;
    GrowTo(world, 12, zones);
    ASSERT_EQ(world.groups(), 2U);
    const uint32_t lost = world.Voters(2).front();
    for (const uint32_t node : world.ActiveNodes()) world.stuck.insert(node);
    world.stuck.insert(world.Join(world.ZoneOf(lost)));
    world.stuck.insert(world.Join(world.ZoneOf(lost)));
    const uint32_t healthy = world.Join(world.ZoneOf(lost));
    world.checks_survival = false;
    world.Kill(lost);
    world.Settle();
    EXPECT_THAT(world.Voters(2),
                ::testing::AllOf(::testing::SizeIs(5), ::testing::Contains(healthy)))
        << zones;
  }
}

void Churn(GroupWorld& world, uint64_t zones, bool fails) {
  world.checks_survival = !fails;
  for (uint64_t event = world.rng.Between(1, 12); event > 0; --event) {
    const uint64_t choice = world.rng.Below(fails ? 20 : 12);
    const bool may_shrink = world.ActiveNodes().size() > 3;
    if (choice < 7) {
      world.Join(Rack(world.rng.Next(), zones));
    } else if (choice < 11 && may_shrink) {
      world.Remove(AnyActive(world));
    } else if (choice == 11) {
      world.fixed = world.rng.OneIn(2) ? 0 : static_cast<uint32_t>(world.rng.Between(1, 6));
    } else if (choice >= 18) {
      world.LoseMetadata(AnyVictim(world));
    } else if (choice >= 12) {
      world.Kill(AnyVictim(world));
    }
    world.Run(static_cast<int>(world.rng.Below(12)));
  }
  if (fails && world.rng.OneIn(2)) world.Settle();
  Rest(world);
}

TEST(GroupSimTest, SmallClustersSettleAfterAnyChanges) {
  ForEachSeed(12, 110, [](uint64_t seed) {
    const uint64_t zones = seed % 8;
    GroupWorld world(seed, Rack(0, zones));
    GrowTo(world, world.rng.Between(3, 26), zones);
    for (int round = 0; round < 10; ++round) Churn(world, zones, /*fails=*/world.rng.OneIn(2));
  });
}

TEST(GroupSimTest, FiveHundredMachinesJoinFailAndLeave) {
  ForEachSeed(1, 4, [](uint64_t seed) {
    const uint64_t zones = std::vector<uint64_t>{0, 10, 3, 4}[seed % 4];
    GroupWorld world(seed, Rack(0, zones));
    for (size_t count = 1; count < 500; ++count) {
      world.Join(Rack(count, zones));
      world.Run(static_cast<int>(world.rng.Below(3)));
    }
    Rest(world);
    ASSERT_EQ(world.groups(), 16U);
    EXPECT_EQ(world.steps[Kind::kJoin], 15);
    EXPECT_EQ(world.Crowding(), zones == 3 || zones == 4 ? 2U : 1U);

    world.checks_survival = false;
    for (int failure = 0; failure < 60; ++failure) {
      failure % 6 == 0 ? world.LoseMetadata(AnyVictim(world)) : world.Kill(AnyVictim(world));
      world.Run(2);
    }
    world.Settle();
    EXPECT_GT(world.steps[Kind::kSeat], 15 * 4 + 10);
    Rest(world);
    EXPECT_EQ(world.steps[Kind::kLeave], 0);

    // Zone by zone in turn, so that no zone empties before the end.
    world.checks_survival = true;
    for (uint32_t node = 1; node <= 497; ++node) {
      world.Remove(node);
      world.Run(static_cast<int>(world.rng.Below(3)));
    }
    Rest(world);
    EXPECT_EQ(world.groups(), 1U);
    EXPECT_EQ(world.steps[Kind::kJoin], 15);
    EXPECT_EQ(world.steps[Kind::kLeave], 15);
  });
}

}  // namespace
}  // namespace ballast::standalone
