// SPDX-License-Identifier: Apache-2.0
// The two places where a transfer between machines waits.
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <thread>

#include "client/chunk/network_transport.h"
#include "common/env/clock.h"
#include "services/chunkserver/rpc/data_context.h"

namespace ballast {
namespace {

std::shared_ptr<void> TryAcquire(client::ConnectionSlots& slots,
                                 std::vector<std::string> addresses) {
  return slots.Acquire(std::move(addresses), absl::ZeroDuration()).value_or(nullptr);
}

TEST(ConnectionSlotsTest, ARequestGetsAllItsSlotsOrNone) {
  client::ConnectionSlots slots(3, 1);
  EXPECT_TRUE(TryAcquire(slots, {"a", "b", "c", "d"})) << "a wide stripe runs alone";
  const auto held = TryAcquire(slots, {"a"});
  EXPECT_FALSE(TryAcquire(slots, {"b", "a"}));
  EXPECT_FALSE(TryAcquire(slots, {"b", "c", "d"}));
  EXPECT_TRUE(TryAcquire(slots, {"b", "c"}));
}

TEST(ConnectionSlotsTest, TheOldestRequestIsOvertakenOnlyForOtherServers) {
  client::ConnectionSlots slots(8, 1);
  auto held = TryAcquire(slots, {"a"});
  const std::jthread stripe([&] { EXPECT_TRUE(slots.Acquire({"a", "b"}, absl::Minutes(1)).ok()); });
  while (slots.waiting() == 0) std::this_thread::yield();
  EXPECT_FALSE(TryAcquire(slots, {"b"}));
  EXPECT_TRUE(TryAcquire(slots, {"c"}));
  held.reset();
}

struct WatchedCaller final : BulkCaller {
  ByteStream& stream() override { std::abort(); }
  absl::Status BeginRequest(absl::string_view, absl::Duration) override { return {}; }
  std::optional<SteadyTime> WaitingSince() const override {
    return RealClock().SteadyNow() - absl::Seconds(silent ? 1 : 0);
  }
  void Disconnect() override {}

  std::atomic<bool> silent{false};
};

TEST(RequestMemoryTest, AFrameWaitsUntilAnotherEndsOrItsClientFallsSilent) {
  chunkserver::RequestMemory memory([] { return 10; });
  for (const bool falls_silent : {false, true}) {
    WatchedCaller first;
    WatchedCaller second;
    auto held = memory.Take(6, first);
    EXPECT_TRUE(memory.TryTake(4));
    EXPECT_FALSE(memory.TryTake(5));
    const std::jthread waiter([&] { EXPECT_TRUE(memory.Take(11, second)); });
    while (memory.waiting() == 0) std::this_thread::yield();
    first.silent = falls_silent;
    if (!falls_silent) held.reset();
  }
}

}  // namespace
}  // namespace ballast
