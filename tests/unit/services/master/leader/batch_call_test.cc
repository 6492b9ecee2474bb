// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/objects/write_replies.h"

#include <optional>
#include <string>
#include <vector>

#include "common/types/limits.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/requests.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/leader/control_fixture.h"

namespace ballast::master {
namespace {

using testing::HasReason;

class BatchCallTest : public ControlFixture {
 protected:
  void AddPut(const std::string& key, const std::string& value) {
    v1::PutInlineRequest& put = *request_.add_operations()->mutable_put_inline();
    put.set_key(key);
    put.set_value(value);
    put.set_crc32c(ComputeCrc32c(value).value);
    Identify(key, *put.mutable_request());
  }
  void AddDelete(const std::string& key) {
    v1::DeleteObjectRequest& removal = *request_.add_operations()->mutable_delete_object();
    removal.set_key(key);
    Identify(key, *removal.mutable_request());
  }
  v1::BeginWriteRequest& AddBegin(const std::string& key, uint32_t chunk_count) {
    v1::BeginWriteRequest& begin = *request_.add_operations()->mutable_begin_write();
    begin.set_key(key);
    begin.set_chunk_count(chunk_count);
    begin.set_chunk_bytes(100);
    Identify(key, *begin.mutable_request());
    return begin;
  }
  // Of one chunk, its bytes `crc32c` says.
  void AddSeal(const v1::BeginWriteResponse& begun, uint32_t crc32c) {
    v1::SealChunksRequest& seal = *request_.add_operations()->mutable_seal_chunks();
    seal.set_draft_id(begun.draft_id());
    v1::SealedChunk& chunk = *seal.add_chunks();
    chunk.set_handle(begun.chunks(0).handle());
    chunk.set_length_bytes(100);
    chunk.set_crc32c(crc32c);
    for (uint32_t server : {7u, 8u}) chunk.add_server_indexes(server);
    IdentifyShard(ChunkHandle(begun.draft_id()).shard().value(), *seal.mutable_request());
  }
  void AddCommit(const std::string& key, const v1::BeginWriteResponse& begun, uint32_t crc32c) {
    v1::CommitObjectRequest& commit = *request_.add_operations()->mutable_commit_object();
    commit.set_key(key);
    commit.set_draft_id(begun.draft_id());
    commit.set_size_bytes(100);
    commit.set_crc32c(crc32c);
    commit.set_chunk_count(1);
    Identify(key, *commit.mutable_request());
  }
  void AddReplication(const std::string& key, uint32_t wanted) {
    v1::SetReplicationRequest& set = *request_.add_operations()->mutable_set_replication();
    set.set_key(key);
    set.set_wanted_replicas(wanted);
    Identify(key, *set.mutable_request());
  }
  void AddGet(const std::string& key) {
    request_.add_operations()->mutable_get_object()->set_key(key);
  }
  void Identify(const std::string& key, v1::RequestId& id) {
    IdentifyShard(machine_.ShardOf(key).value(), id);
  }
  void IdentifyShard(uint32_t shard, v1::RequestId& id) {
    if (sessions_[shard] == 0) sessions_[shard] = OpenSession(shard);
    id.set_session_id(sessions_[shard]);
    id.set_sequence(++sequence_);
  }
  void RunIt() {
    EXPECT_OK(Check(request_, kShards, DefaultSettings()));
    response_.Clear();
    std::vector<mlog::Command> commands;
    for (const auto& one : request_.operations()) {
      commands.push_back(ToCommand(one, kShards, DefaultSettings(), {.draft_expiry_ms = 5000}));
    }
    bool answered = false;
    executor_->Post([&] {
      RunBatch({&machine_, &view_, &proposer_}, request_, std::move(commands), response_,
               [&] { answered = true; });
    });
    CHECK(scheduler_.RunUntilTrue([&] { return answered; }, absl::Seconds(1)));
  }
  const v1::BatchResponse::Outcome& outcome(int i) { return response_.outcomes(i); }

