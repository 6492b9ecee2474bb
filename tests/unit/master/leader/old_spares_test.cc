// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/master/leader/heartbeat_world.h"

namespace ballast::master {
namespace {

using OldSparesTest = HeartbeatWorld;

TEST_F(OldSparesTest, AWriteAfterAPauseTakesHandlesThatNoOldCopyKnows) {
  mlog::Command open;
  open.mutable_open_session();
  mlog::Command begin;
  begin.mutable_request()->set_sequence(1);
  begin.mutable_begin_write()->set_chunk_count(1);
  begin.mutable_begin_write()->set_expiry_ms(3'600'000);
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
  EXPECT_FALSE(gets_spare_after(1));
  EXPECT_FALSE(gets_spare_after(11));
  EXPECT_TRUE(gets_spare_after(1));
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
  InheritedSparesTest() { StartServers(2); }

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

TEST_F(InheritedSparesTest, OnlyAUsedOneStaysAndItBlocksNoDrain) {
  const ChunkHandle used = Inherit(2);
  server(1).Put(used);
  sim_.RunFor(absl::Minutes(2));
  EXPECT_EQ(SpareCount(), 1u);
  EXPECT_TRUE(server(1).Holds(used));
  EXPECT_EQ(leader().fsck.Page(ChunkHandle()).findings_size(), 0);
  SetRegistry({{1, v1::SERVER_STATE_DRAINING}});
  sim_.RunFor(absl::Minutes(2));
  EXPECT_FALSE(server(1).Holds(used));
}

TEST_F(InheritedSparesTest, TheNewestStayUntilEveryServerHasReported) {
  const ChunkHandle newest = Inherit(300);
  LeadAnew();
  server(2).Disconnect();
  server(1).Connect();
  sim_.RunFor(absl::Minutes(2));
  EXPECT_EQ(SpareCount(), 256u);
  EXPECT_TRUE(SpareShard().drafts().Owns(newest.sequence()));
}

}  // namespace
}  // namespace ballast::master
