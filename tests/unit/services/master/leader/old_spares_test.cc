// SPDX-License-Identifier: Apache-2.0
#include <utility>

#include "services/master/maintenance/balance/evacuation.h"
#include "tests/unit/services/master/leader/heartbeat_world.h"

namespace ballast::master {
namespace {

using OldSparesTest = HeartbeatWorld;

TEST_F(OldSparesTest, AWriteAfterAPauseTakesHandlesThatNoOldCopyKnows) {
  mlog::Command open;
  open.mutable_open_session();
  mlog::Command begin;
  begin.mutable_request()->set_sequence(1);
  begin.mutable_begin_write()->set_chunk_count(1);
  begin.mutable_begin_write()->set_expiry_ms(30'000);
  StartServers(2);
  leader().proposer().Propose(open, [&](const absl::StatusOr<mlog::Result>& result) {
    begin.mutable_request()->set_session_id(result->session_id());
  });
  v1::BeginWriteRequest request;
  request.set_accepts_spare(true);
  const auto gets_spare_after = [&](int seconds) {
    sim_.RunFor(absl::Seconds(seconds));
    return leader().spares.TryBegin(request, begin).has_value();
  };
  EXPECT_FALSE(gets_spare_after(1));
  EXPECT_FALSE(gets_spare_after(11));
  EXPECT_TRUE(gets_spare_after(1));

  const ChunkHandle abandoned(ShardId(0), 1);
  server(1).Put(abandoned);
  sim_.RunFor(absl::Minutes(2));
  EXPECT_FALSE(server(1).Holds(abandoned)) << "a leader knows that it has not committed this";

  EXPECT_FALSE(gets_spare_after(1));
  leader().spares.OnConversionBegun(ShardId(0));
  EXPECT_FALSE(gets_spare_after(1)) << "an old copy may have the conversion's reservation";
  EXPECT_TRUE(gets_spare_after(1));

  LeadAnew();
  EXPECT_FALSE(gets_spare_after(1));
  EXPECT_FALSE(gets_spare_after(1)) << "the servers have not reported yet";
}

TEST_F(OldSparesTest, AnOldCopyOfTheMetadataKeepsWhatWasWrittenWithItsSparesInAnyShard) {
  StartServers(2);
  mlog::Command reserve;
  reserve.set_shard(1);
  reserve.mutable_reserve_draft()->set_handle_count(1);
  reserve.mutable_reserve_draft()->set_expiry_ms(10'000);
  leader().proposer().Propose(reserve, [](const auto&) {});
  sim_.RunFor(absl::Seconds(6));
  const Shard& shard = *machine_.FindShard(ShardId(1));
  ASSERT_EQ(shard.drafts().spares().size(), 1u);
  const ChunkHandle used(ShardId(1), shard.allocated_mark());
  server(1).Put(used);
  server(1).Put(ChunkHandle(ShardId(0), 100));
  sim_.RunFor(absl::Minutes(2));
  EXPECT_TRUE(shard.drafts().spares().empty());
  EXPECT_TRUE(server(1).Holds(used));
}

class InheritedSparesTest : public HeartbeatWorld {
 protected:
  InheritedSparesTest() { StartServers(3); }

  const Shard& SpareShard() { return *machine_.FindShard(ShardId(1)); }
  size_t SpareCount() { return SpareShard().drafts().spares().size(); }
  // Bypasses SpareDrafts, like an earlier leader. Returns the last spare's handle.
  ChunkHandle Inherit(int count) {
    mlog::Command reserve;
    reserve.set_shard(1);
    reserve.mutable_reserve_draft()->set_handle_count(1);
    reserve.mutable_reserve_draft()->set_expiry_ms(10'000);
    for (int i = 0; i < count; ++i) leader().proposer().Propose(reserve, [](const auto&) {});
    sim_.RunFor(absl::Seconds(6));
    return ChunkHandle(ShardId(1), SpareShard().allocated_mark());
  }
};

TEST_F(InheritedSparesTest, AUsedOneStaysWithoutAFindingUntilItIsPurged) {
  const ChunkHandle used = Inherit(2);
  server(1).Put(used);
  sim_.RunFor(absl::Seconds(6));
  mlog::Entry later;
  later.set_stamp_ms(uint64_t{400} * 86'400'000);
  later.add_commands()->mutable_expire_drafts();
  log_.Propose(later.SerializeAsString(), [](const auto&) {});
  sim_.RunFor(absl::Minutes(2));
  EXPECT_EQ(SpareCount(), 1u);
  EXPECT_TRUE(server(1).Holds(used));
  EXPECT_EQ(leader().fsck.Page(ChunkHandle()).findings_size(), 0);

  const ChunkHandle in_flight = Inherit(1);
  server(1).Put(in_flight);
  leader().inherited_spares.Purge([](const absl::Status& status) { EXPECT_OK(status); });
  sim_.RunFor(absl::Seconds(10));
  EXPECT_FALSE(server(1).Holds(used));
  EXPECT_TRUE(server(1).Holds(in_flight));
}

TEST_F(InheritedSparesTest, ADrainMovesItsChunks) {
  const ChunkHandle used = Inherit(1);
  server(1).Put(used);
  server(2).refusals = server(3).refusals = {{v1::Command::kReplicate, v1::REASON_NO_SPACE}};
  SetRegistry({{1, v1::SERVER_STATE_DRAINING}});
  sim_.RunFor(absl::Minutes(1));
  EXPECT_TRUE(server(1).Holds(used));
  server(3).refusals.clear();
  sim_.RunFor(absl::Minutes(2));
  EXPECT_FALSE(server(1).Holds(used));
  EXPECT_TRUE(server(3).Holds(used));
}

TEST_F(InheritedSparesTest, ADrainKeepsTheOnlyIntactReplica) {
  const ChunkHandle used = Inherit(1);
  for (const uint32_t index : {1, 2, 3}) server(index).Put(used);
  for (const uint32_t index : {2, 3}) server(index).rotten.insert(used);
  sim_.RunFor(absl::Seconds(6));
  SetRegistry({{1, v1::SERVER_STATE_DRAINING}});
  sim_.RunFor(absl::Minutes(2));
  EXPECT_TRUE(server(1).Holds(used));
}

TEST_F(InheritedSparesTest, AnOldCheckJustifiesNoDelete) {
  const ChunkHandle used = Inherit(1);
  for (const uint32_t index : {1, 2, 3}) server(index).Put(used);
  server(3).refusals = {{v1::Command::kVerify, v1::REASON_OVERLOADED}};
  SetRegistry({{1, v1::SERVER_STATE_DRAINING}});
  sim_.RunFor(absl::Minutes(10));
  for (const uint32_t index : {2, 3}) server(index).rotten.insert(used);
  server(3).refusals.clear();
  sim_.RunFor(absl::Minutes(3));
  EXPECT_TRUE(server(1).Holds(used));
}

TEST_F(InheritedSparesTest, AFailedReadVoidsAnEarlierCheck) {
  const ChunkHandle used = Inherit(1);
  for (const uint32_t index : {1, 2, 3}) server(index).Put(used);
  server(3).refusals = {{v1::Command::kVerify, v1::REASON_OVERLOADED}};
  SetRegistry({{1, v1::SERVER_STATE_DRAINING}});
  ASSERT_TRUE(sim_.RunUntilTrue([&] { return !server(2).commands.empty(); }, absl::Minutes(2)));
  sim_.RunFor(absl::Seconds(10));
  std::swap(server(2).refusals, server(3).refusals);
  ASSERT_NE(leader().commands.Verify(ServerIndex(2), used), 0u);
  sim_.RunFor(absl::Minutes(3));
  EXPECT_TRUE(server(1).Holds(used));
  server(2).refusals.clear();
  sim_.RunFor(absl::Minutes(6));
  EXPECT_FALSE(server(1).Holds(used));
}

TEST_F(InheritedSparesTest, AllStayUntilEveryServerHasReportedAndDelayNoOtherExpiry) {
  const ChunkHandle oldest = Inherit(1);
  Inherit(kSparesPerShardMax - 1);
  server(2).Put(oldest);
  server(2).Disconnect();
  LeadAnew();
  server(1).Connect();
  server(3).Connect();
  mlog::Command begin;
  begin.set_shard(1);
  begin.mutable_open_session();
  const uint64_t session = Propose(begin).session_id();
  begin.mutable_request()->set_session_id(session);
  begin.mutable_request()->set_sequence(1);
  auto& write = *begin.mutable_begin_write();
  write.set_key("k");
  while (machine_.ShardOf(write.key()) != ShardId(1)) write.mutable_key()->push_back('k');
  write.set_wanted_replicas(1);
  write.set_required_replicas(1);
  write.set_expiry_ms(30'000);
  ASSERT_EQ(Propose(begin).text(), "");
  sim_.RunFor(absl::Minutes(1));
  EXPECT_EQ(SpareCount(), kSparesPerShardMax);
  EXPECT_EQ(SpareShard().drafts().size(), 0u);

  server(2).Connect();
  KeepBeating(server(2));
  sim_.RunFor(absl::Minutes(1));
  EXPECT_EQ(SpareCount(), 1u);
  EXPECT_TRUE(server(2).Holds(oldest));
}

// An earlier leader's spare in shard 0, and three drafts there: with a sealed chunk, an unsealed one and none.
class OpenDraftsTest : public HeartbeatWorld {
 protected:
  OpenDraftsTest() {
    StartServers(3);
    mlog::Command reserve;
    reserve.mutable_reserve_draft()->set_handle_count(1);
    reserve.mutable_reserve_draft()->set_expiry_ms(kHourMs);
    Propose(reserve);
    sealed_ = Store({1, 2, 3}).handle;
    unsealed_ = Begin().handle;
    server(1).Put(unsealed_);
    Begin();
  }

  void SkipToHour(uint64_t hour) {
    sim_.RunFor(absl::Seconds(6));
    mlog::Entry later;
    later.set_stamp_ms(hour * kHourMs);
    later.add_commands()->mutable_expire_drafts();
    log_.Propose(later.SerializeAsString(), [](const auto&) {});
    sim_.RunFor(absl::Minutes(1));
    session_ = request_ = 0;
  }
  size_t DraftCount() { return machine_.FindShard(ShardId(0))->drafts().size(); }

  static constexpr uint64_t kHourMs = 3'600'000;
  const ChunkHandle of_spare_{ShardId(0), 1};
  ChunkHandle sealed_;
  ChunkHandle unsealed_;
};

TEST_F(OpenDraftsTest, TheyExpireIfTheSpareIsUnused) {
  SkipToHour(3);
  EXPECT_EQ(DraftCount(), 0u);
  EXPECT_FALSE(server(1).Holds(sealed_) || server(1).Holds(unsealed_));
}

TEST_F(OpenDraftsTest, AUsedSpareKeepsTheirChunksWithoutAWarningUntilAPurge) {
  server(2).Put(of_spare_);
  SkipToHour(3);
  const ChunkHandle later = Store({1, 2, 3}).handle;
  SkipToHour(6);
  EXPECT_EQ(DraftCount(), 2u);
  EXPECT_TRUE(server(1).Holds(sealed_) && server(1).Holds(unsealed_));
  EXPECT_FALSE(server(1).Holds(later));
  EXPECT_EQ(leader().report.Repair().quarantined(), "");
  EXPECT_EQ(leader().fsck.Page(ChunkHandle()).findings_size(), 0);
  EXPECT_TRUE(leader().inherited_spares.RetainsSealedChunks());

  leader().inherited_spares.Purge([](const absl::Status& status) { EXPECT_OK(status); });
  sim_.RunFor(absl::Seconds(20));
  EXPECT_FALSE(server(1).Holds(sealed_) || server(1).Holds(unsealed_));
}

TEST_F(OpenDraftsTest, ADrainMovesAnUnsealedChunkThatIsKept) {
  server(2).Put(of_spare_);
  SkipToHour(3);
  SetRegistry({{1, v1::SERVER_STATE_DRAINING}});
  sim_.RunFor(absl::Minutes(1));
  EXPECT_FALSE(server(1).Holds(unsealed_));
  EXPECT_TRUE(server(2).Holds(unsealed_) || server(3).Holds(unsealed_));
}

TEST(EvacuationTest, KeepsTheNumberOfReplicasIfItCanAndAlwaysAnIntactOne) {
  std::vector<ServerView> servers(3);
  for (uint32_t i = 0; i < 3; ++i) {
    servers[i].server = ServerIndex(i + 1);
    servers[i].alive = servers[i].accepts = true;
    servers[i].capacity_bytes = 1000;
  }
  servers[0].draining = true;
  std::vector<ReplicaMap::Special> replicas = {{ChunkHandle(), ServerIndex(1), {1000, 7, false}},
                                               {ChunkHandle(), ServerIndex(2), {1000, 7, false}}};
  Rng rng(1);
  const auto plan = [&](size_t wanted) {
    return PlanEvacuation(ClusterView(servers), replicas[0], replicas, wanted, rng);
  };
  EXPECT_TRUE(plan(1).deletes);
  EXPECT_EQ(plan(2).copy_to, ServerIndex(3));
  servers[2].used_bytes = 1;
  EXPECT_FALSE(plan(2).deletes || plan(2).copy_to.has_value());
  servers.pop_back();
  EXPECT_TRUE(plan(2).deletes);
  replicas[1].facts.corrupt = true;
  EXPECT_FALSE(plan(2).deletes);
  replicas[1].facts.corrupt = servers[1].alive = false;
  EXPECT_FALSE(plan(2).deletes);
  replicas[0].facts.corrupt = true;
  EXPECT_TRUE(plan(2).deletes);
}

}  // namespace
}  // namespace ballast::master
