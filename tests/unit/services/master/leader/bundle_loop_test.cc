// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <string>
#include <vector>

#include "tests/unit/services/master/leader/healing_fixture.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

namespace ballast::master {
namespace {

// Six servers with the profile 4+2, and small objects in shard 0.
class BundleLoopTest : public HealingTest {
 protected:
  BundleLoopTest() {
    settings_.add_protections()->set_mode(v1::ERASURE_MODE_AUTO);
    StartServers(6);
    for (const auto& one : servers_) {
      one->intercept = [this](const v1::Command& command, v1::CommandResult& result) {
        if (!command.replicate().derivation().check_only()) return false;
        if (!decodes_) result.set_code(static_cast<uint32_t>(absl::StatusCode::kDataLoss));
        return true;
      };
    }
    Eager();
    Pass(6);
  }

  void Pass(int seconds) { sim_.RunFor(absl::Seconds(seconds)); }
  const Shard& shard() { return *machine_.FindShard(ShardId(0)); }
  BundleTable::Counts counts() { return shard().chunks().bundles().counts(); }

  // With `shift` 0, all are on the same three servers.
  void Put(int count, ReplicaSource source = mlog::REPLICA_SOURCE_DEFAULT, uint32_t shift = 1) {
    for (int i = 0; i < count; ++i) {
      const auto number = static_cast<uint32_t>(keys_.size());
      keys_.push_back(KeyIn(0, kShards, static_cast<int>(1000 * number), key_prefix_));
      mlog::Command command;
      auto& begin = *command.mutable_begin_write();
      begin.set_key(keys_.back());
      begin.set_wanted_replicas(3);
      begin.set_replica_source(source);
      begin.set_required_replicas(2);
      begin.set_chunk_count(1);
      begin.set_expiry_ms(TestMachine::kExpiryMs);
      const mlog::Result begun = Apply(command);
      const ChunkHandle handle(ShardId(0), begun.allocated().first_sequence());
      std::vector<uint32_t> holders = {0, 1, 2};
      for (uint32_t& index : holders) {
        index = (index + number * shift) % 6 + 1;
        server(index).Put(handle);
      }
      Seal({begun.draft_id(), handle}, holders);
      auto& commit = *command.mutable_commit();
      commit.set_key(keys_.back());
      commit.set_draft_id(begun.draft_id());
      commit.set_chunk_count(1);
      commit.set_size_bytes(1000);
      commit.set_crc32c(7);
      EXPECT_THAT(Apply(command), Succeeded());
    }
  }
  void Delete(size_t number, uint64_t grace_ms = 0) {
    mlog::Command command;
    command.mutable_delete_object()->set_key(keys_[number]);
    command.mutable_delete_object()->set_grace_ms(grace_ms);
    EXPECT_THAT(Apply(command), Succeeded());
  }
  void Elect() {
    LeadAnew();
    for (uint32_t index = 1; index <= 6; ++index) Return(index);
  }
  // The replicas on all servers, once the leader says that it has finished.
  size_t SettledReplicas() {
    Pass(3);
    for (int i = 0; i < 120 && leader().conversions.State().converting(); ++i) Pass(1);
    EXPECT_FALSE(leader().conversions.State().converting())
        << leader().conversions.State().waiting_for();
    Pass(3);
    size_t replicas = 0;
    for (uint64_t sequence = 1; sequence <= shard().allocated_mark(); ++sequence) {
      replicas += Holders(ChunkHandle(ShardId(0), sequence)).size();
    }
    return replicas;
  }

  // Loses piece `index` of the first bundle, which then has no space to be rebuilt in.
  void BlockRepairOf(uint32_t index) {
    settings_.mutable_protections(0)->set_mode(v1::ERASURE_MODE_FIXED);
    ErasureProfile{4, 2}.CopyTo(*settings_.mutable_protections(0));
    SetRegistry();
    const ChunkHandle piece(ShardId(0), shard().chunks().bundles().FirstFrom(0)->piece(index));
    const uint32_t holder = *Holders(piece).begin();
    server(holder).capacity_bytes = 1;
    Pass(30);
    server(holder).Lose(piece);
    Pass(180);
  }

  // Deletes a member of each of the first bundles, so that the first death is old enough for a drain.
  void DeleteSteadily(size_t bundles) {
    for (size_t bundle = 0; bundle < bundles; ++bundle) {
      Delete(4 * bundle);
      Pass(20);
    }
  }

