// SPDX-License-Identifier: Apache-2.0
#include <set>
#include <string>

#include "tests/integration/master/service_fixture.h"
#include "tests/support/status_matchers.h"

namespace ballast::master {
namespace {

using testing::HasReason;
using Stub = v1::Master::Stub;

class SpareDraftsTest : public ServiceFixture {
 protected:
  SpareDraftsTest() {
    Start();
    v1::Registry without_servers;
    without_servers.set_version(1);
    *without_servers.mutable_settings() = DefaultSettings();
    OnExecutor([&] { member_.OnRegistry(without_servers); });
  }

  v1::BeginWriteRequest SpareRequest() {
    v1::BeginWriteRequest request = BeginRequest("k", 1);
    request.set_accepts_spare(true);
    return request;
  }
  v1::BeginWriteResponse Begin(const v1::BeginWriteRequest& request) {
    v1::BeginWriteResponse response;
    EXPECT_OK(Call(&Stub::BeginWrite, request, &response));
    return response;
  }
  v1::BeginWriteResponse Begin() { return Begin(SpareRequest()); }
  void Stock() { EXPECT_FALSE(Begin().spare()); }
  absl::Status Seal(const v1::BeginWriteResponse& begun, const std::string& key = "k") {
    v1::SealChunksRequest request;
    Identify(ShardOf("k"), request.mutable_request());
    request.set_draft_id(begun.draft_id());
    request.mutable_binding()->set_key(key);
    v1::SealedChunk& chunk = *request.add_chunks();
    chunk.set_handle(begun.chunks(0).handle());
    chunk.set_length_bytes(100);
    for (const auto& server : begun.chunks(0).servers()) {
      chunk.add_server_indexes(server.server_index());
    }
    v1::SealChunksResponse response;
    return Call(&Stub::SealChunks, request, &response);
  }
  absl::Status Commit(const v1::BeginWriteResponse& begun) {
    v1::CommitObjectRequest request;
    Identify(ShardOf("k"), request.mutable_request());
    request.set_key("k");
    request.set_draft_id(begun.draft_id());
    request.set_chunk_count(1);
    request.set_size_bytes(100);
    v1::CommitObjectResponse response;
    return Call(&Stub::CommitObject, request, &response);
  }
  size_t Spares() {
    size_t count = 0;
    OnExecutor([&] {
      for (uint32_t i = 0; i < kShards; ++i) {
        count += machine_.FindShard(ShardId(i))->drafts().spares().size();
      }
    });
    return count;
  }
};

TEST_F(SpareDraftsTest, ReservesOnlyForWritesThatAcceptSpares) {
  for (int i = 0; i < 3; ++i) Begin(BeginRequest("k", 1));
  EXPECT_EQ(Spares(), 0u);
  Begin();
  EXPECT_EQ(Spares(), kShards);
  EXPECT_FALSE(Begin(BeginRequest("k", 1)).spare());
  for (int i = 0; i < 10; ++i) {
    const auto begun = Begin();
    ASSERT_TRUE(begun.spare());
    EXPECT_OK(Seal(begun));
  }
  EXPECT_EQ(Spares(), kShards);
}

TEST_F(SpareDraftsTest, AWriteSurvivesItsLeaderAndNoHandleIsGivenTwice) {
  std::set<uint64_t> handles;
  std::vector<v1::BeginWriteResponse> open;
  for (int term = 0; term < 3; ++term) {
    for (int i = 0; i < 6; ++i) {
      const auto begun = Begin();
      EXPECT_TRUE(handles.insert(begun.chunks(0).handle()).second);
      if (begun.spare()) open.push_back(begun);
    }
    OnExecutor([&] { log_->SetRole(ReplicatedLog::Role::kFollower); });
    OnExecutor([&] { log_->SetRole(ReplicatedLog::Role::kLeader); });
  }
  EXPECT_EQ(open.size(), 9u);
  for (const auto& begun : open) {
    EXPECT_OK(Seal(begun));
    EXPECT_OK(Commit(begun));
  }
}

TEST_F(SpareDraftsTest, TheRetryOfALoggedRequestGetsItsOwnDraft) {
  const v1::BeginWriteRequest request = SpareRequest();
  const uint64_t draft = Begin(request).draft_id();
  ASSERT_EQ(Spares(), kShards);
  EXPECT_EQ(Begin(request).draft_id(), draft);
}

TEST_F(SpareDraftsTest, TheFirstSealIsCheckedLikeAnyOther) {
  Stock();
  const auto begun = Begin();
  ASSERT_TRUE(begun.spare());
  OnExecutor([&] { view_.gone = {1, 2, 3}; });
  EXPECT_THAT(Seal(begun), HasReason(v1::REASON_CHUNK_UNAVAILABLE));
  EXPECT_THAT(Commit(begun), HasReason(v1::REASON_INVALID_ARGUMENT));
  OnExecutor([&] { view_.gone.clear(); });
  std::string elsewhere = "k";
  while (ShardOf(elsewhere) == ShardOf("k")) elsewhere += "k";
  EXPECT_THAT(Seal(begun, elsewhere), HasReason(v1::REASON_INVALID_ARGUMENT));
  v1::Settings raised = DefaultSettings();
  raised.set_default_replicas(4);
  raised.set_min_replicas(4);
  service_.SetSettings(raised);
  EXPECT_THAT(Seal(begun), HasReason(v1::REASON_CHUNK_UNAVAILABLE));
  service_.SetSettings(DefaultSettings());
  EXPECT_OK(Seal(begun));
  EXPECT_OK(Commit(begun));
}

TEST_F(SpareDraftsTest, AFullMetadataDiskStillRefusesNewWrites) {
  Stock();
  OnExecutor([&] {
    ReplicatedLog::Room room;
    room.growth = MakeError(v1::REASON_METADATA_FULL, "full");
    log_->SetRoom(room);
  });
  v1::BeginWriteResponse response;
  EXPECT_THAT(Call(&Stub::BeginWrite, SpareRequest(), &response),
              HasReason(v1::REASON_METADATA_FULL));
}

TEST_F(SpareDraftsTest, AQuarantinedSpareIsNotUsed) {
  Stock();
  OnExecutor([&] {
    std::vector<mlog::Command> skips;
    PlanQuarantineOfSpares(machine_, skips);
    for (const mlog::Command& skip : skips) member_.proposer().Propose(skip, [](const auto&) {});
  });
  ASSERT_OK(Put("k", "applied after the skips"));
  EXPECT_GT(ChunkHandle(Begin().chunks(0).handle()).sequence(), Shard::kSkippedHandles);
}

}  // namespace
}  // namespace ballast::master
