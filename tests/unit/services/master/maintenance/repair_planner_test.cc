// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/repair_planner.h"

#include "common/base/byte_units.h"
#include "gtest/gtest.h"
#include "tests/support/scaled.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/maintenance/planner_cluster.h"

namespace ballast::master {
namespace {

using ::ballast::testing::HasReason;

constexpr uint32_t kChunk = 64 << 20;
constexpr ServerIndex kNone(0);
ServerIndex S(uint32_t i) { return ServerIndex(i); }

class RepairPlannerTest : public ::testing::Test {
 protected:
  RepairPlannerTest() {
    for (int i = 0; i < 5; ++i) cluster_.AddServer(GiB(100), absl::StrCat("z", i % 3));
  }
  ServerView& Server(uint32_t i) { return cluster_.servers[i - 1]; }
  ChunkStatus Picture(const std::set<ServerIndex>& on, uint32_t wanted) {
    PlannerCluster::Chunk& chunk = cluster_.AddChunk(kChunk, wanted, on);
    view_ = cluster_.View();
    loads_ = {};
    return cluster_.Picture(view_, chunk);
  }
  absl::StatusOr<PlannedCopy> Copy(const ChunkStatus& picture) {
    return PlanCopy(view_, loads_, {}, picture, rng_);
  }

  // So many copies to a server, or from it.
  void Receive(uint32_t server, int copies) {
    for (int i = 0; i < copies; ++i) loads_.Begin(S(server), S(99), 1);
  }
  void Send(uint32_t server, int copies) {
    for (int i = 0; i < copies; ++i) loads_.Begin(S(99), S(server), 1);
  }
  SourceList Sources(const ChunkStatus& chunk) { return RankSources(chunk, kNone, loads_, {}); }

