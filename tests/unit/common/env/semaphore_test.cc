// SPDX-License-Identifier: Apache-2.0
#include "common/env/semaphore.h"

#include <memory>
#include <thread>
#include <vector>

#include "gtest/gtest.h"

namespace ballast {
namespace {

TEST(SemaphoreTest, EachPostEndsOneWait) {
  Semaphore semaphore(1);
  semaphore.Post();
  EXPECT_TRUE(semaphore.WaitFor(absl::ZeroDuration()));
  EXPECT_TRUE(semaphore.WaitFor(absl::InfiniteDuration()));
  EXPECT_FALSE(semaphore.WaitFor(absl::Milliseconds(1)));
}

TEST(SemaphoreTest, NoPostIsLostAmongWaitersThatTimeOut) {
  constexpr int kThreads = 4;
  constexpr int kPostsEach = 5000;
  Semaphore semaphore;
  Semaphore taken;
  std::vector<std::thread> threads(kThreads);
  for (int i = 0; i < kThreads; ++i) {
    threads[i] = std::thread([&, limit = i % 2 ? absl::Microseconds(5) : absl::InfiniteDuration()] {
      for (int left = kPostsEach; left > 0; --left) {
        while (!semaphore.WaitFor(limit)) continue;
        taken.Post();
      }
    });
  }
  for (int i = 0; i < kThreads * kPostsEach; ++i) {
    semaphore.Post();
    EXPECT_TRUE(taken.WaitFor(absl::InfiniteDuration()));
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_FALSE(semaphore.WaitFor(absl::ZeroDuration()));
}

TEST(SemaphoreTest, AWaiterMayDestroyItAtOnce) {
  for (int i = 0; i < 200; ++i) {
    auto semaphore = std::make_unique<Semaphore>();
    std::thread poster([raw = semaphore.get()] { raw->Post(); });
    EXPECT_TRUE(semaphore->WaitFor(absl::InfiniteDuration()));
    semaphore.reset();
    poster.join();
  }
}

}  // namespace
}  // namespace ballast