  v1::BatchRequest request_;
  v1::BatchResponse response_;
  uint64_t sessions_[kShards] = {};
  uint64_t sequence_ = 0;
};

TEST_F(BatchCallTest, ManyPutsAreOneEntryWithAnOutcomeEach) {
  for (int i = 0; i < 100; ++i) AddPut("key" + std::to_string(i), "v");
  const RaftIndex before = log_.state().last;
  RunIt();
  EXPECT_EQ(log_.state().last, before.Next());
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(outcome(i).code(), 0u);
    EXPECT_GT(outcome(i).put_inline().generation(), 0u);
  }
}

TEST_F(BatchCallTest, OperationsOnOneKeyTakeEffectInListOrder) {
  AddGet("k");
  AddPut("k", "1");
  AddGet("k");
  AddGet("k");
  AddPut("k", "2");
  AddPut("k", "3");
  AddGet("k");
  AddDelete("k");
  AddGet("k");
  RunIt();
  const auto not_found = static_cast<uint32_t>(absl::StatusCode::kNotFound);
  EXPECT_EQ(outcome(0).code(), not_found);
  EXPECT_EQ(outcome(0).error().reason(), v1::REASON_OBJECT_NOT_FOUND);
  EXPECT_FALSE(outcome(0).has_get_object());
  EXPECT_EQ(outcome(2).get_object().inline_data(), "1");
  EXPECT_EQ(outcome(3).get_object().inline_data(), "1");
  EXPECT_EQ(outcome(6).get_object().inline_data(), "3");
  EXPECT_EQ(outcome(7).delete_object().generation(), outcome(6).get_object().object().generation());
  EXPECT_EQ(outcome(8).code(), not_found);
}

TEST_F(BatchCallTest, OneFailureLeavesTheOthersAlone) {
  AddDelete("missing");
  AddPut("k", "v");
  RunIt();
  EXPECT_EQ(outcome(0).error().reason(), v1::REASON_OBJECT_NOT_FOUND);
  EXPECT_FALSE(outcome(0).text().empty());
  EXPECT_EQ(outcome(1).code(), 0u);
}

TEST_F(BatchCallTest, WithoutALeaderEachOperationIsToldSo) {
  AddPut("k", "v");
  AddGet("k");
  log_.SetRole(ReplicatedLog::Role::kFollower);
  RunIt();
  EXPECT_EQ(outcome(0).error().reason(), v1::REASON_NOT_LEADER);
  EXPECT_EQ(outcome(1).error().reason(), v1::REASON_NOT_READY);
  request_.Clear();
  AddGet("k");
  RunIt();
  EXPECT_EQ(outcome(0).error().reason(), v1::REASON_NOT_LEADER);
}

TEST_F(BatchCallTest, WhatHappenedIsToldThoughALaterPartFails) {
  AddPut("a", "1");
  AddPut("k", "1");
  AddGet("k");  // a second round
  AddPut("k", "2");
  log_.AfterNextProposal([this] { log_.SetRole(ReplicatedLog::Role::kFollower); });
  RunIt();
  EXPECT_EQ(outcome(0).code(), 0u);
  EXPECT_GT(outcome(1).put_inline().generation(), 0u);
  EXPECT_EQ(outcome(2).error().reason(), v1::REASON_NOT_LEADER);
  EXPECT_EQ(outcome(3).error().reason(), v1::REASON_NOT_LEADER);
  EXPECT_EQ((*machine_.FindObject("k"))->inline_data(), "1");
}

TEST_F(BatchCallTest, ALostAnswerIsUnknownAndWhatComesAfterItIsNotTried) {
  AddPut("k", "1");
  AddGet("k");
  AddPut("k", "2");
  log_.LoseNextReply(/*applied=*/true);
  RunIt();
  EXPECT_EQ(outcome(0).error().reason(), v1::REASON_OUTCOME_UNKNOWN);
  EXPECT_EQ(outcome(1).error().reason(), v1::REASON_NOT_READY);
  EXPECT_EQ(outcome(2).error().reason(), v1::REASON_NOT_READY);
  EXPECT_EQ((*machine_.FindObject("k"))->inline_data(), "1");
}

TEST_F(BatchCallTest, GetsBeyondWhatAReplyHoldsAreRefusedOneByOne) {
  const std::string value(kInlineBytesMax, 'v');
  ASSERT_EQ(Run(Put("k", value))->code(), 0u);
  for (int i = 0; i < 80; ++i) AddGet("k");
  RunIt();
  EXPECT_EQ(outcome(0).get_object().inline_data(), value);
  EXPECT_EQ(outcome(79).error().reason(), v1::REASON_OVERLOADED);
  EXPECT_LT(response_.ByteSizeLong(), kMessageBytesMax);
}

// --- large writes
// ----------------------------------------------------------------------------------------------

TEST_F(BatchCallTest, LargeWritesBeginWithPlacementAndEndInOneEntryEach) {
  for (int i = 0; i < 10; ++i) AddBegin("key" + std::to_string(i), 2);
  RaftIndex before = log_.state().last;
  RunIt();
  EXPECT_EQ(log_.state().last, before.Next());
  EXPECT_EQ(view_.requests.size(), 10u);
  std::vector<v1::BeginWriteResponse> begun;
  for (int i = 0; i < 10; ++i) {
    begun.push_back(outcome(i).begin_write());
    ASSERT_EQ(begun[i].chunks_size(), 2);
    EXPECT_EQ(begun[i].chunks(1).handle(), begun[i].chunks(0).handle() + 1);
    EXPECT_EQ(begun[i].chunks(0).servers_size(), 3);
    EXPECT_EQ(begun[i].wanted_replicas(), 3u);
    EXPECT_EQ(begun[i].required_replicas(), 2u);
    EXPECT_EQ(begun[i].expiry_ms(), 5000u);
  }
  request_.Clear();
  for (uint32_t i = 0; i < 10; ++i) {
    AddSeal(begun[i], i);
    AddCommit("key" + std::to_string(i), begun[i], i);
    AddReplication("key" + std::to_string(i), 5);
  }
  before = log_.state().last;
  RunIt();
  EXPECT_EQ(log_.state().last, before.Next()) << "seal, commit and the rest are one entry";
  for (int i = 0; i < 10; ++i) {
    EXPECT_TRUE(outcome(3 * i).has_seal_chunks()) << outcome(3 * i).text();
    EXPECT_GT(outcome(3 * i + 1).commit_object().generation(), 0u) << outcome(3 * i + 1).text();
    EXPECT_TRUE(outcome(3 * i + 2).has_set_replication()) << outcome(3 * i + 2).text();
    EXPECT_EQ((*machine_.FindObject("key" + std::to_string(i)))->wanted_replicas(), 5u);
  }
}

TEST_F(BatchCallTest, WithoutPlacementOnlyHandlesAreGiven) {
  view_.servers = 0;
  AddBegin("k", 256).set_no_placement(true);
  request_.mutable_operations(0)->mutable_begin_write()->clear_chunk_bytes();
  RunIt();
  EXPECT_EQ(outcome(0).code(), 0u) << outcome(0).text();
  EXPECT_EQ(outcome(0).begin_write().chunks_size(), 256);
  EXPECT_EQ(outcome(0).begin_write().chunks(255).servers_size(), 0);
  EXPECT_GT(outcome(0).begin_write().chunks(255).handle(), 0u);
  EXPECT_TRUE(view_.requests.empty()) << "nobody was asked for servers";
}

TEST_F(BatchCallTest, AWriteThatFindsNoServersLeavesNoDraftAndTheOthersAlone) {
  view_.servers = 1;
  AddBegin("k", 1);
  AddPut("p", "v");
  AddBegin("k", 1).set_wanted_replicas(1);
  RunIt();
  EXPECT_EQ(outcome(0).error().reason(), v1::REASON_TOO_FEW_SERVERS);
  EXPECT_FALSE(outcome(0).has_begin_write());
  EXPECT_EQ(outcome(1).code(), 0u);
  EXPECT_EQ(outcome(2).begin_write().chunks_size(), 1);
  EXPECT_EQ(machine_.Count().drafts, 1u);
}

TEST_F(BatchCallTest, ARepeatedBatchHasTheSameDraftsAndHandles) {
  AddBegin("k", 3);
  RunIt();
  const v1::BatchResponse first = response_;
  RunIt();
  EXPECT_EQ(response_.SerializeAsString(), first.SerializeAsString());
  EXPECT_EQ(machine_.Count().drafts, 1u);
}

TEST_F(BatchCallTest, WhatBelongsToAnotherGroupIsRefusedAlone) {
  AddPut("a", "1");
  std::string elsewhere = "b";
  while (machine_.ShardOf(elsewhere) == machine_.ShardOf("a")) elsewhere += "b";
  AddPut(elsewhere, "2");
  AddGet(elsewhere);
  request_.add_operations()->mutable_stat_object()->set_key("c");
  mlog::Command next;
  next.mutable_apply_configuration()->set_version(2);
  for (uint32_t shard = 0; shard < kShards; ++shard) {
    next.mutable_apply_configuration()->add_shard_owner(
        shard == machine_.ShardOf(elsewhere).value() ? 0 : 1);
  }
  ASSERT_EQ(Run(next)->code(), 0u);
  RunIt();
  EXPECT_EQ(outcome(0).code(), 0u);
  EXPECT_EQ(outcome(1).error().reason(), v1::REASON_WRONG_GROUP);
  EXPECT_EQ(outcome(2).error().reason(), v1::REASON_WRONG_GROUP);
  AddPut("c", "3");
  RunIt();
  EXPECT_EQ(outcome(3).error().reason(), machine_.ShardOf("c") == machine_.ShardOf(elsewhere)
                                             ? v1::REASON_WRONG_GROUP
                                             : v1::REASON_OBJECT_NOT_FOUND);
}

TEST_F(BatchCallTest, AReadSeesTheCommitBeforeItAndNotTheOneAfterIt) {
  AddBegin("k", 1);
  RunIt();
  const v1::BeginWriteResponse begun = outcome(0).begin_write();
  request_.Clear();
  AddGet("k");
  AddSeal(begun, 4);
  AddCommit("k", begun, 4);
  AddGet("k");
  AddReplication("k", 1);
  AddGet("k");
  RunIt();
  EXPECT_EQ(outcome(0).error().reason(), v1::REASON_OBJECT_NOT_FOUND);
  EXPECT_EQ(outcome(3).get_object().object().wanted_replicas(), 3u);
  EXPECT_EQ(outcome(5).get_object().object().wanted_replicas(), 1u);
}

TEST_F(BatchCallTest, FailuresOfWritesStandAlone) {
  AddBegin("k", 1);
  RunIt();
  const v1::BeginWriteResponse begun = outcome(0).begin_write();
  request_.Clear();
  AddSeal(begun, 4);
  AddCommit("k", begun, 5);  // another checksum
  AddCommit("k", begun, 4);
  AddCommit("k", begun, 4);  // the draft has ended
  AddReplication("missing", 2);
  RunIt();
  EXPECT_EQ(outcome(1).error().reason(), v1::REASON_INVALID_ARGUMENT);
  EXPECT_EQ(outcome(2).code(), 0u);
  EXPECT_EQ(outcome(3).error().reason(), v1::REASON_DRAFT_ENDED);
  EXPECT_EQ(outcome(4).error().reason(), v1::REASON_OBJECT_NOT_FOUND);
}

TEST_F(BatchCallTest, AChunkWhoseServersAreGoneIsNotSealed) {
  AddBegin("k", 1);
  AddBegin("l", 1);
  RunIt();
  const v1::BeginWriteResponse k = outcome(0).begin_write();
  const v1::BeginWriteResponse l = outcome(1).begin_write();
  request_.Clear();
  AddSeal(k, 4);
  view_.unheard = {8};
  RunIt();
  EXPECT_EQ(outcome(0).error().reason(), v1::REASON_NOT_READY);
  view_.unheard = {};
  view_.gone = {8};
  RunIt();
  EXPECT_EQ(outcome(0).error().reason(), v1::REASON_CHUNK_UNAVAILABLE);
  view_.gone = {};
  RunIt();
  EXPECT_EQ(outcome(0).error().reason(), v1::REASON_CHUNK_UNAVAILABLE) << "the kept answer";

  request_.Clear();
  AddSeal(l, 4);
  RunIt();
  AddCommit("l", l, 4);
  view_.gone = {8};
  RunIt();
  EXPECT_EQ(outcome(0).code(), 0u) << "sealed before: the kept answer";
  EXPECT_EQ(outcome(1).error().reason(), v1::REASON_CHUNK_UNAVAILABLE);
  EXPECT_EQ(machine_.Count().objects, 0u);
  view_.gone = {};
  RunIt();
  EXPECT_EQ(outcome(1).code(), 0u) << "the servers are back";
  view_.gone = {7, 8};
  RunIt();
  EXPECT_EQ(outcome(1).code(), 0u) << "a retry of what happened";
}

TEST_F(BatchCallTest, WhoeverPlacesChunksItselfIsNotAskedForTheirServers) {
  AddBegin("k", 1).set_no_placement(true);
  RunIt();
  const v1::BeginWriteResponse begun = outcome(0).begin_write();
  view_.unheard = {7, 8};
  request_.Clear();
  AddSeal(begun, 4);
  RunIt();
  EXPECT_EQ(outcome(0).code(), 0u) << outcome(0).text();
  request_.Clear();
  AddCommit("k", begun, 4);
  RunIt();
  EXPECT_EQ(outcome(0).code(), 0u) << outcome(0).text();
}

TEST_F(BatchCallTest, ABatchAsksForNoMoreChunksThanItsAnswerHolds) {
  const auto check = [&] { return Check(request_, kShards, DefaultSettings()); };
  for (int i = 0; i < 4; ++i) AddBegin("k", 256);
  EXPECT_OK(check());
  AddBegin("k", 1);
  EXPECT_THAT(check(), HasReason(v1::REASON_INVALID_ARGUMENT));
  request_.Clear();
  for (int i = 0; i < 64; ++i) AddBegin("k", 256).set_no_placement(true);
  EXPECT_OK(check());
  AddBegin("k", 1).set_no_placement(true);
  EXPECT_THAT(check(), HasReason(v1::REASON_INVALID_ARGUMENT));
}

TEST_F(BatchCallTest, AWriteIsCompressedAsItsBucketOrElseTheStoreSays) {
  const auto compresses = [&] {
    request_.Clear();
    AddBegin("b/k", 1);
    RunIt();
    return outcome(0).begin_write().compress();
  };
  uint64_t revision = 0;
  const auto set_rule = [&](uint32_t compression) {
    mlog::Command command;
    command.set_shard(machine_.ShardOf("b/k").value());
    mlog::BucketRules& rules = *command.mutable_set_bucket_rules();
    rules.set_bucket("b");
    rules.set_revision(++revision);
    rules.set_compression(compression);
    return Run(command).value().code() == 0;
  };
  EXPECT_FALSE(compresses());
  ASSERT_TRUE(set_rule(v1::COMPRESSION_ON));
  EXPECT_TRUE(compresses());
  view_.store_compression = v1::COMPRESSION_ON;
  ASSERT_TRUE(set_rule(v1::COMPRESSION_OFF));
  EXPECT_FALSE(compresses());
  ASSERT_TRUE(set_rule(v1::COMPRESSION_UNSPECIFIED));
  EXPECT_NE(machine_.FindShard(machine_.ShardOf("b/k"))->FindRules("b"), nullptr);
  EXPECT_FALSE(set_rule(3));
  EXPECT_TRUE(compresses());
}

}  // namespace
}  // namespace ballast::master
