// SPDX-License-Identifier: Apache-2.0
// Copies and trims from the call to the log, over heartbeats, in virtual time.
#include <optional>

#include "gmock/gmock.h"
#include "services/master/leader/repair/copy_driver.h"
#include "tests/unit/services/master/leader/heartbeat_world.h"

namespace ballast::master {
namespace {

using ::ballast::testing::HasReason;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::UnorderedElementsAre;

class CopyDriverTest : public HeartbeatWorld {
 protected:
  // One call of MoveReplicas.
  struct Call {
    v1::MoveReplicasRequest request;
    v1::MoveReplicasResponse response;
    std::optional<absl::Status> status;

    // The outcome of a move, as a status.
    absl::Status Outcome(int index) const {
      const auto& outcome = response.outcomes(index);
      return outcome.code() == 0 ? absl::OkStatus() : MakeError(outcome.error(), outcome.text());
    }
  };

  void Add(Call& call, ChunkHandle handle, uint32_t from, uint32_t to) {
    auto& move = *call.request.add_moves();
    move.set_handle(handle.value());
    move.set_from_server_id(absl::StrCat("server-", from));
    move.set_to_server_id(absl::StrCat("server-", to));
  }
  void Start(Call& call) {
    RunMoves(leader().copies, call.request, call.response,
             [&call](const absl::Status& status) { call.status = status; });
  }
  bool Ends(Call& call, absl::Duration within = absl::Seconds(60)) {
    return sim_.RunUntilTrue([&] { return call.status.has_value(); }, within);
  }
  absl::Status Move(ChunkHandle handle, uint32_t from, uint32_t to) {
    Call call;
    Add(call, handle, from, to);
    Start(call);
    EXPECT_TRUE(Ends(call));
    EXPECT_EQ(call.status, absl::OkStatus());
    return call.response.outcomes_size() == 1 ? call.Outcome(0) : absl::UnknownError("none");
  }
  bool IsTrimmed(ChunkHandle handle, uint32_t server) {
    return machine_.FindShard(handle.shard())
        ->trims()
        .Contains(handle.sequence(), ServerIndex(server));
  }
  // A chunk that servers hold and have reported.
  ChunkHandle StoreAndReport(const std::vector<uint32_t>& servers) {
    const ChunkHandle handle = Store(servers).handle;
    sim_.RunFor(absl::Seconds(6));
    return handle;
  }
  template <typename Has>
  std::vector<v1::Command> Ordered(uint32_t index, Has has) {
    std::vector<v1::Command> found;
    for (const v1::Command& command : server(index).commands) {
      if ((command.*has)()) found.push_back(command);
    }
    return found;
  }
};

TEST_F(CopyDriverTest, AMoveCopiesLogsTrimsAndDeletes) {
  StartServers(4);
  const ChunkHandle handle = StoreAndReport({1, 2, 3});
  Call call;
  Add(call, handle, 1, 4);
  Start(call);
  sim_.RunFor(absl::Milliseconds(1));
  const auto orders = Ordered(4, &v1::Command::has_replicate);
  ASSERT_EQ(orders.size(), 1u) << "no tick was needed";
  EXPECT_EQ(orders[0].handle(), handle.value());
  EXPECT_EQ(orders[0].replicate().length_bytes(), 1000u);
  EXPECT_EQ(orders[0].replicate().crc32c(), 7u);
  EXPECT_EQ(orders[0].replicate().sources_size(), 3);
  EXPECT_EQ(orders[0].replicate().traffic(), v1::TRAFFIC_CLASS_REBALANCE);
  EXPECT_EQ(orders[0].fence().term(), 1u);
  EXPECT_FALSE(call.status.has_value());

  server(4).Beat(kShards);  // the result and the new replica
  sim_.RunFor(absl::Milliseconds(1));
  ASSERT_TRUE(call.status.has_value()) << "no tick was needed";
  EXPECT_EQ(*call.status, absl::OkStatus());
  EXPECT_EQ(call.Outcome(0), absl::OkStatus());
  EXPECT_EQ(call.response.outcomes(0).bytes_copied(), 1000u);
  EXPECT_TRUE(IsTrimmed(handle, 1));
  EXPECT_THAT(Readable(handle), UnorderedElementsAre(2, 3, 4));
  for (uint32_t s : {2, 3, 4}) {
    EXPECT_THAT(Ordered(1, &v1::Command::has_delete_replica), IsEmpty()) << s << " reads it first";
    EXPECT_THAT(Ordered(s, &v1::Command::has_verify), SizeIs(1)) << s;
    server(s).Beat(kShards);
    sim_.RunFor(absl::Milliseconds(1));
  }
  const auto deletes = Ordered(1, &v1::Command::has_delete_replica);
  ASSERT_EQ(deletes.size(), 1u);
  EXPECT_EQ(deletes[0].delete_replica().cause(), v1::Command::Delete::CAUSE_TRIM);
  EXPECT_EQ(deletes[0].delete_replica().length_bytes(), 1000u);

  server(1).Beat(kShards);
  sim_.RunFor(absl::Milliseconds(1));
  EXPECT_FALSE(IsTrimmed(handle, 1));
  EXPECT_THAT(Logged(handle), ElementsAre(2, 3, 4));
  EXPECT_FALSE(server(1).Holds(handle));
  EXPECT_THAT(Move(handle, 1, 4), HasReason(v1::REASON_REPLICA_NOT_FOUND)) << "it was made";
}

TEST_F(CopyDriverTest, UnaryCallersMoveToo) {
  StartServers(2);
  const ChunkHandle handle = Store({1}).handle;
  for (uint32_t s : {1, 2}) {
    muted_[s] = true;
    server(s).Disconnect();
    server(s).BeatUnary(kShards);
  }
  sim_.RunFor(absl::Milliseconds(1));
  Call call;
  Add(call, handle, 1, 2);
  Start(call);
  sim_.RunFor(absl::Milliseconds(1));
  server(2).BeatUnary(kShards);  // fetches the order
  EXPECT_TRUE(server(2).Holds(handle));
  server(2).BeatUnary(kShards);  // tells how it went
  sim_.RunFor(absl::Milliseconds(1));
  ASSERT_TRUE(call.status.has_value());
  EXPECT_EQ(call.Outcome(0), absl::OkStatus());
  server(1).BeatUnary(kShards);
  EXPECT_TRUE(server(1).Holds(handle)) << "the other one is to be read first";
  server(2).BeatUnary(kShards);  // fetches the order, which waited for it
  server(2).BeatUnary(kShards);  // it is sound
  sim_.RunFor(absl::Milliseconds(1));
  server(1).BeatUnary(kShards);
  EXPECT_FALSE(server(1).Holds(handle));
  server(1).BeatUnary(kShards);
  sim_.RunFor(absl::Milliseconds(1));
  EXPECT_FALSE(IsTrimmed(handle, 1));
  EXPECT_THAT(Logged(handle), ElementsAre(2));
}

TEST_F(CopyDriverTest, TheOutcomesOfOneCallAreItsMovesOwn) {
  StartServers(5);
  const ChunkHandle one = StoreAndReport({1, 2});
  const ChunkHandle two = StoreAndReport({1, 2});
  Call call;
  Add(call, one, 1, 3);
  Add(call, one, 1, 4);  // begins when the first has ended, and finds the source's replica trimmed
  Add(call, two, 1, 2);
  Add(call, two, 5, 4);
  Add(call, ChunkHandle(ShardId(0), 999), 1, 4);
  Add(call, two, 1, 9);
  Add(call, two, 2, 4);
  Start(call);
  ASSERT_TRUE(Ends(call));
  EXPECT_EQ(call.Outcome(0), absl::OkStatus());
  EXPECT_THAT(call.Outcome(1), HasReason(v1::REASON_REPLICA_NOT_FOUND));
  EXPECT_THAT(call.Outcome(2), HasReason(v1::REASON_REPLICA_EXISTS));
  EXPECT_THAT(call.Outcome(3), HasReason(v1::REASON_REPLICA_NOT_FOUND));
  EXPECT_THAT(call.Outcome(4), HasReason(v1::REASON_CHUNK_NOT_FOUND));
  EXPECT_THAT(call.Outcome(5), HasReason(v1::REASON_UNKNOWN_SERVER));
  EXPECT_EQ(call.Outcome(6), absl::OkStatus());
  sim_.RunFor(absl::Seconds(12));
  EXPECT_THAT(Logged(one), ElementsAre(2, 3));
  EXPECT_THAT(Logged(two), ElementsAre(1, 4));
}

TEST_F(CopyDriverTest, AMoveIntoTheZoneOfAnotherReplicaIsRefused) {
  zones_ = {{1, "a"}, {2, "b"}, {3, "c"}, {4, "b"}, {5, "a"}};
  StartServers(5);
  const ChunkHandle spread = StoreAndReport({1, 2, 3});
  EXPECT_THAT(Move(spread, 1, 4), HasReason(v1::REASON_UNSAFE_CHANGE));
  EXPECT_THAT(server(4).commands, IsEmpty());
  EXPECT_EQ(Move(spread, 1, 5), absl::OkStatus()) << "within the source's zone";
  EXPECT_EQ(Move(StoreAndReport({1, 2, 5}), 1, 4), absl::OkStatus())
      << "it is no worse than before";
}

TEST_F(CopyDriverTest, NoReplicaIsDeletedWhileAnotherTrimOfItsChunkIsBeingLogged) {
  StartServers(3);
  const ChunkHandle handle = StoreAndReport({1, 2, 3});
  for (uint32_t s : {1, 2, 3}) muted_[s] = true;
  leader().copies.ProposeTrim(handle, ServerIndex(1), 2, [] {});
  sim_.RunFor(absl::Milliseconds(1));
  ASSERT_THAT(Ordered(2, &v1::Command::has_verify), SizeIs(1));
  ASSERT_THAT(Ordered(3, &v1::Command::has_verify), SizeIs(1));

  leader().copies.ProposeTrim(handle, ServerIndex(2), 1, [] {});
  for (uint32_t s : {2, 3}) server(s).Beat(kShards);  // both are sound
  leader().copies.Step();
  ASSERT_FALSE(IsTrimmed(handle, 2));
  EXPECT_THAT(Ordered(1, &v1::Command::has_delete_replica), IsEmpty());
  sim_.RunFor(absl::Milliseconds(1));
  EXPECT_FALSE(leader().copies.IsLoggingTrim(handle));
}

TEST_F(CopyDriverTest, ATrimIsRevokedWhenTheTargetIsLost) {
  StartServers(4);
  const ChunkHandle handle = StoreAndReport({1, 2, 3});
  server(1).obeys = false;  // hears the delete and does not get to it
  EXPECT_EQ(Move(handle, 1, 4), absl::OkStatus());
  ASSERT_TRUE(IsTrimmed(handle, 1));
  sim_.RunFor(absl::Seconds(6));
  ASSERT_THAT(Ordered(1, &v1::Command::has_delete_replica), SizeIs(1));
  server(4).Disconnect();
  muted_[4] = true;
  sim_.RunFor(absl::Seconds(20));
  EXPECT_EQ(status(4).liveness(), v1::LIVENESS_DEAD);
  EXPECT_THAT(Ordered(1, &v1::Command::has_keep), ::testing::Not(IsEmpty()));
  EXPECT_TRUE(IsTrimmed(handle, 1)) << "it has not answered";
  EXPECT_THAT(Readable(handle), UnorderedElementsAre(2, 3));
  server(1).obeys = true;
  sim_.RunFor(absl::Seconds(20));
  EXPECT_FALSE(IsTrimmed(handle, 1));
  EXPECT_THAT(Readable(handle), UnorderedElementsAre(1, 2, 3));
  EXPECT_TRUE(server(1).Holds(handle));
}

TEST_F(CopyDriverTest, ACheckThatHasWaitedForAFailingOneIsRepeated) {
  StartServers(3);
  const ChunkHandle chunk = StoreAndReport({1, 2, 3});
  server(3).refusals = {{v1::Command::kVerify, v1::REASON_OVERLOADED}};
  leader().copies.ProposeTrim(chunk, ServerIndex(1), 2, [] {});
  sim_.RunFor(absl::Minutes(30));
  EXPECT_THAT(Ordered(2, &v1::Command::has_verify), SizeIs(1)) << "more would be of no use yet";
  server(2).rotten.insert(chunk);
  server(3).refusals.clear();
  sim_.RunFor(absl::Minutes(3));
  EXPECT_TRUE(server(1).Holds(chunk));
  EXPECT_FALSE(IsTrimmed(chunk, 1));
}

TEST_F(CopyDriverTest, AKeepThatIsOpenWhenItsShardIsReplacedIsCancelled) {
  StartServers(1);
  const ChunkHandle handle = StoreAndReport({1});
  CommandLedger& ledger = leader().commands.ledger;
  const uint64_t keep = ledger.TryBegin(ServerIndex(1), CommandKind::kKeep, handle, 10,
                                        leader().Now(), absl::Minutes(1));
  ASSERT_TRUE(ledger.IsUnderWay(ServerIndex(1), CommandKind::kKeep, handle));
  leader().OnShardReplaced(handle.shard());
  EXPECT_FALSE(ledger.Finish(ServerIndex(1), keep, true).has_value());
}

// A log refuses at once while its disk has no room or leadership is handed over.
TEST_F(CopyDriverTest, WhatTheLogRefusesIsProposedAgainInALaterTick) {
  const auto is_busy = [this] {
    return sim_.RunUntilTrue([most = sim_.steps() + 5000, this] { return sim_.steps() > most; },
                             absl::Seconds(10));
  };
  StartServers(4);
  const ChunkHandle handle = StoreAndReport({1, 2, 3});
  Call call;
  Add(call, handle, 1, 4);
  Start(call);
  log_.RefuseProposals(MakeError(v1::REASON_OVERLOADED, "too many"));
  ASSERT_FALSE(is_busy()) << "with the new location";
  EXPECT_FALSE(call.status.has_value());
  server(1).obeys = false;
  log_.RefuseProposals(absl::OkStatus());
  ASSERT_TRUE(Ends(call));
  EXPECT_EQ(call.Outcome(0), absl::OkStatus());

  log_.RefuseProposals(MakeError(v1::REASON_METADATA_FULL, "full"));
  server(1).Lose(handle);
  ASSERT_FALSE(is_busy()) << "with the end of the trim";
  EXPECT_TRUE(IsTrimmed(handle, 1));
  log_.RefuseProposals(absl::OkStatus());
  sim_.RunFor(absl::Seconds(10));
  EXPECT_FALSE(IsTrimmed(handle, 1));
}

TEST_F(CopyDriverTest, UnverifiedReplicasAreVerifiedBeforeTheSourceGoes) {
  StartServers(3);
  const Written written = Begin();
  for (uint32_t s : {1, 2}) server(s).Put(written.handle, {1000, 7, false}, /*verified=*/false);
  Seal(written, {1, 2});
  sim_.RunFor(absl::Seconds(6));
  server(2).refusals[v1::Command::kVerify] = v1::REASON_CHECKSUM_MISMATCH;
  Call call;
  Add(call, written.handle, 1, 3);
  Start(call);
  EXPECT_FALSE(Ends(call));
  EXPECT_EQ(Ordered(2, &v1::Command::has_verify).size(), 1u) << "asked again only after a while";
  EXPECT_FALSE(IsTrimmed(written.handle, 1));
  server(2).refusals.clear();
  EXPECT_TRUE(Ends(call));
  EXPECT_EQ(call.Outcome(0), absl::OkStatus());
}

TEST_F(CopyDriverTest, AChunkDeletedMeanwhileEndsItsMove) {
  StartServers(3);
  const Written written = Store({1, 2});
  sim_.RunFor(absl::Seconds(6));
  server(3).obeys = false;
  Call call;
  Add(call, written.handle, 1, 3);
  Start(call);
  sim_.RunFor(absl::Milliseconds(1));
  ASSERT_EQ(Ordered(3, &v1::Command::has_replicate).size(), 1u);
  Abort(written);
  ASSERT_TRUE(Ends(call));
  EXPECT_THAT(call.Outcome(0), HasReason(v1::REASON_CHUNK_NOT_FOUND));
}

TEST_F(CopyDriverTest, AChunkDeletedAfterItsTrimIsGarbageEverywhere) {
  StartServers(3);
  const Written written = Store({1, 2});
  sim_.RunFor(absl::Seconds(6));
  server(1).refusals[v1::Command::kDeleteReplica] = v1::REASON_STALE_FENCE;
  EXPECT_EQ(Move(written.handle, 1, 3), absl::OkStatus());
  EXPECT_TRUE(IsTrimmed(written.handle, 1));
  Abort(written);
  EXPECT_FALSE(IsTrimmed(written.handle, 1));
  server(1).refusals.clear();
  sim_.RunFor(absl::Seconds(30));
  for (uint32_t s : {1, 2, 3}) EXPECT_FALSE(server(s).Holds(written.handle)) << s;
}

TEST_F(CopyDriverTest, ALostOrderIsGivenAgainOnANewStream) {
  StartServers(3);
  const ChunkHandle handle = StoreAndReport({1, 2});
  server(3).obeys = false;
  Call call;
  Add(call, handle, 1, 3);
  Start(call);
  sim_.RunFor(absl::Milliseconds(1));
  ASSERT_EQ(Ordered(3, &v1::Command::has_replicate).size(), 1u);
  server(3).Disconnect();
  server(3).obeys = true;
  server(3).Connect();
  server(3).Beat(kShards);
  ASSERT_TRUE(Ends(call));
  EXPECT_EQ(call.Outcome(0), absl::OkStatus());
  EXPECT_EQ(Ordered(3, &v1::Command::has_replicate).size(), 2u);
}

TEST_F(CopyDriverTest, TheEndOfATermEndsCallsAndTheNextLeaderFinishesTheTrim) {
  StartServers(4);
  const ChunkHandle handle = StoreAndReport({1, 2, 3});
  server(4).obeys = false;
  Call begun;
  Add(begun, handle, 1, 4);
  Add(begun, handle, 2, 4);
  Start(begun);
  sim_.RunFor(absl::Milliseconds(1));
  Call fresh;
  Add(fresh, handle, 2, 4);
  Start(fresh);
  LeadAnew();
  sim_.RunFor(absl::Milliseconds(1));
  EXPECT_THAT(*begun.status, HasReason(v1::REASON_OUTCOME_UNKNOWN));
  EXPECT_THAT(*fresh.status, HasReason(v1::REASON_NOT_LEADER)) << "it had not begun";

  const auto reconnect = [&] {
    for (uint32_t s = 1; s <= 4; ++s) {
      server(s).Connect();
      KeepBeating(server(s));
    }
  };
  reconnect();
  sim_.RunFor(absl::Milliseconds(10));
  server(4).obeys = true;
  server(1).obeys = false;
  EXPECT_EQ(Move(handle, 1, 4), absl::OkStatus());
  ASSERT_TRUE(IsTrimmed(handle, 1));
  LeadAnew();
  server(1).obeys = true;
  server(1).commands.clear();
  sim_.RunFor(absl::Seconds(1));
  EXPECT_THAT(server(1).commands, IsEmpty());
  reconnect();
  sim_.RunFor(absl::Seconds(1));
  EXPECT_THAT(Ordered(1, &v1::Command::has_delete_replica), IsEmpty())
      << "what an earlier leader had checked is worth nothing";
  sim_.RunFor(absl::Seconds(6));
  const auto deletes = Ordered(1, &v1::Command::has_delete_replica);
  ASSERT_EQ(deletes.size(), 1u);
  EXPECT_EQ(deletes[0].delete_replica().cause(), v1::Command::Delete::CAUSE_TRIM);
  sim_.RunFor(absl::Seconds(10));
  EXPECT_FALSE(IsTrimmed(handle, 1));
  EXPECT_THAT(Logged(handle), ElementsAre(2, 3, 4));
}

}  // namespace
}  // namespace ballast::master
