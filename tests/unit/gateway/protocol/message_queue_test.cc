// SPDX-License-Identifier: Apache-2.0
#include "gateway/protocol/dispatcher.h"

#include <string>
#include <thread>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::gateway {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

SteadyTime At(int ms) { return SteadyTime::FromOrigin(absl::Milliseconds(ms)); }

QueuedMessage Heartbeat(const std::string& server) {
  HeartbeatRequest request;
  request.heartbeat.server = server;
  QueuedMessage item;
  item.message.request = request;
  item.bytes = 10;
  return item;
}

QueuedMessage Other(const std::string& type, size_t bytes = 10) {
  QueuedMessage item;
  item.message.type = type;
  item.message.request = ServerStatusRequest();
  item.bytes = bytes;
  return item;
}

TEST(MessageQueueTest, GivesInOrderAndEndsWhenClosed) {
  MessageQueue queue;
  queue.Put(Other("a"));
  queue.Put(Other("b"));
  queue.Close();
  EXPECT_EQ(queue.Take()->message.type, "a");
  EXPECT_TRUE(queue.HasWaiting());
  queue.Done();
  EXPECT_EQ(queue.Take()->message.type, "b");
  EXPECT_FALSE(queue.HasWaiting());
  EXPECT_FALSE(queue.IsIdle());
  queue.Done();
  EXPECT_TRUE(queue.IsIdle());
  EXPECT_FALSE(queue.Take().has_value());
}

TEST(MessageQueueTest, CountsTheMessageAtWork) {
  MessageQueue queue({.bytes_max = 100, .count_max = 2});
  EXPECT_TRUE(queue.WaitForRoom(1000, absl::ZeroDuration()));  // alone, anything fits
  queue.Put(Other("a", 60));
  EXPECT_TRUE(queue.WaitForRoom(40, absl::ZeroDuration()));
  EXPECT_FALSE(queue.WaitForRoom(41, absl::ZeroDuration()));
  queue.Put(Other("b", 1));
  EXPECT_FALSE(queue.WaitForRoom(0, absl::ZeroDuration()));  // count
  queue.Take();
  EXPECT_FALSE(queue.WaitForRoom(40, absl::ZeroDuration()));
  queue.Done();
  EXPECT_TRUE(queue.WaitForRoom(40, absl::ZeroDuration()));
}

TEST(MessageQueueTest, ASlowMessageMakesWaitingHeartbeatsKnownOnce) {
  MessageQueue queue({.slow_after = absl::Milliseconds(500)});
  queue.Put(Other("rebalance_execute"));
  queue.Put(Heartbeat("cs1"));
  EXPECT_THAT(queue.TakeDelayedServers(At(10000)), IsEmpty());  // nothing is at work
  queue.Take();
  queue.Begin(At(10000));
  queue.Put(Other("server_status"));
  queue.Put(Heartbeat("cs2"));
  EXPECT_THAT(queue.TakeDelayedServers(At(10499)), IsEmpty());
  EXPECT_THAT(queue.TakeDelayedServers(At(10500)), ElementsAre("cs1", "cs2"));
  EXPECT_THAT(queue.TakeDelayedServers(At(10501)), IsEmpty());
  // One that is read while it goes on is made known then.
  queue.Put(Heartbeat("cs1"));
  EXPECT_THAT(queue.TakeDelayedServers(At(12000)), ElementsAre("cs1"));
}

TEST(MessageQueueTest, QuickMessagesMakeNothingKnown) {
  MessageQueue queue({.slow_after = absl::Milliseconds(500)});
  queue.Put(Other("a"));
  queue.Put(Other("b"));
  queue.Put(Heartbeat("cs1"));
  queue.Take();
  queue.Begin(At(0));
  EXPECT_THAT(queue.TakeDelayedServers(At(400)), IsEmpty());
  queue.Done();
  EXPECT_THAT(queue.TakeDelayedServers(At(1000)), IsEmpty());
  queue.Take();
  queue.Begin(At(1000));
  EXPECT_THAT(queue.TakeDelayedServers(At(1499)), IsEmpty());
  // What was made known stays so when its turn comes nearer; what was not is not forgotten.
  EXPECT_THAT(queue.TakeDelayedServers(At(1500)), ElementsAre("cs1"));
  queue.Put(Heartbeat("cs2"));
  queue.Done();
  queue.Take();
  queue.Begin(At(2000));
  EXPECT_THAT(queue.TakeDelayedServers(At(2600)), ElementsAre("cs2"));
}

TEST(MessageQueueTest, StoppedItDropsWhatWaits) {
  MessageQueue queue({.bytes_max = 10});
  queue.Put(Other("a"));
  queue.Take();
  queue.Put(Other("b"));
  queue.Stop();
  EXPECT_TRUE(queue.WaitForRoom(1000, absl::InfiniteDuration()));
  queue.Put(Other("c"));
  queue.Done();
  EXPECT_FALSE(queue.Take().has_value());
  EXPECT_TRUE(queue.IsIdle());
}

TEST(MessageQueueTest, WakesWhoeverWaits) {
  MessageQueue queue({.bytes_max = 10});
  std::thread worker([&] {
    while (queue.Take().has_value()) {
      queue.Done();
    }
  });
  for (int i = 0; i < 1000; ++i) {
    ASSERT_TRUE(queue.WaitForRoom(10, absl::InfiniteDuration()));
    queue.Put(Other("a"));
  }
  queue.Close();
  worker.join();
  EXPECT_TRUE(queue.IsIdle());
}

}  // namespace
}  // namespace ballast::gateway
