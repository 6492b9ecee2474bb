// SPDX-License-Identifier: Apache-2.0
#include "replication/core/check_state.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>

#include "tests/unit/replication/key_fixture.h"

namespace ballast::replication {
namespace {

class KeyComparisonTest : public KeyFixture {
 protected:
  using Kind = KeyDifference::Kind;

  KeyDifference Compare() { return CompareKey(source_.entries, remote_.entries, rules_); }
  void Repair() {
    for (const uint64_t generation : Compare().resend) source_.Find(generation)->clear_receipts();
    Settle();
  }
};
INSTANTIATE_TEST_SUITE_P(Destinations, KeyComparisonTest, testing::Bool());

TEST_P(KeyComparisonTest, MissingNewestEntriesAreSentAgainInOrder) {
  Put(1);
  Put(2);
  Delete();
  Settle();
  EXPECT_EQ(Compare().kind, Kind::kNone);
  remote_.entries.resize(1);
  EXPECT_EQ(Compare().kind, Kind::kMissing);
  Repair();
  EXPECT_EQ(RemoteHistory(), "1 2 x");
  EXPECT_EQ(Compare().kind, Kind::kNone);
}

TEST_P(KeyComparisonTest, AMissingOlderVersionIsOnlyReported) {
  Put(1);
  Put(2);
  Settle();
  remote_.entries.erase(remote_.entries.begin());
  EXPECT_THAT(Compare().detail, testing::HasSubstr("cannot be inserted"));
  EXPECT_TRUE(Compare().resend.empty());
}

TEST_P(KeyComparisonTest, WhatOnlyTheDestinationHasIsNeverRepaired) {
  const uint64_t first = Put(1);
  Put(2);
  Settle();
  source_.Remove(first);
  Settle();
  EXPECT_EQ(Compare().kind, Kind::kNone);
  remote_.AddForeign();
  remote_.entries.back().is_described = true;
  EXPECT_EQ(Compare().kind, Kind::kDifferent);
  EXPECT_TRUE(Compare().resend.empty());
  remote_.entries.erase(remote_.entries.begin() + 1);
  EXPECT_THAT(Compare().detail, testing::HasSubstr("somebody else"));
  EXPECT_TRUE(Compare().resend.empty());
  source_.entries.clear();
  EXPECT_EQ(Compare().kind, Kind::kExtra);
}

TEST_P(KeyComparisonTest, ARepairThatLeavesAGapSaysSo) {
  Put(1);
  Put(2);
  Put(3);
  Settle();
  remote_.entries.pop_back();
  EXPECT_FALSE(Compare().has_gap);
  remote_.entries.erase(remote_.entries.begin());
  EXPECT_TRUE(Compare().has_gap);
  EXPECT_EQ(Compare().resend.size(), 1);
}

TEST_P(KeyComparisonTest, ADestinationWithoutVersioningNeedsOnlyTheNewestVersion) {
  remote_.versioned = false;
  Put(1);
  Put(2);
  Delete();
  Settle();
  EXPECT_EQ(Compare().kind, Kind::kNone);
  remote_.entries.back().etag = "damaged";
  EXPECT_EQ(Compare().kind, Kind::kDifferent);
  Repair();
  EXPECT_EQ(RemoteHistory(), "2");
}

TEST_P(KeyComparisonTest, ARestoredSourceNeitherReplacesNorHidesALaterVersion) {
  for (const bool versioned : {false, true}) {
    remote_.versioned = versioned;
    remote_.entries.clear();
    source_ = {.versioned = false};
    Put(1);
    Settle();
    const FakeSource backup = source_;
    Put(2);
    Settle();
    source_ = backup;
    if (versioned) remote_.entries.erase(remote_.entries.begin());
    EXPECT_THAT(Compare().detail, testing::HasSubstr("a later version"));
    EXPECT_TRUE(Compare().resend.empty());
    EXPECT_TRUE(PairReplicas(source_.entries, remote_.entries, rules_).empty());
  }
}

TEST_P(KeyComparisonTest, WhatTheDestinationHasExpiredIsNotSentAgain) {
  const auto compare = [this](bool noncurrent, bool current) {
    return CompareUnexpired(
        source_.entries, remote_.entries, rules_,
        [=](const v1::ObjectInfo&, bool is_current) { return is_current ? current : noncurrent; });
  };
  Put(1);
  Put(2);
  Settle();
  remote_.entries.erase(remote_.entries.begin());
  EXPECT_EQ(compare(true, false).kind, Kind::kNone);
  EXPECT_EQ(compare(false, true).kind, Kind::kMissing);
  remote_.entries.clear();
  EXPECT_EQ(compare(true, true).kind, Kind::kExpired);
  EXPECT_EQ(compare(true, false).resend.size(), 2);
  Delete();
  Settle();
  remote_.entries.clear();
  EXPECT_EQ(compare(true, false).kind, Kind::kNone);
}

TEST_P(KeyComparisonTest, OnlyTheNewestReplicaThatTheSourceSentIsReplaced) {
  Put(1);
  const uint64_t newest = Put(2);
  Settle();
  const auto pairs = PairReplicas(source_.entries, remote_.entries, rules_);
  ASSERT_EQ(pairs.size(), 2);
  EXPECT_THAT(DamageOf(pairs[0], rules_, false).resend, testing::ElementsAre(newest));
  EXPECT_TRUE(DamageOf(pairs[1], rules_, false).resend.empty());
  remote_.entries.back().origin.reset();
  EXPECT_TRUE(DamageOf(pairs[0], rules_, false).resend.empty());
}

}  // namespace
}  // namespace ballast::replication
