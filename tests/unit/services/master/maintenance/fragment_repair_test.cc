// SPDX-License-Identifier: Apache-2.0
// How the repair planner, the rebalancer and the copy scheduler treat the fragments of a stripe.
#include <map>
#include <set>

#include "services/master/maintenance/balance/rebalance_episode.h"
#include "services/master/maintenance/repair/copy_scheduler.h"
#include "services/master/maintenance/repair/repair_planner.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/maintenance/fake_copy_view.h"
#include "tests/unit/services/master/maintenance/planner_cluster.h"

namespace ballast::master {
namespace {

using ::ballast::testing::HasReason;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr StripeLayout kRepairedStripe{10, {4, 2}};
ChunkHandle FragmentHandle(uint32_t index) { return ChunkHandle(ShardId(0), 10 + index); }

// Eight servers of one domain. Fragment i of a 4+2 stripe is on server i + 1.
class FragmentRepairTest : public ::testing::Test {
 protected:
  FragmentRepairTest() {
    for (int i = 0; i < 8; ++i) cluster_.AddServer(GiB(100)).alive = true;
    table_.Insert(1, {MiB(4), Crc32c{1}, 3}, {});
    for (uint32_t i = 0; i < 6; ++i) {
      table_.Insert(10 + i, {MiB(1), Crc32c{i}, 1}, {ServerIndex(i + 1)});
      Report(i, i + 1);
    }
    table_.SetStripe(1, kRepairedStripe);
  }

  ServerView& Server(uint32_t number) { return cluster_.servers[number - 1]; }
  void Kill(uint32_t number) { Server(number).live = Server(number).accepts = false; }
  // One letter for each server.
  void SetDomains(absl::string_view letters) {
    for (size_t i = 0; i < letters.size(); ++i) cluster_.servers[i].domain = letters[i];
  }
  void Report(uint32_t index, uint32_t server, uint8_t flags = ChunkRecord::kLive) {
    table_.Update(10 + index,
                  [&](ChunkRecord& record) { record.SetLiveFlags(ServerIndex(server), flags); });
  }
  ChunkStatus Status(uint32_t index) {
    view_ = cluster_.View();
    return StatusOfChunk(view_, {&known_, nullptr, &table_}, FragmentHandle(index),
                         *table_.Get(10 + index));
  }
  Assessment Assessed(uint32_t index) { return Assess(view_, Status(index)); }
  absl::StatusOr<PlannedCopy> Plan(uint32_t index) {
    return PlanCopy(view_, loads_, {}, Status(index), rng_);
  }
  // All that many plans choose.
  std::set<uint32_t> Targets(uint32_t index) {
    std::set<uint32_t> targets;
    for (int i = 0; i < 50; ++i) targets.insert(Plan(index).value().target.value());
    return targets;
  }

