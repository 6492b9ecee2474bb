// SPDX-License-Identifier: Apache-2.0
// Rules that change hold for what is stored already: zones, wanted copies, capacities, drains; and
// what a server's disk can no longer give is no replica.
#include <map>
#include <set>
#include <string>

#include "gmock/gmock.h"
#include "tests/unit/services/master/leader/healing_fixture.h"

namespace ballast::master {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::UnorderedElementsAre;

class HealingRulesTest : public HealingTest {
 protected:
  v1::DrainState Drain(uint32_t index) {
    for (const v1::DrainState& drain : leader().report.Drains()) {
      if (drain.server_id() == server(index).id()) return drain;
    }
    ADD_FAILURE() << "no drain of " << index;
    return {};
  }
  void BeginDrain(uint32_t index) { SetRegistry({{index, v1::SERVER_STATE_DRAINING}}); }
  void Fail(uint32_t index) {
    server(index).health = v1::SERVER_HEALTH_FAILED;
    server(index).Beat(kShards);
  }
  // Makes the draft's only chunk an object that wants so many copies.
  void SetWanted(const Written& written, uint32_t replicas) {
    mlog::Command commit;
    auto& op = *commit.mutable_commit();
    op.set_key(KeyOfShardZero());
    op.set_draft_id(written.draft);
    op.set_chunk_count(1);
    op.set_size_bytes(1000);
    op.set_crc32c(7);
    EXPECT_EQ(Apply(commit).text(), "");
    mlog::Command set;
    set.mutable_set_replication()->set_key(KeyOfShardZero());
    set.mutable_set_replication()->set_wanted_replicas(replicas);
    EXPECT_EQ(Apply(set).text(), "");
  }
};

// --- drains ---

TEST_F(HealingRulesTest, AServerWithLastCopiesIsNeverDrained) {
  StartServers(2);
  Eager();
  const ChunkHandle handle = Store({1, 2}).handle;  // wants three
  sim_.RunFor(absl::Seconds(6));
  BeginDrain(1);
  sim_.RunFor(absl::Minutes(5));
  EXPECT_TRUE(server(1).Holds(handle));
  EXPECT_FALSE(Drain(1).done());
  EXPECT_EQ(Drain(1).chunks_left(), 1u);
  EXPECT_EQ(Drain(1).eta_ms(), -1);
  EXPECT_THAT(Drain(1).blocked(), HasSubstr("add disks"));
}

TEST_F(HealingRulesTest, ADrainEndsWhenTheServersListsAreEmptyAndNotBefore) {
  StartServers(4);
  Eager();
  const ChunkHandle handle = Store({1, 2, 3}).handle;
  const Written unfinished = Begin();
  server(1).Put(unfinished.handle);
  sim_.RunFor(absl::Seconds(6));
  BeginDrain(1);
  EXPECT_FALSE(Drain(1).done());
  sim_.RunFor(absl::Minutes(1));
  EXPECT_EQ(Holders(handle), (std::set<uint32_t>{2, 3, 4}));
  EXPECT_FALSE(Drain(1).done()) << "an unfinished write has its bytes there";
  EXPECT_EQ(Drain(1).chunks_left(), 1u);
  Abort(unfinished);
  sim_.RunFor(absl::Minutes(1));
  EXPECT_TRUE(Drain(1).done());
  EXPECT_EQ(Drain(1).progress_pct(), 100);
  EXPECT_THAT(Drain(1).blocked(), IsEmpty());
}

TEST_F(HealingRulesTest, ADrainCountsAndMovesTheChunksOfInterruptedWritesBeforeTheyExpire) {
  StartServers(3);
  Eager();
  mlog::Command reserve;
  reserve.mutable_reserve_draft()->set_handle_count(1);
  reserve.mutable_reserve_draft()->set_expiry_ms(3'600'000);
  Propose(reserve);
  const ChunkHandle of_spare(ShardId(0), 1);
  const ChunkHandle of_draft = Begin().handle;
  for (const ChunkHandle handle : {of_spare, of_draft}) {
    for (const uint32_t index : {1, 2}) server(index).Put(handle);
  }
  sim_.RunFor(absl::Seconds(6));
  BeginDrain(1);
  sim_.RunFor(absl::Seconds(10));
  EXPECT_EQ(Drain(1).bytes_left(), 2000u);
  sim_.RunFor(absl::Minutes(3));
  EXPECT_TRUE(Drain(1).done());
  EXPECT_THAT(Holders(of_spare), UnorderedElementsAre(2, 3));
  EXPECT_THAT(Holders(of_draft), UnorderedElementsAre(2, 3));
}

TEST_F(HealingRulesTest, ADrainSaysThatTheChunkOfAnInterruptedWriteCannotMove) {
  StartServers(1);
  server(1).Put(Begin().handle);
  sim_.RunFor(absl::Seconds(6));
  BeginDrain(1);
  sim_.RunFor(absl::Minutes(3));
  EXPECT_FALSE(Drain(1).done());
  EXPECT_THAT(Drain(1).blocked(), HasSubstr("interrupted writes"));
}

TEST_F(HealingRulesTest, ADrainCountsTheBytesThatAwaitTheirDeletion) {
  StartServers(4);
  Eager();
  Store({1, 2, 3});
  const Written aborted = Store({1, 2, 3});
  sim_.RunFor(absl::Seconds(6));
  server(1).refusals = {{v1::Command::kDeleteReplica, v1::REASON_OVERLOADED}};
  Abort(aborted);
  BeginDrain(1);
  sim_.RunFor(absl::Minutes(1));
  EXPECT_EQ(Drain(1).chunks_left(), 2u);
  EXPECT_EQ(Drain(1).bytes_left(), 2000u);
}

TEST_F(HealingRulesTest, AServerThatDiesInTheMiddleOfItsDrainIsNotDrained) {
  StartServers(5);
  Eager();
  for (int i = 0; i < 20; ++i) Store({1, 2, 3});
  server(4).obeys = server(5).obeys = false;
  sim_.RunFor(absl::Seconds(6));
  BeginDrain(1);
  sim_.RunFor(absl::Seconds(2));
  Silence(1);
  sim_.RunFor(absl::Seconds(40));
  EXPECT_FALSE(Drain(1).done());
  EXPECT_LT(Drain(1).progress_pct(), 100);
  EXPECT_THAT(Drain(1).blocked(), HasSubstr("does not respond"));
}

TEST_F(HealingRulesTest, ADrainTakesSurplusReplicasToo) {
  StartServers(4);
  Eager();
  const ChunkHandle handle = Store({1, 2, 3, 4}).handle;
  sim_.RunFor(absl::Seconds(6));
  BeginDrain(1);
  sim_.RunFor(absl::Seconds(20));
  EXPECT_EQ(Holders(handle), (std::set<uint32_t>{2, 3, 4}));
  EXPECT_TRUE(Drain(1).done());
  EXPECT_EQ(Replicates(), 0u);
}

// --- taking servers out ---

TEST_F(HealingRulesTest, ARemovalCostsWhatNoOtherServerHas) {
  StartServers(4);
  Eager();
  const Written written = Store({1, 2});
  SetWanted(written, 2);
  mlog::Command small;  // an object without chunks, before the other one
  for (int i = 0; small.put_inline().key().empty(); ++i) {
    const std::string key = absl::StrCat("a", i);
    if (ShardOfKey(key, kShards) == ShardId(0)) small.mutable_put_inline()->set_key(key);
  }
  EXPECT_EQ(Apply(small).text(), "");
  sim_.RunFor(absl::Seconds(6));
  const auto check = [&](const std::string& id) {
    std::optional<absl::StatusOr<v1::CheckRemovalResponse>> checked;
    leader().fsck.CheckRemoval({id}, [&](auto response) { checked = std::move(response); });
    sim_.RunUntilTrue([&] { return checked.has_value(); }, absl::Seconds(1));
    return *checked;
  };
  ASSERT_OK_AND_ASSIGN(v1::CheckRemovalResponse cost, check(server(1).id()));
  EXPECT_EQ(cost.chunks_lost(), 0u);
  EXPECT_EQ(cost.chunks_short(), 1u);
  server(3).obeys = server(4).obeys = false;  // nothing is repaired
  Silence(2);
  sim_.RunFor(absl::Seconds(30));
  ASSERT_OK_AND_ASSIGN(cost, check(server(2).id()));
  EXPECT_EQ(cost.chunks_lost(), 0u) << "1 has it";
  ASSERT_OK_AND_ASSIGN(cost, check(server(1).id()));
  EXPECT_EQ(cost.chunks_lost(), 1u);
  EXPECT_EQ(cost.objects_lost(), 1u);
  EXPECT_THAT(cost.keys_lost(), ::testing::ElementsAre(KeyOfShardZero()));
  EXPECT_EQ(cost.shards_unsettled(), 0u);
  // In the smallest of steps, too.
  RemovalCheck slow({ServerIndex(1)});
  const auto reports = [this](ShardId shard) { return leader().fleet.ReportsOf(shard); };
  int steps = 0;
  while (slow.Step(machine_, leader().fleet.Servers(), reports, 1)) ++steps;
  EXPECT_GT(steps, 0);
  EXPECT_EQ(slow.result().SerializeAsString(), cost.SerializeAsString());
  EXPECT_THAT(check("nobody"), testing::HasReason(v1::REASON_UNKNOWN_SERVER));
  mlog::Command remove;
  remove.mutable_delete_object()->set_key(KeyOfShardZero());
  remove.mutable_delete_object()->set_grace_ms(3600'000);
  EXPECT_EQ(Apply(remove).text(), "");
  ASSERT_OK_AND_ASSIGN(cost, check(server(1).id()));
  EXPECT_EQ(cost.chunks_lost(), 0u) << "deleted objects do not count";
}

// --- disks that give nothing ---

TEST_F(HealingRulesTest, WhatAFailedDiskHeldIsCopiedAtOnceThoughItsServerSpeaks) {
  StartServers(5);
  Eager();
  const ChunkHandle handle = Store({1, 2, 3}).handle;
  sim_.RunFor(absl::Seconds(6));
  Fail(3);
  EXPECT_THAT(Readable(handle), UnorderedElementsAre(1, 2));
  sim_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Replicates(), 1u);
  EXPECT_EQ(Readable(handle).size(), 3u);
  EXPECT_THAT(Readable(handle), Not(::testing::Contains(3)));
  EXPECT_EQ(status(3).liveness(), v1::LIVENESS_DEAD);
  EXPECT_THAT(status(3).health(), HasSubstr("disk"));
  sim_.RunFor(absl::Minutes(2));
  EXPECT_EQ(Replicates(), 1u) << "nothing is copied to it, nor again";
  EXPECT_EQ(Deletes(), 0u);
  server(3).health = v1::SERVER_HEALTH_OK;
  sim_.RunFor(absl::Seconds(6));
  EXPECT_EQ(Readable(handle).size(), 4u) << "what it has counts again";
}

TEST_F(HealingRulesTest, AFailedDisksServerGetsNothingNew) {
  StartServers(3);
  Eager();
  Fail(3);
  for (int i = 0; i < 20; ++i) {
    const auto placed = member_.PlaceChunks({1, 2, 2, 1000, {}});
    ASSERT_TRUE(placed.ok());
    for (const auto& replica : placed->front()) EXPECT_NE(replica.server_index(), 3u);
  }
}

// --- many servers silent together ---

TEST_F(HealingRulesTest, TheOneOfThreeThatStaysAwayIsRepairedSoon) {
  StartServers(6);
  Eager();
  const ChunkHandle handle = Store({1, 4, 5}).handle;
  sim_.RunFor(absl::Seconds(6));
  for (uint32_t s : {1, 2, 3}) Silence(s);
  sim_.RunFor(absl::Seconds(30));
  ASSERT_TRUE(leader().report.Repair().only_last_copies());
  EXPECT_EQ(Readable(handle).size(), 2u);
  Return(2);
  Return(3);
  sim_.RunFor(absl::Seconds(5));
  EXPECT_EQ(Readable(handle).size(), 2u) << "it may be on its way";
  sim_.RunFor(absl::Seconds(15));
  EXPECT_FALSE(leader().report.Repair().only_last_copies());
  EXPECT_EQ(Readable(handle).size(), 3u);
}

TEST_F(HealingRulesTest, ServersThatNothingIsPlacedOnAreNotMissed) {
  StartServers(8);
  for (uint32_t s : {6, 7, 8}) server(s).no_placement = true;
  SetRegistry();
  Eager();
  const ChunkHandle handle = Store({1, 2, 3}).handle;
  sim_.RunFor(absl::Seconds(6));
  for (uint32_t s : {6, 7, 8, 1}) Silence(s);
  sim_.RunFor(absl::Seconds(30));
  EXPECT_FALSE(leader().report.Repair().only_last_copies());
  EXPECT_EQ(Readable(handle).size(), 3u);
}

TEST_F(HealingRulesTest, ServersThatNothingIsPlacedOnAreNotWaitedFor) {
  StartServers(5);
  Eager();
  const ChunkHandle handle = Store({1, 2, 3}).handle;
  server(5).no_placement = true;
  server(5).health = v1::SERVER_HEALTH_LOADING;  // it lives, and never says what it holds
  SetRegistry();
  Silence(3);
  LeadAnew();
  for (uint32_t s : {1, 2, 4, 5}) Return(s);
  sim_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Readable(handle).size(), 3u);
}

