// SPDX-License-Identifier: Apache-2.0
#include "common/base/key_ranges.h"

#include <optional>

#include "gtest/gtest.h"

namespace ballast {
namespace {

TEST(KeyRangesTest, AScanUsesOnlyWhatEarlierScansFound) {
  KeyRanges ranges;
  ranges.Add("b", "d", 2);
  EXPECT_EQ(ranges.LastOf("c", 1), std::nullopt);
  EXPECT_EQ(ranges.LastOf("c", 2), "d");
  EXPECT_EQ(ranges.LastOf("a", 2), std::nullopt);
  ranges.Add("d", "f", 4);
  EXPECT_EQ(ranges.LastOf("e", 3), std::nullopt);
  EXPECT_EQ(ranges.LastOf("b", 4), "f");
}

TEST(KeyRangesTest, ARangeThatIsFoundAgainStaysUsableForEarlierScans) {
  KeyRanges ranges;
  ranges.Add("b", "d", 1);
  ranges.Add("b", "d", 3);
  EXPECT_EQ(ranges.LastOf("c", 2), "d");
}

}  // namespace
}  // namespace ballast
