// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/write_safety.h"

#include "absl/algorithm/container.h"
#include "common/types/cluster/server_place.h"
#include "gmock/gmock.h"
#include "services/master/leader/objects/write_replies.h"
#include "tests/unit/services/master/leader/healing_fixture.h"

namespace ballast::master {
namespace {

class WriteSafetyTest : public HealingTest {
 protected:
  using Indexes = std::vector<uint32_t>;

  // The walk takes over a minute for 600 chunks.
  WriteSafetyTest() : HealingTest({.examined_max = 1}) {}

  // One letter per server: its machine.
  void Start(const std::string& machines) {
    for (uint32_t i = 0; i < machines.size(); ++i) zones_[i + 1] = machines.substr(i, 1);
    StartServers(static_cast<uint32_t>(machines.size()));
    Eager();
  }
  // The machine of each replica, or "wait". The servers were silent, just now or earlier.
  std::string Place(const Written& write, const Indexes& failed, const Indexes& remembered = {}) {
    v1::AllocateChunksRequest request;
    request.set_draft_id(write.draft);
    request.set_chunk_count(1);
    request.set_chunk_bytes(1000);
    const auto avoid = [&](const Indexes& indexes) {
      for (const uint32_t index : indexes) {
        request.add_avoid_server_ids(server(index).id());
        request.add_avoid_server_ids(MachineOfServer(server(index).id()));
      }
    };
    avoid(remembered);
    *request.mutable_remembered_server_ids() = request.avoid_server_ids();
    avoid(failed);
    const auto placed = leader().PlaceChunks(ToPlacement(request, {{}, 3}, 1));
    if (ReasonOf(placed.status()) == v1::REASON_NOT_READY) return "wait";
    std::string machines;
    for (const auto& location : placed.value()[0]) machines += zones_[location.server_index()];
    absl::c_sort(machines);
    return machines;
  }
  bool Seals(const Written& write, const Indexes& servers) {
    mlog::Command command;
    command.mutable_seal_chunks()->set_draft_id(write.draft);
    mlog::SealedChunk& chunk = *command.mutable_seal_chunks()->add_chunks();
    chunk.set_handle(write.handle.value());
    chunk.set_length_bytes(1000);
    chunk.mutable_server_indexes()->Assign(servers.begin(), servers.end());
    EXPECT_TRUE(CheckReplicas(machine_, member_, command).ok());
    return !chunk.server_indexes().empty();
  }
  bool IsReported(uint32_t index) { return leader().report.Servers()[index - 1].fails_writes(); }
};

TEST_F(WriteSafetyTest, WhatAClientRemembersCostsNoProtection) {
  Start("aabbcc");
  const Written write = Begin();
  EXPECT_EQ(Place(write, {}, {3, 5}), "abc");
  EXPECT_FALSE(Seals(write, {1, 2}));
  EXPECT_FALSE(Seals(write, {1, 3}));
  EXPECT_FALSE(Seals(write, {1, 2, 3}));
  EXPECT_TRUE(Seals(write, {1, 3, 5}));
}

TEST_F(WriteSafetyTest, WhatAClientRemembersIsObeyedWhereThatIsFree) {
  Start("abcd");
  for (int i = 0; i < 20; ++i) EXPECT_EQ(Place(Begin(), {}, {2}), "acd");
}

TEST_F(WriteSafetyTest, AServerIsReportedForExactlyAsLongAsAChunkMayDoWithoutIt) {
  Start("abc");
  const Written failed = Begin();
  const Written other = Begin();
  EXPECT_EQ(Place(failed, {3}), "ab");
  EXPECT_EQ(Place(other, {}, {3}), "ab");
  for (int second = 0; second < 12; ++second) {
    EXPECT_EQ(Seals(other, {1, 2}), second < 4);
    EXPECT_EQ(Seals(failed, {1, 2}), second < 10);
    EXPECT_EQ(IsReported(3), second < 10);
    sim_.RunFor(absl::Seconds(1));
  }
  EXPECT_EQ(Place(failed, {3}), "ab");
  sim_.RunFor(absl::Seconds(30));
  EXPECT_TRUE(Seals(failed, {1, 2})) << "a slow write gets more time";
}

TEST_F(WriteSafetyTest, MachinesThatPauseInTurnDoNotConfineAChunk) {
  Start("aabbcc");
  const Written write = Begin();
  Place(write, {3});
  sim_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Place(write, {5}, {3}), "aab");
  EXPECT_FALSE(Seals(write, {1, 2}));
  EXPECT_TRUE(Seals(write, {1, 2, 3}));
}

TEST_F(WriteSafetyTest, ARollingRestartDelaysWritesInsteadOfConfiningThem) {
  Start("aabc");
  const Written write = Begin();
  Silence(3);
  Silence(4);
  for (int second = 0; second < 4; ++second) {
    EXPECT_EQ(Place(write, {3, 4}), "wait");
    EXPECT_FALSE(Seals(write, {1, 2}));
    sim_.RunFor(absl::Seconds(1));
  }
  Return(3);
  EXPECT_EQ(Place(write, {}, {3, 4}), "aab");
}

TEST_F(WriteSafetyTest, OneMachineSufficesOnlyWhileNoWriteReachesAnother) {
  Start("aabc");
  const Written write = Begin();
  Place(write, {3, 4});
  sim_.RunFor(absl::Seconds(5));
  EXPECT_EQ(Place(write, {3, 4}), "aa");
  EXPECT_TRUE(Seals(write, {1, 2}));
  Store({1, 3, 4});
  EXPECT_FALSE(Seals(write, {1, 2}));
}

TEST_F(WriteSafetyTest, OfTwoDisksEachWriteTriesBoth) {
  Start("aa");
  const Written write = Begin();
  EXPECT_EQ(Place(write, {2}), "a");
  EXPECT_EQ(Place(Begin(), {}, {2}), "aa");
  EXPECT_EQ(Place(write, {1}, {2}), "aa") << "both have stalled";
}

TEST_F(WriteSafetyTest, AChunkThatWasPlacedBeforeAServerReturnedIsWrittenAgain) {
  Start("abc");
  Silence(3);
  const Written write = Begin();
  EXPECT_TRUE(Seals(write, {1, 2}));
  Return(3);
  EXPECT_FALSE(Seals(write, {1, 2}));
  Silence(1);
  EXPECT_FALSE(Seals(write, {1, 2}));
}

TEST_F(WriteSafetyTest, ARunningWriteNeedsAndKeepsTheReplicasThatWereSetMeanwhile) {
  settings_.set_default_replicas(2);
  Start("abc");
  mlog::Command command;
  mlog::Command::BeginWrite& begin = *command.mutable_begin_write();
  begin.set_key(KeyOfShardZero());
  begin.set_wanted_replicas(2);
  begin.set_required_replicas(1);
  begin.set_replica_source(mlog::REPLICA_SOURCE_DEFAULT);
  begin.set_chunk_count(1);
  begin.set_expiry_ms(3600'000);
  const mlog::Result begun = Apply(command);
  const uint64_t sequence = begun.allocated().first_sequence();
  const Written write{begun.draft_id(), ChunkHandle(ShardId(0), sequence)};
  const DraftTable& drafts = machine_.FindShard(ShardId(0))->drafts();
  EXPECT_TRUE(Seals(write, {1, 2}));
  EXPECT_FALSE(AwaitsMoreReplicas(drafts, sequence, leader().conversions.policy()));

  settings_.set_default_replicas(3);
  SetRegistry();
  sim_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(Seals(write, {1, 2}));
  EXPECT_TRUE(Seals(write, {1, 2, 3}));
  EXPECT_TRUE(AwaitsMoreReplicas(drafts, sequence, leader().conversions.policy()));
}

TEST_F(WriteSafetyTest, AStripeMayNotCrowdAMachine) {
  Start("aabbcc");
  const ProtectionPolicy policy(settings_, {{9, 9}, {9, 9}, {9, 9}});
  const WriteSafety& safety = leader().safety;
  EXPECT_TRUE(safety.MaySealStripe({ServerIndex(1), ServerIndex(3), ServerIndex(5)}, policy));
  EXPECT_FALSE(safety.MaySealStripe({ServerIndex(1), ServerIndex(2), ServerIndex(5)}, policy));
}

TEST_F(WriteSafetyTest, AShortWriteIsRepairedWithoutWaitingForTheWalk) {
  Start("abc");
  for (int i = 0; i < 600; ++i) Store({1, 2, 3});
  const ChunkHandle at_once = Store({1, 2}).handle;
  sim_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Holders(at_once).size(), 3u);

  Silence(3);
  const ChunkHandle on_return = Store({1, 2}).handle;
  sim_.RunFor(absl::Seconds(1));
  Return(3);
  sim_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Holders(on_return).size(), 3u);
}

}  // namespace
}  // namespace ballast::master