// --- zones ---

TEST_F(HealingRulesTest, ReplicasSpreadOverZonesWhenThoseChangeAndStayThere) {
  StartServers(5);
  Eager();
  std::vector<ChunkHandle> handles;
  for (int i = 0; i < 50; ++i) handles.push_back(Store({1, 2, 3}).handle);
  sim_.RunFor(absl::Seconds(6));
  EXPECT_EQ(Replicates(), 0u);
  zones_ = {{1, "a"}, {2, "a"}, {3, "a"}, {4, "b"}, {5, "b"}};
  SetRegistry();
  sim_.RunFor(absl::Seconds(1));
  EXPECT_GT(Replicates(), 0u) << "at once, though rebalancing is off";
  sim_.RunFor(absl::Minutes(1));
  for (ChunkHandle handle : handles) {
    const std::set<uint32_t> holders = Holders(handle);
    EXPECT_EQ(holders.size(), 3u);
    EXPECT_EQ(holders.contains(4) + holders.contains(5), 1) << "one elsewhere is enough";
  }
  EXPECT_EQ(leader().report.Repair().chunks_misplaced(), 0u);
  EXPECT_EQ(Replicates(), 50u);
  sim_.RunFor(absl::Minutes(20));
  EXPECT_EQ(Replicates(), 50u) << "never in circles";
}

