// SPDX-License-Identifier: Apache-2.0
#include "common/raft/storage/raft_disk.h"

#include "gtest/gtest.h"

namespace ballast {
namespace {

using Verdict = GrowthRule::Verdict;

DiskRoom Room(uint64_t needed, uint64_t reserved, uint64_t free) {
  return {.needed_bytes = needed, .reserved_bytes = reserved, .free_bytes = free};
}

TEST(GrowthRuleTest, RefusesOnlyWhatASnapshotCannotMend) {
  GrowthRule rule(100);
  rule.See(Room(1000, 1000, 500), false);
  rule.See(Room(1000, 1000, 5), false);
  EXPECT_EQ(rule.verdict(), Verdict::kAllowed) << "the reserve is whole";
  rule.See(Room(1040, 1000, 0), true);
  EXPECT_EQ(rule.verdict(), Verdict::kCompacting);
  EXPECT_FALSE(rule.waits());
  rule.See(Room(1060, 1000, 0), true);
  EXPECT_TRUE(rule.waits());
  rule.See(Room(600, 600, 500), false);
  EXPECT_EQ(rule.verdict(), Verdict::kAllowed);
  EXPECT_FALSE(rule.waits());
  rule.See(Room(1060, 1000, 0), false);
  EXPECT_EQ(rule.verdict(), Verdict::kRefused);
}

TEST(GrowthRuleTest, AllowsAgainOnlyWithAMargin) {
  GrowthRule rule(100);
  rule.See(Room(1600, 1000, 0), false);
  rule.See(Room(1600, 1600, 199), true);
  EXPECT_EQ(rule.verdict(), Verdict::kRefused);
  rule.See(Room(1600, 1600, 200), false);
  EXPECT_EQ(rule.verdict(), Verdict::kAllowed);
  GrowthRule started_again(100);
  started_again.See(Room(1600, 1600, 199), false);
  EXPECT_EQ(started_again.verdict(), Verdict::kRefused);
}

}  // namespace
}  // namespace ballast
