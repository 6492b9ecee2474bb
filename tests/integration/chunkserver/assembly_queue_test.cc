// SPDX-License-Identifier: Apache-2.0

#include <map>

#include "gtest/gtest.h"
#include "services/chunkserver/rpc/data_context.h"

namespace ballast::chunkserver {
namespace {

TEST(AssemblyQueueTest, StepsWaitInOrderForMemoryAndForAPlace) {
  RequestMemory memory([] { return uint64_t{100}; });
  AssemblyQueue queue(memory, 3);
  std::map<size_t, std::unique_ptr<AssemblyQueue::Turn>> turns;
  for (const uint64_t bytes : {60, 60, 1, 1, 1}) {
    queue.Run(bytes, [&](auto turn) { turns.emplace(turns.size(), std::move(turn)); });
  }
  ASSERT_EQ(turns.size(), 1u);
  turns[0].reset();
  EXPECT_EQ(turns.size(), 4u);
  turns[1].reset();
  EXPECT_EQ(turns.size(), 5u);
}

TEST(AssemblyQueueTest, OneStepRunsWhileWritersHoldAllMemory) {
  RequestMemory memory([] { return uint64_t{100}; });
  const auto writer = memory.TryTake(100);
  AssemblyQueue queue(memory, 3);
  bool ran = false;
  queue.Run(50, [&](const auto&) { ran = true; });
  EXPECT_TRUE(ran);
}

}  // namespace
}  // namespace ballast::chunkserver