// --- wanted copies ---

TEST_F(HealingRulesTest, ChangedNumbersOfCopiesActWithinAMinute) {
  StartServers(5);
  Eager();
  const Written written = Store({1, 2, 3});
  SetWanted(written, 5);
  sim_.RunFor(absl::Seconds(10));
  EXPECT_EQ(Holders(written.handle).size(), 5u);
  mlog::Command fewer;
  fewer.mutable_set_replication()->set_key(KeyOfShardZero());
  fewer.mutable_set_replication()->set_wanted_replicas(2);
  EXPECT_EQ(Apply(fewer).text(), "");
  sim_.RunFor(absl::Minutes(1));
  EXPECT_EQ(Holders(written.handle).size(), 2u);
}

// --- capacities ---

TEST_F(HealingRulesTest, WhatIsAboveALoweredCapacityGoesAtOnceAndNothingElse) {
  StartServers(5);  // rebalancing is off
  MakeSmall();
  Eager();
  for (int i = 0; i < 30; ++i) Store({1, 2, 3});
  sim_.RunFor(absl::Minutes(1));
  ASSERT_EQ(Replicates(), 0u);
  server(1).capacity_bytes = 20'000;
  sim_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Replicates(), 10u);
  EXPECT_EQ(status(1).used_bytes(), 20'000u);
  EXPECT_EQ(status(2).used_bytes(), 30'000u);
  sim_.RunFor(absl::Minutes(10));
  EXPECT_EQ(Replicates(), 10u);
}

TEST_F(HealingRulesTest, NoMoreIsMovedWhileWhatWasMovedWaitsForItsDelete) {
  StartServers(5);
  MakeSmall();
  Eager();
  for (int i = 0; i < 30; ++i) Store({1, 2, 3});
  sim_.RunFor(absl::Minutes(1));
  server(1).capacity_bytes = 20'000;
  server(1).obeys = false;  // deletes take long
  sim_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Replicates(), 10u);
  EXPECT_EQ(status(1).used_bytes(), 30'000u);
  server(1).obeys = true;
  server(1).Disconnect();  // what is under way is ordered again
  Return(1);
  sim_.RunFor(absl::Minutes(5));
  EXPECT_EQ(Replicates(), 10u);
  EXPECT_EQ(status(1).used_bytes(), 20'000u);
}

TEST_F(HealingRulesTest, ACapacityThatIsLoweredDuringAnEpisodeDoesNotWaitForItsEnd) {
  settings_.set_rebalance_auto(1);
  StartServers(6);
  MakeSmall();
  Eager();
  for (int i = 0; i < 60; ++i) Store({1, 2, 3});
  server(4).obeys = server(5).obeys = server(6).obeys = false;
  ASSERT_TRUE(sim_.RunUntilTrue([&] { return Replicates() > 0; }, absl::Minutes(1)));
  const auto moves_left = [&] {
    const v1::RebalanceState state = leader().report.Rebalance(0);
    return state.moves_planned() - state.moves_done() - state.moves_failed();
  };
  ASSERT_GT(moves_left(), 0u);
  server(2).capacity_bytes = 10'000;
  for (uint32_t s : {4, 5, 6}) {
    server(s).obeys = true;
    server(s).Disconnect();  // what is under way is ordered again
    Return(s);
  }
  sim_.RunFor(absl::Minutes(1));
  EXPECT_LE(status(2).used_bytes(), 10'000u);
}

}  // namespace
}  // namespace ballast::master