  PlannerCluster cluster_;
  ClusterView view_{{}};
  CopyLoads loads_;
  Rng rng_{1};
};

TEST_F(RepairPlannerTest, NeedsFollowFromWhatCounts) {
  EXPECT_EQ(Assess(view_, Picture({S(1), S(2), S(3)}, 3)).need, ChunkNeed::kNone);
  Server(1).live = false;
  const Assessment two = Assess(view_, Picture({S(1), S(2), S(3)}, 3));
  EXPECT_EQ(two.need, ChunkNeed::kCopy);
  EXPECT_EQ(two.urgency, 2);
  Server(2).live = false;
  EXPECT_EQ(Assess(view_, Picture({S(1), S(2), S(3)}, 3)).urgency, 1);
  Server(3).live = false;
  EXPECT_EQ(Assess(view_, Picture({S(1), S(2), S(3)}, 3)).need, ChunkNeed::kLost);
  EXPECT_EQ(Assess(view_, Picture({S(4), S(5)}, 1)).need, ChunkNeed::kTrim);
  Server(4).draining = true;
  EXPECT_EQ(Assess(view_, Picture({S(4), S(5)}, 2)).need, ChunkNeed::kDrain);
  EXPECT_EQ(Assess(view_, Picture({S(4), S(5)}, 1)).need, ChunkNeed::kLeave) << "one stays: enough";
  EXPECT_EQ(Assess(view_, Picture({S(4), S(5)}, 3)).need, ChunkNeed::kCopy);
}

TEST_F(RepairPlannerTest, OnlyTheLastReplicaAtHandDoesNotWaitForOthersThatAreAway) {
  const auto need = [&](const std::set<ServerIndex>& on, uint32_t wanted) {
    return Assess(view_, Picture(on, wanted)).need;
  };
  Server(1).away = true;
  EXPECT_EQ(need({S(1), S(2), S(3)}, 3), ChunkNeed::kNone) << "two are at hand";
  EXPECT_EQ(need({S(1), S(2)}, 2), ChunkNeed::kCopy);
  EXPECT_EQ(Assess(view_, Picture({S(1), S(2)}, 2)).urgency, 1);
  EXPECT_EQ(need({S(1), S(2), S(3)}, 2), ChunkNeed::kNone) << "no surplus before it is back";
  EXPECT_EQ(need({S(1), S(2)}, 1), ChunkNeed::kNone) << "one is enough";
  EXPECT_EQ(need({S(1)}, 1), ChunkNeed::kNone) << "there is nothing to copy from";
  EXPECT_EQ(need({S(1), S(2), S(3)}, 4), ChunkNeed::kCopy) << "that it lacks one is certain";
  Server(2).away = true;
  EXPECT_EQ(need({S(1), S(2), S(3)}, 3), ChunkNeed::kCopy);
  EXPECT_EQ(need({S(1), S(2)}, 2), ChunkNeed::kNone);
  ChunkStatus written = Picture({S(1), S(3)}, 2);
  written.replicas[1].counts = written.replicas[1].verified = false;
  written.replicas[1].expected = true;
  EXPECT_EQ(Assess(view_, written).need, ChunkNeed::kNone) << "the last one is not reported yet";
}

TEST_F(RepairPlannerTest, ACopyMayLieInTheZoneOfAServerThatIsAway) {
  Server(1).away = true;  // in z0 with 4; 2 and 5 are in z1
  Server(1).accepts = Server(3).accepts = false;
  const ChunkStatus picture = Picture({S(1), S(2)}, 2);
  for (int i = 0; i < 20; ++i) {
    ASSERT_OK_AND_ASSIGN(const PlannedCopy copy, Copy(picture));
    EXPECT_EQ(copy.target, S(4));
  }
}

TEST_F(RepairPlannerTest, ADamagedReplicaIsANeedOnlyBesideEnoughOthers) {
  ChunkStatus picture = Picture({S(1), S(2), S(3)}, 2);
  ReplicaStatus& damaged = picture.replicas.back();
  damaged.counts = damaged.verified = false;
  damaged.damaged = true;
  EXPECT_EQ(Assess(view_, picture).need, ChunkNeed::kDamaged);
  picture.wanted_replicas = 3;
  EXPECT_EQ(Assess(view_, picture).need, ChunkNeed::kCopy);
  picture.wanted_replicas = 1;
  EXPECT_EQ(Assess(view_, picture).need, ChunkNeed::kTrim);
  for (ReplicaStatus& replica : picture.replicas) replica.counts = replica.verified = false;
  EXPECT_EQ(Assess(view_, picture).need, ChunkNeed::kLost)
      << "the last one is kept, damaged or not";
}

TEST_F(RepairPlannerTest, WhatWasJustWrittenIsAwaitedNotRepaired) {
  ChunkStatus picture = Picture({S(1), S(2), S(3)}, 3);
  for (ReplicaStatus& replica : picture.replicas) {
    replica.expected = replica.counts;
    replica.counts = replica.verified = false;
  }
  EXPECT_EQ(Assess(view_, picture).need, ChunkNeed::kNone);
  picture.wanted_replicas = 4;
  EXPECT_EQ(Assess(view_, picture).need, ChunkNeed::kNone) << "no source yet";
}

TEST_F(RepairPlannerTest, TheTargetIsInANewZoneAndWithoutTheChunk) {
  Server(3).live = Server(3).accepts = false;  // z2; 1 and 4 are in z0, 2 and 5 in z1
  const ChunkStatus picture = Picture({S(1), S(3)}, 2);
  for (int i = 0; i < 50; ++i) {
    ASSERT_OK_AND_ASSIGN(const PlannedCopy copy, Copy(picture));
    EXPECT_TRUE(copy.target == S(2) || copy.target == S(5)) << copy.target;
    EXPECT_EQ(copy.trim_from, kNone);
  }
}

TEST_F(RepairPlannerTest, AServerThatHoldsItInAnyStandingIsNoTarget) {
  ChunkStatus picture = Picture({S(1), S(2), S(3), S(4)}, 5);
  for (ReplicaStatus& replica : picture.replicas) {
    if (replica.server == S(4)) replica.counts = replica.verified = false;  // bad or being trimmed
  }
  ASSERT_OK_AND_ASSIGN(const PlannedCopy copy, Copy(picture));
  EXPECT_EQ(copy.target, S(5));
  EXPECT_EQ(Sources(picture).size(), 3u);
}

TEST_F(RepairPlannerTest, VerifiedAndIdleSourcesComeFirst) {
  ChunkStatus picture = Picture({S(1), S(2), S(3)}, 4);
  picture.replicas[0].verified = false;
  Send(2, 3);
  EXPECT_EQ(Sources(picture), (SourceList{S(3), S(2), S(1)}));
}

TEST_F(RepairPlannerTest, RefusalsSayWhetherToWaitToAddServersOrSpace) {
  const ChunkStatus everywhere = Picture({S(1), S(2), S(3), S(4), S(5)}, 5);
  EXPECT_THAT(Copy(everywhere), HasReason(v1::REASON_TOO_FEW_SERVERS));
  const ChunkStatus picture = Picture({S(1)}, 2);
  for (uint32_t i = 2; i <= 5; ++i) Receive(i, 16);
  EXPECT_THAT(Copy(picture), HasReason(v1::REASON_OVERLOADED));
  loads_ = {};
  Send(1, 16);
  EXPECT_THAT(Copy(picture), HasReason(v1::REASON_OVERLOADED));
  for (uint32_t i = 2; i <= 5; ++i) Server(i).used_bytes = Server(i).capacity_bytes - 1;
  view_ = cluster_.View();
  loads_ = {};
  EXPECT_THAT(Copy(picture), HasReason(v1::REASON_NO_SPACE));
}

TEST_F(RepairPlannerTest, ADrainTrimsTheDrainingReplicaAfterwards) {
  Server(2).draining = true;
  Server(2).accepts = false;
  const ChunkStatus picture = Picture({S(1), S(2)}, 2);
  ASSERT_OK_AND_ASSIGN(const PlannedCopy copy, Copy(picture));
  EXPECT_EQ(copy.trim_from, S(2));
  EXPECT_NE(copy.target, S(2));
}

TEST_F(RepairPlannerTest, EvenBothHoldersMayBeDrained) {
  Server(1).draining = Server(2).draining = true;
  Server(1).accepts = Server(2).accepts = false;
  ChunkStatus picture = Picture({S(1), S(2)}, 2);
  ASSERT_OK_AND_ASSIGN(const PlannedCopy first, Copy(picture));
  EXPECT_EQ(first.trim_from, S(1));
  PlannerCluster::Chunk& chunk = cluster_.chunks.back();
  cluster_.Move(chunk, first.trim_from, first.target);
  picture = cluster_.Picture(view_, chunk);
  ASSERT_OK_AND_ASSIGN(const PlannedCopy second, Copy(picture));
  EXPECT_EQ(second.trim_from, S(2));
  cluster_.Move(chunk, second.trim_from, second.target);
  EXPECT_EQ(Assess(view_, cluster_.Picture(view_, chunk)).need, ChunkNeed::kNone);
}

TEST_F(RepairPlannerTest, SurplusGoesFromTheFullestServerThatSharesAZone) {
  Server(3).used_bytes = GiB(99);  // alone in z2
  Server(4).used_bytes = GiB(50);  // shares z0 with 1
  const ChunkStatus picture = Picture({S(1), S(3), S(4)}, 2);
  EXPECT_EQ(ChooseSurplus(view_, picture), S(4));
  const ChunkStatus apart = Picture({S(1), S(2), S(3)}, 2);
  EXPECT_EQ(ChooseSurplus(view_, apart), S(3)) << "no zone has two: the fullest";
}

TEST_F(RepairPlannerTest, ReplicasThatShareAZoneSpreadWhereThereIsRoom) {
  const std::set<ServerIndex> shared = {S(1), S(3), S(4)};  // z0, z2, z0; z1 has 2 and 5
  ChunkStatus picture = Picture(shared, 3);
  EXPECT_EQ(Assess(view_, picture).need, ChunkNeed::kSpread);
  ASSERT_OK_AND_ASSIGN(const PlannedCopy copy, Copy(picture));
  EXPECT_TRUE(copy.target == S(2) || copy.target == S(5));
  EXPECT_TRUE(copy.trim_from == S(1) || copy.trim_from == S(4));
  Receive(2, 16);
  Receive(5, 16);
  EXPECT_THAT(Copy(picture), HasReason(v1::REASON_OVERLOADED)) << "it waits for them";
  Server(2).used_bytes = Server(2).capacity_bytes;
  Server(5).accepts = false;
  EXPECT_EQ(Assess(view_, Picture(shared, 3)).need, ChunkNeed::kNone) << "no room elsewhere";
  EXPECT_EQ(Assess(view_, Picture({S(1), S(2), S(3)}, 3)).need, ChunkNeed::kNone);
}

// Thousands of servers whose zones were drawn anew: every chunk ends in as many zones as it can,
// and each move adds one, so that there are never more moves than replicas.
TEST_F(RepairPlannerTest, SpreadingEndsAndNeverGoesInCircles) {
  cluster_.servers.clear();
  for (int i = 0; i < 3000; ++i) {
    ServerView& server = cluster_.AddServer(GiB(100), absl::StrCat("z", rng_.Below(4)));
    server.accepts = rng_.Below(10) > 0;
    if (rng_.Below(4) == 0) server.used_bytes = server.capacity_bytes;
  }
  for (uint64_t i = 0; i < ::ballast::testing::Scaled(100, 500); ++i) {
    std::set<ServerIndex> on;
    while (on.size() < 3) on.insert(S(static_cast<uint32_t>(1 + rng_.Below(3000))));
    ChunkStatus picture = Picture(on, 3);
    PlannerCluster::Chunk& chunk = cluster_.chunks.back();
    size_t zones = cluster_.Zones(chunk).size();
    while (Assess(view_, picture).need == ChunkNeed::kSpread) {
      ASSERT_OK_AND_ASSIGN(const PlannedCopy copy, Copy(picture));
      cluster_.Move(chunk, copy.trim_from, copy.target);
      ASSERT_EQ(cluster_.Zones(chunk).size(), ++zones);
      view_ = cluster_.View();
      picture = cluster_.Picture(view_, chunk);
    }
    EXPECT_EQ(zones, 3u);
  }
}

TEST_F(RepairPlannerTest, TargetsAreDrawnByFreeSpace) {
  for (uint32_t i = 2; i <= 5; ++i) Server(i).zone = "z0";
  Server(2).used_bytes = GiB(90);  // 10 free, the others 100
  const ChunkStatus picture = Picture({S(1)}, 2);
  int to_full = 0;
  for (int i = 0; i < 3000; ++i) {
    ASSERT_OK_AND_ASSIGN(const PlannedCopy copy, Copy(picture));
    to_full += copy.target == S(2);
  }
  EXPECT_NEAR(to_full, 3000 * 10 / 310, 40);
}

}  // namespace
}  // namespace ballast::master