  PlannerCluster cluster_;
  ChunkTable table_;
  std::vector<bool> known_ = std::vector<bool>(9, true);
  ClusterView view_{{}};
  CopyLoads loads_;
  Rng rng_{1};
};

TEST_F(FragmentRepairTest, UrgencyIsThatOfReplicasWhichSurviveAsManyLosses) {
  EXPECT_EQ(Assessed(0).need, ChunkNeed::kNone);
  Kill(1);
  EXPECT_EQ(Assessed(0).need, ChunkNeed::kCopy);
  EXPECT_EQ(Assessed(0).urgency, 2);
  EXPECT_EQ(Assessed(1).need, ChunkNeed::kNone);
  Server(6).away = true;
  EXPECT_EQ(Assessed(0).urgency, 1);
  EXPECT_EQ(Assessed(5).need, ChunkNeed::kNone) << "a restart begins no rebuild";
  Kill(6);
  EXPECT_EQ(Assessed(5).need, ChunkNeed::kCopy);
  EXPECT_EQ(Assessed(5).urgency, 1);
}

TEST_F(FragmentRepairTest, ADoubledFragmentDoesNotMakeUpForAMissingOne) {
  Report(1, 7);
  Kill(1);
  EXPECT_EQ(Assessed(0).need, ChunkNeed::kCopy);
  EXPECT_EQ(Assessed(0).urgency, 2);
  Kill(3);
  Kill(4);
  EXPECT_EQ(Assessed(0).need, ChunkNeed::kLost) << "four files, but three fragments";
}

TEST_F(FragmentRepairTest, WithFewerThanKFragmentsTheRestIsKeptAndUnreportedOnesAreAwaited) {
  Kill(1);
  Kill(2);
  known_[3] = false;
  EXPECT_EQ(Assessed(0).need, ChunkNeed::kNone);
  Kill(3);
  EXPECT_EQ(Assessed(0).need, ChunkNeed::kLost);
  for (const uint32_t index : {3, 4, 5}) EXPECT_EQ(Assessed(index).need, ChunkNeed::kNone);
}

TEST_F(FragmentRepairTest, SurplusIsPerFragmentAndTheCrowdedReplicaGoes) {
  SetDomains("abcdefag");
  Report(1, 7);  // beside fragment 0
  Server(2).used_bytes = GiB(90);
  EXPECT_EQ(Assessed(1).need, ChunkNeed::kTrim);
  EXPECT_EQ(ChooseSurplus(view_, Status(1)), ServerIndex(7));
  EXPECT_NE(Assessed(0).need, ChunkNeed::kTrim);
}

TEST_F(FragmentRepairTest, ARebuildGoesToAServerWithoutASiblingAndInADomainWithRoom) {
  Kill(1);
  EXPECT_THAT(Targets(0), ElementsAre(7, 8));
  SetDomains("aabbccba");
  EXPECT_THAT(Targets(0), ElementsAre(8));
  for (int i = 0; i < 100; ++i) loads_.Begin(ServerIndex(8), ServerIndex(99), GiB(1));
  EXPECT_THAT(Plan(0), HasReason(v1::REASON_OVERLOADED)) << "the right domain is waited for";
  Kill(8);
  EXPECT_THAT(Targets(0), ElementsAre(7)) << "a crowded domain is better than no fragment";
  Kill(7);
  EXPECT_THAT(Plan(0), HasReason(v1::REASON_TOO_FEW_SERVERS));
}

TEST_F(FragmentRepairTest, ADamagedFragmentIsKeptAndMayBeRebuiltInPlace) {
  Report(2, 3, ChunkRecord::kCorrupt);
  EXPECT_EQ(Assessed(2).need, ChunkNeed::kCopy);
  EXPECT_THAT(Targets(2), ElementsAre(3, 7, 8));
  Report(2, 7);
  EXPECT_EQ(Assessed(2).need, ChunkNeed::kDamaged) << "only now may it be deleted";
}

TEST_F(FragmentRepairTest, ADrainCopiesTheFragmentAndDoesNotDecodeIt) {
  Server(2).draining = true;
  EXPECT_EQ(Assessed(1).need, ChunkNeed::kDrain);
  EXPECT_EQ(Plan(1).value().trim_from, ServerIndex(2));
  EXPECT_THAT(RankSources(Status(1), ServerIndex(7), loads_, {}), ElementsAre(ServerIndex(2)));
}

TEST_F(FragmentRepairTest, FragmentsThatCrowdADomainAreSpreadIfThereIsABetterPlace) {
  SetDomains("aaabbcca");
  EXPECT_EQ(Assessed(0).need, ChunkNeed::kSpread);
  EXPECT_EQ(Assessed(3).need, ChunkNeed::kNone);
  EXPECT_THAT(Targets(0), ElementsAre(7));
  EXPECT_EQ(Plan(0).value().trim_from, ServerIndex(1));
  Kill(7);
  EXPECT_EQ(Assessed(0).need, ChunkNeed::kNone);
}

TEST_F(FragmentRepairTest, RebalancingNeverMovesAFragmentBesideTooManySiblings) {
  const auto allowed = [&] {
    const ChunkStatus fragment = Status(0);
    std::vector<int> servers;
    for (int position = 0; position < 8; ++position) {
      if (MayMoveTo(view_, fragment, fragment.replicas[0], position))
        servers.push_back(position + 1);
    }
    return servers;
  };
  EXPECT_THAT(allowed(), ElementsAre(7, 8));
  SetDomains("aabbccba");
  EXPECT_THAT(allowed(), ElementsAre(8));
}

// The same stripe, on the same servers.
class FragmentCopyTest : public ::testing::Test {
 protected:
  FragmentCopyTest() {
    view_.stripe = kRepairedStripe;
    for (uint32_t i = 0; i < 6; ++i) {
      view_.Chunk(FragmentHandle(i), 1);
      view_.Put(FragmentHandle(i), i + 1);
    }
    for (const uint32_t server : {7, 8}) view_.Server(server);
  }

