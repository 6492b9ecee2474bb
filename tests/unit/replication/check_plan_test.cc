// SPDX-License-Identifier: Apache-2.0
#include "replication/core/check_state.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <string>
#include <tuple>

namespace ballast::replication {
namespace {

constexpr uint64_t kHourMs = 3'600'000;

using ReadBlocks = std::set<std::tuple<int, uint64_t, uint64_t>>;  // key, generation, offset

// Every key has two versions of three blocks in all.
CheckUsage SamplePass(CheckState& state, int keys, ReadBlocks& blocks) {
  const s3::CheckBudget budget{.requests = 400, .bytes = MiB(150)};
  CheckUsage usage;
  state.Resume(1, kHourMs);
  for (int key = 0; key < keys; ++key) {
    const std::string name = std::to_string(key);
    for (const DataRange& range :
         PlanSample(state, budget, usage, 1, name, {{2, 0, MiB(1) + 1}, {1, 0, 10}})) {
      blocks.emplace(key, range.generation, range.offset);
      ++usage.requests;
      usage.bytes += range.size;
    }
    state.Add({.name = name});
  }
  state.Finish(kHourMs);
  return usage;
}

TEST(CheckPlanTest, SuccessivePassesReadEveryBlockWithinTheBudget) {
  CheckState state;
  ReadBlocks blocks;
  EXPECT_LT(SamplePass(state, 1000, blocks).requests, 200);
  blocks.clear();
  for (int pass = 0; pass < 30; ++pass) EXPECT_LT(SamplePass(state, 1000, blocks).requests, 200);
  EXPECT_EQ(blocks.size(), 3000);
}

TEST(CheckPlanTest, NoSampleExceedsTheBytesThatAreLeft) {
  const auto count = [](uint64_t used) {
    return PlanSample({}, {.bytes = 100}, {.bytes = used}, 1, "a", {DataRange{1, 0, 10}}).size();
  };
  EXPECT_EQ(count(90), 1);
  EXPECT_EQ(count(91), 0);
}

TEST(CheckPlanTest, AnOverdraftIsCarriedOverAndSavingsAreNot) {
  const CheckUsage used{kHourMs, 2005, 7};
  EXPECT_EQ(AdvanceUsage(used, {}, 24 * kHourMs).requests, 2005);
  EXPECT_EQ(AdvanceUsage(used, {}, 25 * kHourMs).requests, 5);
  EXPECT_EQ(AdvanceUsage(used, {}, 25 * kHourMs).bytes, 0);
}

TEST(CheckPlanTest, APassBeginsAfterAnHourAndThenOnceInEachInterval) {
  CheckState state;
  const auto is_due = [&](uint64_t hour) {
    return IsCheckDue(state, {}, 99 * kHourMs, hour * kHourMs);
  };
  EXPECT_FALSE(is_due(99));
  EXPECT_TRUE(is_due(100));
  state.Resume(1, 100 * kHourMs);
  EXPECT_TRUE(is_due(100));
  state.failures = 1;
  EXPECT_FALSE(is_due(100));
  EXPECT_TRUE(is_due(101));
  state.failures = 0;
  state.Finish(101 * kHourMs);
  EXPECT_FALSE(is_due(123));
  EXPECT_TRUE(is_due(124));
  EXPECT_TRUE(is_due(1)) << "the clock was wrong";
}

TEST(CheckStateTest, DamageIsRememberedAmongManyDifferencesUntilItsRangeIsEqual) {
  CheckState state;
  const KeyDifference missing{KeyDifference::Kind::kMissing};
  for (int pass = 0; pass < 2; ++pass) {
    state.Resume(1, kHourMs);
    for (int key = 100; key < 200; ++key)
      state.Add({.name = std::to_string(key), .difference = missing});
    state.Add({.name = "z", .difference = missing, .damage = {1, 5, 5}});
    state.Finish(kHourMs);
    EXPECT_EQ(state.DifferingKeys(), 101);
  }
  EXPECT_EQ(state.KnownDamage("z", {DataRange{1, 0, 10}}).size(), 1);
  for (const bool unread : {true, false}) {
    state.Resume(1, kHourMs);
    state.Add({.name = "z", .unread = unread});
    state.Finish(kHourMs);
    EXPECT_EQ(state.DifferingKeys(), unread ? 1 : 0);
  }
}

TEST(CheckStateTest, UnreadableDataIsADifferenceOnlyInTheSecondPass) {
  CheckState state;
  for (const uint64_t expected : {0, 1}) {
    CheckedKey key{.name = "a",
                   .difference = {KeyDifference::Kind::kDifferent},
                   .damage = {1, 0, 5},
                   .unreadable = true};
    state.Resume(1, kHourMs);
    state.DeferUnreadable(key);
    state.Add(key);
    state.Finish(kHourMs);
    EXPECT_EQ(state.DifferingKeys(), expected);
  }
}

}  // namespace
}  // namespace ballast::replication
