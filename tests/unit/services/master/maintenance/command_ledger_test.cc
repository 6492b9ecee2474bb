// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/command_ledger.h"

#include "gtest/gtest.h"

namespace ballast::master {
namespace {

SteadyTime At(double seconds) { return SteadyTime::FromOrigin(absl::Seconds(seconds)); }
constexpr ServerIndex kA(1);
constexpr ServerIndex kB(2);
constexpr ChunkHandle kChunk(5);

uint64_t Begin(CommandLedger& ledger, ServerIndex server, ChunkHandle handle, SteadyTime now,
               size_t limit = 2) {
  return ledger.TryBegin(server, CommandKind::kDelete, handle, limit, now, absl::Seconds(10));
}

TEST(CommandLedgerTest, TheSameOrderIsSentAgainOnlyAfterItsPatience) {
  CommandLedger ledger;
  const uint64_t first = Begin(ledger, kA, kChunk, At(0));
  EXPECT_NE(first, 0u);
  EXPECT_EQ(Begin(ledger, kA, kChunk, At(9.9)), 0u);
  const uint64_t second = Begin(ledger, kA, kChunk, At(10));
  EXPECT_GT(second, first);
  EXPECT_EQ(ledger.Finish(kA, first, true), std::nullopt) << "the first one was given up";
  EXPECT_EQ(ledger.Finish(kA, second, true)->handle, kChunk);
}

TEST(CommandLedgerTest, TheOrdersOfOneKindAndShardAreCancelled) {
  CommandLedger ledger;
  const auto keep = [&](ServerIndex server, ChunkHandle handle) {
    return ledger.TryBegin(server, CommandKind::kKeep, handle, 10, At(0), absl::Seconds(10));
  };
  const ChunkHandle chunk(ShardId(1), 7);
  const uint64_t at_a = keep(kA, chunk);
  const uint64_t at_b = keep(kB, chunk);
  const uint64_t of_other_shard = keep(kA, ChunkHandle(ShardId(2), 7));
  const uint64_t of_other_kind = Begin(ledger, kA, chunk, At(0));
  ledger.CancelAll(CommandKind::kKeep, ShardId(1));
  EXPECT_FALSE(ledger.Finish(kA, at_a, true).has_value());
  EXPECT_FALSE(ledger.Finish(kB, at_b, true).has_value());
  EXPECT_TRUE(ledger.Finish(kA, of_other_shard, true).has_value());
  EXPECT_TRUE(ledger.Finish(kA, of_other_kind, true).has_value());
}

TEST(CommandLedgerTest, LimitsHoldPerServerAndKind) {
  CommandLedger ledger;
  EXPECT_NE(Begin(ledger, kA, ChunkHandle(1), At(0)), 0u);
  EXPECT_NE(Begin(ledger, kA, ChunkHandle(2), At(1)), 0u);
  EXPECT_EQ(Begin(ledger, kA, ChunkHandle(3), At(2)), 0u);
  EXPECT_NE(Begin(ledger, kB, ChunkHandle(3), At(2)), 0u);
  EXPECT_NE(ledger.TryBegin(kA, CommandKind::kVerify, ChunkHandle(3), 2, At(2), absl::Seconds(1)),
            0u);
  ledger.Tick(At(10));  // the first one's patience is over
  EXPECT_EQ(ledger.under_way(kA, CommandKind::kDelete), 1u);
  EXPECT_NE(Begin(ledger, kA, ChunkHandle(3), At(10)), 0u);
}

TEST(CommandLedgerTest, ResultsOfOthersAndOldOnesAreIgnored) {
  CommandLedger ledger;
  const uint64_t id = Begin(ledger, kA, kChunk, At(0));
  EXPECT_EQ(ledger.Finish(kB, id, true), std::nullopt);
  EXPECT_EQ(ledger.Finish(kA, id + 1, true), std::nullopt);
  ledger.ForgetServer(kA);
  EXPECT_EQ(ledger.Finish(kA, id, true), std::nullopt);
  EXPECT_NE(Begin(ledger, kA, kChunk, At(0)), 0u) << "a new stream gets it again at once";
}

TEST(CommandLedgerTest, WhatFailedIsOrderedAgainOnlyAfterItsPatience) {
  CommandLedger ledger;
  const uint64_t id = Begin(ledger, kA, kChunk, At(0));
  EXPECT_EQ(ledger.Finish(kA, id, false)->handle, kChunk);
  EXPECT_EQ(ledger.Finish(kA, id, true), std::nullopt) << "a result that was doubled";
  EXPECT_EQ(Begin(ledger, kA, kChunk, At(9)), 0u);
  EXPECT_TRUE(ledger.IsUnderWay(kA, CommandKind::kDelete, kChunk));
  EXPECT_EQ(ledger.under_way(kA, CommandKind::kDelete), 0u) << "others have its place";
  EXPECT_NE(Begin(ledger, kA, kChunk, At(10)), 0u);
  ledger.Cancel(kA, CommandKind::kDelete, kChunk);
  EXPECT_FALSE(ledger.IsUnderWay(kA, CommandKind::kDelete, kChunk));
  EXPECT_EQ(ledger.under_way(kA, CommandKind::kDelete), 0u);
}

TEST(CommandLedgerTest, ACopyThatFailedIsOverAtOnce) {
  CommandLedger ledger;
  const auto begin = [&] {
    return ledger.TryBegin(kA, CommandKind::kReplicate, kChunk, 1, At(0), absl::Seconds(70));
  };
  const uint64_t id = begin();
  EXPECT_TRUE(ledger.Finish(kA, id, false).has_value());
  EXPECT_FALSE(ledger.IsUnderWay(kA, CommandKind::kReplicate, kChunk));
  EXPECT_NE(begin(), 0u);
}

// `ballast fsck --deep` finds a file gone, the repair puts a new replica there: it can be read.
TEST(CommandLedgerTest, WhatFailedBeforeACopyCameIsForgotten) {
  CommandLedger ledger;
  const auto begin = [&](CommandKind kind, ChunkHandle handle) {
    return ledger.TryBegin(kA, kind, handle, 2, At(0), absl::Seconds(70));
  };
  const ChunkHandle other(kChunk.value() + 1);
  for (const ChunkHandle handle : {kChunk, other}) {
    EXPECT_TRUE(ledger.Finish(kA, begin(CommandKind::kVerify, handle), false).has_value());
  }
  EXPECT_TRUE(ledger.Finish(kA, begin(CommandKind::kReplicate, kChunk), false).has_value());
  EXPECT_EQ(begin(CommandKind::kVerify, kChunk), 0u) << "the copy did not arrive";
  EXPECT_TRUE(ledger.Finish(kA, begin(CommandKind::kReplicate, kChunk), true).has_value());
  EXPECT_NE(begin(CommandKind::kVerify, kChunk), 0u);
  EXPECT_EQ(begin(CommandKind::kVerify, other), 0u);
  EXPECT_EQ(ledger.under_way(kA, CommandKind::kVerify), 1u);
}

}  // namespace
}  // namespace ballast::master