  void Kill(uint32_t server) { view_.Server(server).liveness = LivenessState::kDead; }
  CopyId Offer(uint32_t index, uint32_t target) {
    return scheduler_
        .Offer({FragmentHandle(index), ServerIndex(target), ServerIndex(0), CopyPurpose::kRepair},
               {})
        .value();
  }
  CopyEffects Step() {
    CopyEffects effects;
    scheduler_.Step(view_, {}, effects);
    for (const CopyEffects::Replicate& order : effects.replicates) {
      view_.under_way.insert({order.task.target, CommandKind::kReplicate, order.task.handle});
      scheduler_.OnOrdered(order.copy, ++commands_);
    }
    for (const auto& ended : effects.finished) outcomes_[ended.copy] = ended.outcome.status;
    return effects;
  }
  void Succeed(uint32_t target) {
    view_.under_way.clear();
    scheduler_.OnResult(ServerIndex(target), commands_, absl::OkStatus(), 1000);
  }

  FakeCopyView view_;
  CopyScheduler scheduler_;
  uint64_t commands_ = 0;
  std::map<CopyId, absl::Status> outcomes_;
};

TEST_F(FragmentCopyTest, AFragmentIsDecodedOnlyIfItHasNoReplicaToCopy) {
  Offer(0, 7);
  CopyEffects effects = Step();
  ASSERT_THAT(effects.replicates, SizeIs(1));
  EXPECT_FALSE(effects.replicates[0].rebuilds);
  EXPECT_THAT(effects.replicates[0].sources, ElementsAre(ServerIndex(1)));

  scheduler_ = CopyScheduler();
  Kill(1);
  Offer(0, 8);
  effects = Step();
  ASSERT_THAT(effects.replicates, SizeIs(1));
  EXPECT_TRUE(effects.replicates[0].rebuilds);
  EXPECT_THAT(effects.replicates[0].sources, SizeIs(5));
}

TEST_F(FragmentCopyTest, NothingIsOrderedWithFewerThanKFragments) {
  for (const uint32_t server : {1, 2, 3}) Kill(server);
  const CopyId id = Offer(0, 7);
  EXPECT_THAT(Step().replicates, IsEmpty());
  EXPECT_FALSE(outcomes_.at(id).ok());
}

TEST_F(FragmentCopyTest, TwoRebuildsPlannedForOneServerDoNotBothArriveThere) {
  Kill(1);
  Kill(2);
  const CopyId first = Offer(0, 7);
  const CopyId second = Offer(1, 7);
  EXPECT_THAT(Step().replicates, SizeIs(1));
  Succeed(7);
  EXPECT_THAT(Step().replicates, IsEmpty()) << "the first is not reported yet";
  view_.Put(FragmentHandle(0), 7).logged = false;
  ASSERT_THAT(Step().logs, SizeIs(1));
  scheduler_.OnLogged(first, absl::OkStatus());
  EXPECT_THAT(Step().replicates, IsEmpty());
  EXPECT_OK(outcomes_.at(first));
  EXPECT_THAT(outcomes_.at(second), HasReason(v1::REASON_REPLICA_EXISTS));
}

TEST_F(FragmentCopyTest, ARebuildInPlaceOutlastsTheOldReportOfDamage) {
  ReplicaStatus& replica = view_.Put(FragmentHandle(2), 3);
  replica.counts = false;
  replica.damaged = true;
  Offer(2, 3);
  ASSERT_THAT(Step().replicates, SizeIs(1));
  Succeed(3);
  CopyEffects effects = Step();
  EXPECT_THAT(effects.finished, IsEmpty());
  EXPECT_THAT(effects.logs, IsEmpty());
  view_.Put(FragmentHandle(2), 3).damaged = false;
  effects = Step();
  ASSERT_THAT(effects.logs, SizeIs(1));
  EXPECT_EQ(effects.logs[0].trim, ServerIndex(0));
}

}  // namespace
}  // namespace ballast::master