  std::string key_prefix_ = "k";
  std::vector<std::string> keys_;
  bool decodes_ = true;
};

TEST_F(BundleLoopTest, ABurstBeyondThePoolIsFoundByAScan) {
  Put(600);
  EXPECT_EQ(SettledReplicas(), 900u);
  EXPECT_EQ(leader().conversions.State().chunks_converted(), 600u);
}

TEST_F(BundleLoopTest, SteadyWritesAreNoEndlessConversion) {
  for (int second = 0; second < 70; ++second) {
    Put(1);
    Pass(1);
    ASSERT_EQ(leader().conversions.State().shards_left(), 0u);
  }
  EXPECT_FALSE(leader().conversions.State().converting());
  EXPECT_GE(counts().bundles, 15u);
}

TEST_F(BundleLoopTest, AMemberWithoutAKeeperOfItsOwnIsMoved) {
  Put(4, mlog::REPLICA_SOURCE_DEFAULT, 0);
  EXPECT_EQ(SettledReplicas(), 6u);
}

TEST_F(BundleLoopTest, AShortBundleIsRefilledAlsoByTheNextLeader) {
  Put(2);
  EXPECT_EQ(SettledReplicas(), 4u);
  Elect();
  Put(2);
  EXPECT_EQ(SettledReplicas(), 6u);
}

TEST_F(BundleLoopTest, RequestedReplicasDraftsAndDeletedObjectsAreLeftAlone) {
  Put(4);
  for (size_t i = 0; i < 4; ++i) {
    Delete(i, 600'000);
    Store({1, 2, 3});
  }
  for (const size_t replicas : {24, 36}) {
    EXPECT_EQ(SettledReplicas(), replicas);
    Elect();
    EXPECT_EQ(SettledReplicas(), replicas);
    Put(4, mlog::REPLICA_SOURCE_EXPLICIT);
  }
}

TEST_F(BundleLoopTest, SurvivorsAreRegroupedAndAWhollyDeletedBundleCopiesNothing) {
  Put(12);
  Put(1, mlog::REPLICA_SOURCE_EXPLICIT);
  ASSERT_EQ(SettledReplicas(), 21u);
  const size_t copies = Replicates();
  for (size_t i = 0; i < 4; ++i) {
    Delete(i);
    Pass(3);
  }
  EXPECT_EQ(SettledReplicas(), 15u);
  EXPECT_EQ(Replicates(), copies);
  for (const size_t i : {4, 5, 6, 8}) Delete(i);
  EXPECT_EQ(SettledReplicas(), 9u);
}

TEST_F(BundleLoopTest, WhileDeletesGoOnABundleWaitsUntilHalfOfItIsDead) {
  Put(40);
  ASSERT_EQ(SettledReplicas(), 60u);
  const size_t copies = Replicates();
  DeleteSteadily(3);
  EXPECT_EQ(Replicates(), copies);
  for (const size_t i : {1, 12, 16}) {
    Delete(i);
    Pass(20);
  }
  EXPECT_EQ(counts().dead_members, 4u);
  Pass(30);
  EXPECT_EQ(counts().dead_members, 0u) << "the deletes have ended";
}

TEST_F(BundleLoopTest, DeadMembersWaitOnlyUpToASixthOfAllAndWhileEveryDiskHasSpace) {
  Put(40);
  ASSERT_EQ(SettledReplicas(), 60u);
  DeleteSteadily(9);
  EXPECT_THAT(counts().dead_members, ::testing::AllOf(::testing::Ge(1u), ::testing::Le(6u)));
  server(1).available_bytes = server(1).capacity_bytes / 10;
  Delete(36);
  Pass(20);
  EXPECT_EQ(counts().dead_members, 1u);
}

TEST_F(BundleLoopTest, AChangeOfProtectionDoesNotWaitForFurtherDeaths) {
  Put(40);
  ASSERT_EQ(SettledReplicas(), 60u);
  DeleteSteadily(3);
  settings_.mutable_protections(0)->Clear();
  SetRegistry();
  for (const size_t i : {12, 16, 20}) {
    Delete(i);
    Pass(20);
  }
  EXPECT_EQ(counts().bundles, 0u);
}

TEST_F(BundleLoopTest, AFullStoreFreesDeadMembersWhileWritersWait) {
  Put(4);
  ASSERT_EQ(SettledReplicas(), 6u);
  for (const auto& one : servers_) one->available_bytes = 0;
  Pass(5);
  EXPECT_FALSE(leader().bundles.Hurry());
  Delete(0);
  sim_.RunUntilTrue([&] { return counts().draining > 0; }, absl::Seconds(5));
  EXPECT_TRUE(leader().bundles.Hurry());
  EXPECT_EQ(SettledReplicas(), 5u);
}

TEST_F(BundleLoopTest, AReplacementJoinsTheNeighborsOfTheMemberThatItReplaces) {
  Put(7);
  ASSERT_EQ(SettledReplicas(), 11u);
  for (const auto& one : servers_) {
    one->capacity_bytes = 1'000'000'000;
    one->available_bytes = 100'000'000;
  }
  Pass(6);
  Put(1);
  Delete(0, 4000);
  Pass(10);
  EXPECT_EQ(SettledReplicas(), 11u);
  EXPECT_EQ(leader().conversions.State().chunks_converted(), 7u + 4u);
}

TEST_F(BundleLoopTest, EndlessCompactionLetsOneBundleDrainAtATime) {
  Put(12);
  ASSERT_EQ(SettledReplicas(), 18u);
  for (const auto& one : servers_) one->available_bytes = 0;
  server(1).is_small = true;
  server(1).compacting_bytes = 1000;
  Pass(6);
  ASSERT_TRUE(leader().space.IsCompacting(ServerIndex(1)));
  for (const size_t i : {0, 4, 8}) Delete(i);
  uint64_t most = 0;
  sim_.RunUntilTrue(
      [&] {
        most = std::max(most, counts().draining);
        return most > 0 && counts().dead_members == 0;
      },
      absl::Seconds(60));
  EXPECT_EQ(counts().dead_members, 0u);
  EXPECT_EQ(most, 1u);
}

TEST_F(BundleLoopTest, DeadMembersAndTheirParityAreReclaimable) {
  Put(4);
  ASSERT_EQ(SettledReplicas(), 6u);
  Delete(0);
  Pass(10);
  EXPECT_NEAR(static_cast<double>(leader().headroom.DeletedBytes(ServerIndex(1))), 250, 25);
  ASSERT_EQ(SettledReplicas(), 5u);
  EXPECT_EQ(leader().headroom.DeletedBytes(ServerIndex(1)), 0u);
}

TEST_F(BundleLoopTest, WritersWaitForWorkThatIsHeldUpButNotForever) {
  servers_.push_back(std::make_unique<FakeChunkServer>(member_, 7));  // it never reports
  SetRegistry();
  Pass(5);
  Put(4);
  for (const bool waits : {true, false}) {
    Pass(125);
    leader().space.Reclaim();
    EXPECT_EQ(leader().space.InProgress(), waits);
  }
}

TEST_F(BundleLoopTest, ADrainWithALostMemberWaitsForItWithoutCountingAsWork) {
  Put(4);
  ASSERT_EQ(SettledReplicas(), 6u);
  const Bundle bundle = *shard().chunks().bundles().FirstFrom(0);
  for (const uint32_t i : {3, 4, 5}) {
    const ChunkHandle piece(ShardId(0), bundle.piece(i));
    server(*Holders(piece).begin()).Lose(piece);
  }
  Delete(0);
  EXPECT_EQ(SettledReplicas(), 7u);
  server(1).Put(ChunkHandle(ShardId(0), bundle.piece(3)));
  EXPECT_EQ(SettledReplicas(), 5u);
}

TEST_F(BundleLoopTest, TheBlockedRepairOfAWhollyDeletedBundleKeepsUndoWindows) {
  key_prefix_ = "b/";
  Put(4);
  ASSERT_EQ(SettledReplicas(), 6u);
  for (const std::string& key : keys_) DeleteIntoUndoWindow(key, Window::kDefault);
  BlockRepairOf(4);
  EXPECT_EQ(shard().doomed().size(), 4u);
}

TEST_F(BundleLoopTest, TheBlockedRepairOfADeletedMemberEndsUndoWindowsForALiveOne) {
  key_prefix_ = "b/";
  Put(4);
  ASSERT_EQ(SettledReplicas(), 6u);
  for (const size_t i : {0, 1, 2}) DeleteIntoUndoWindow(keys_[i], Window::kDefault);
  const uint64_t deleted = shard().doomed().entries().begin()->second.chunks.front().first;
  BlockRepairOf(shard().chunks().bundles().FirstFrom(0)->IndexOf(deleted));
  EXPECT_EQ(shard().doomed().size(), 0u);
}

TEST_F(BundleLoopTest, AMemberThatNeedsNoCopyIsReadBeforeItsParityIsErased) {
  Put(4);
  ASSERT_EQ(SettledReplicas(), 6u);
  const ChunkHandle member(ShardId(0), shard().chunks().bundles().FirstFrom(0)->piece(0));
  for (uint32_t index = 1; Holders(member).size() < 3; ++index) server(index).Put(member);
  Pass(1);
  ASSERT_EQ(Holders(member).size(), 3u);
  for (const uint32_t index : Holders(member)) server(index).rotten.insert(member);
  settings_.mutable_protections(0)->Clear();
  SetRegistry();
  EXPECT_EQ(SettledReplicas(), 12u);
  for (const uint32_t index : Holders(member)) {
    EXPECT_FALSE(server(index).rotten.contains(member) || server(index).IsCorrupt(member)) << index;
  }
}

TEST_F(BundleLoopTest, ParityStaysUntilTheReadsOfAMemberHaveSucceeded) {
  Put(4);
  ASSERT_EQ(SettledReplicas(), 6u);
  const ChunkHandle member(ShardId(0), shard().chunks().bundles().FirstFrom(0)->piece(0));
  for (uint32_t index = 1; Holders(member).size() < 3; ++index) server(index).Put(member);
  Pass(1);
  for (const auto& one : servers_) {
    one->intercept = [member](const v1::Command& command, v1::CommandResult& result) {
      if (!command.has_verify() || command.handle() != member.value())
        return command.replicate().derivation().check_only();
      result.set_code(static_cast<uint32_t>(absl::StatusCode::kUnavailable));
      return true;
    };
  }
  settings_.mutable_protections(0)->Clear();
  SetRegistry();
  Pass(90);
  ASSERT_EQ(counts().bundles, 1u) << "the reads have timed out";
  for (const uint32_t index : Holders(member)) {
    Silence(index);
    Return(index);
  }
  Pass(10);
  ASSERT_EQ(counts().bundles, 1u) << "the reads were lost with their streams";
  for (const auto& one : servers_) one->intercept = nullptr;
  EXPECT_EQ(SettledReplicas(), 12u);
}

TEST_F(BundleLoopTest, ADrainWithoutSpaceDoesNotKeepReading) {
  Put(4);
  ASSERT_EQ(SettledReplicas(), 6u);
  for (const auto& one : servers_) one->refusals = {{v1::Command::kReplicate, v1::REASON_NO_SPACE}};
  settings_.mutable_protections(0)->Clear();
  SetRegistry();
  Pass(90);
  ASSERT_EQ(counts().draining, 1u);
  const size_t reads = Count(&v1::Command::has_verify);
  Pass(300);
  EXPECT_EQ(Count(&v1::Command::has_verify), reads);
}

TEST_F(BundleLoopTest, NothingIsTrimmedUntilParityDecodes) {
  decodes_ = false;
  Put(4);
  Pass(20);
  EXPECT_EQ(counts().bundles, 0u);
  EXPECT_GT(leader().conversions.State().conversions_failed(), 0u);
  decodes_ = true;
  EXPECT_EQ(SettledReplicas(), 6u);
}

TEST_F(BundleLoopTest, ADiskDrainsWhileOverwritesKeepDrainingBundles) {
  Put(80);
  ASSERT_EQ(SettledReplicas(), 120u);
  SetRegistry({{6, v1::SERVER_STATE_DRAINING}});
  const auto drained = [&] { return leader().report.State(0).drains(0).done(); };
  for (size_t second = 0; second < 120 && !drained(); ++second) {
    Put(3, mlog::REPLICA_SOURCE_DEFAULT, 0);
    Delete(60 + 3 * second);
    Pass(1);
  }
  EXPECT_TRUE(drained());
}

TEST_F(BundleLoopTest, BundlesFollowTheProtectionAcrossAnElection) {
  Put(8);
  ASSERT_EQ(SettledReplicas(), 12u);
  v1::Protection& protection = *settings_.mutable_protections(0);
  protection.set_mode(v1::ERASURE_MODE_FIXED);
  ErasureProfile{2, 2}.CopyTo(protection);
  SetRegistry();
  sim_.RunUntilTrue([&] { return counts().draining > 0; }, absl::Seconds(5));
  Elect();
  EXPECT_EQ(SettledReplicas(), 16u);
  ErasureProfile{4, 2}.CopyTo(protection);
  SetRegistry();
  EXPECT_EQ(SettledReplicas(), 12u);
  protection.Clear();
  SetRegistry();
  EXPECT_EQ(SettledReplicas(), 24u);
}

}  // namespace
}  // namespace ballast::master
