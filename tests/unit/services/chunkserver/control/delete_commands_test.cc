// SPDX-License-Identifier: Apache-2.0
#include "absl/strings/match.h"
#include "tests/unit/services/chunkserver/control/heartbeater_fixture.h"

namespace ballast::chunkserver {
namespace {

using DeleteCommandsTest = HeartbeaterFixture;

TEST_F(DeleteCommandsTest, DeletesThatWaitTogetherShareASync) {
  Serve();
  v1::HeartbeatReply reply;
  for (uint64_t i = 1; i <= 200; ++i) {
    const ChunkHandle handle(ShardId(1), 256 * i);
    ASSERT_OK(WriteChunk(*store_, handle, "hello"));
    *reply.add_commands() = Delete(i, handle, 5);
  }
  Configure(OneGroup(1, {"127.0.0.1:7500"}));
  int syncs = 0;
  fs_.SetObserver([&](const std::string& what) {
    syncs += absl::StartsWith(what, "sync folder /cs/chunks/") ? 1 : 0;
  });
  streams_.last().events.on_reply(reply);
  world_.RunFor(absl::Seconds(1));
  fs_.SetObserver(nullptr);
  EXPECT_EQ(syncs, 2);
  EXPECT_EQ(Results().size(), 200u);
  EXPECT_EQ(store_->Usage().chunk_count, 0u);
}

TEST_F(DeleteCommandsTest, ABatchTakesOnlyDeletesThatCouldRunAlone) {
  CommandQueue queue{CommandLimits(), FenceTable()};
  const auto offer = [&](const v1::Command& command) {
    EXPECT_FALSE(queue.Offer(1, command).has_value());
  };
  const auto chunk = [](uint32_t shard) { return ChunkHandle(ShardId(shard), 1); };
  offer(Delete(1, chunk(1), 5));
  offer(Delete(2, chunk(2), 5));  // fenced off by the next
  offer(Delete(3, ChunkHandle(ShardId(2), 2), 6));
  offer(Delete(4, chunk(3), 5));  // cancelled
  v1::Command other = Delete(5, chunk(3), 5);
  other.mutable_keep();
  offer(other);
  other = Delete(6, chunk(4), 5);
  other.mutable_verify();
  offer(other);
  offer(Delete(7, chunk(4), 5));  // behind the verification
  offer(Delete(8, chunk(5), 5));  // does not fit
  queue.OnFencesDurable(queue.fences().version());
  offer(Delete(9, chunk(6), 5));  // its fence is not durable
  std::vector<uint64_t> ids;
  const auto fits = [&](ChunkHandle handle) { return handle != chunk(5); };
  const QueuedCommand first = queue.TakeNext()->queued;
  for (const QueuedCommand& one : queue.TakeBatch(first, fits))
    ids.push_back(one.command.command_id());
  EXPECT_THAT(ids, ::testing::ElementsAre(1, 3));
  queue.FinishBatch();
  EXPECT_EQ(queue.size(), 7u);
}

}  // namespace
}  // namespace ballast::chunkserver
