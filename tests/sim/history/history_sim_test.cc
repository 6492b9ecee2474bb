// SPDX-License-Identifier: Apache-2.0
#include <cstdint>

#include "gtest/gtest.h"
#include "tests/sim/history/history_world.h"
#include "tests/sim/seeds.h"
#include "tests/support/scaled.h"

namespace ballast::testing {
namespace {

TEST(HistorySimTest, KeepsItsPromisesUnderFaults) {
  const auto [first, last] = SimSeeds(1, Scaled(20, 3000));
  for (uint64_t seed = first; seed <= last; ++seed) ASSERT_EQ(HistoryWorld(seed).Run(400), "");
}

// A marker is removed while its successor is being sent, and the acknowledgement is lost.
TEST(HistorySimTest, SeedsWithRareEvents) { EXPECT_EQ(HistoryWorld(1913).Run(400), ""); }

// The first of two adjacent markers is removed twice, and a late acknowledgement arrives in between.
TEST(HistorySimTest, LateReceiptCostsNoMarker) { EXPECT_EQ(HistoryWorld(2294).Run(400), ""); }

}  // namespace
}  // namespace ballast::testing
