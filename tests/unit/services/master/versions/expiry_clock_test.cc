// SPDX-License-Identifier: Apache-2.0
#include "catalog/buckets/expiry_clock.h"

#include <optional>
#include <string>
#include <vector>

#include "catalog/objects/expiry_planner.h"
#include "common/security/certificates.h"
#include "common/types/cluster/downtime.h"
#include "gtest/gtest.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration Days(int days) { return absl::Hours(24 * days); }

// One endpoint, its machine's clock, and the stored history.
class ExpiryClockTest : public ::testing::Test {
 protected:
  absl::Time Wall() const { return security::kEarliestTime + Days(100) + passed_ + error_; }
  SteadyTime Steady() const { return SteadyTime() + passed_; }
  uint64_t Stamp() const { return absl::ToUnixMillis(Wall()); }

  ClockHistory Round(ClockWatch& watch) {
    watch.Observe(Wall(), Steady(), synchronized_);
    const ClockWatch::Merged merged = watch.Merge(stored_);
    if (merged.worth_storing && writable_) {
      stored_ = merged.history.Serialize();
      watch.OnStored();
    }
    return merged.history;
  }
  void RunFor(absl::Duration time) {
    watch_.Observe(Wall(), Steady());
    passed_ += time;
    watch_.Observe(Wall(), Steady());
  }
  void StopFor(absl::Duration time) {
    Round(watch_);
    watch_ = {};
    passed_ += time;
  }
  absl::Duration AgeOf(uint64_t stamp) {
    return Wall() - absl::FromUnixMillis(Round(watch_).AgeStart(stamp, Wall()));
  }
  // The object written now, with the first bucket.
  uint64_t Begin() {
    stored_ = ClockHistory(Wall()).Serialize();
    Round(watch_);
    return Stamp();
  }

  absl::Duration passed_;
  absl::Duration error_;
  ClockWatch watch_;
  std::optional<std::string> stored_;
  bool writable_ = true;
  bool synchronized_ = false;
};

TEST_F(ExpiryClockTest, ACorrectClockCountsShortStopsAndImportedTimes) {
  const uint64_t object = Begin();
  for (int day = 0; day < 10; ++day) {
    RunFor(absl::Hours(4));
    StopFor(absl::Hours(20));
  }
  EXPECT_EQ(AgeOf(object), Days(10));
  EXPECT_EQ(AgeOf(absl::ToUnixMillis(Wall() - Days(4000))), Days(4000));
  EXPECT_TRUE(Round(watch_).HasReached(Wall(), Wall()));
}

TEST_F(ExpiryClockTest, AClockThatIsAheadBeforeTheFirstRoundAndStaysSoAgesNothing) {
  stored_ = ClockHistory(Wall()).Serialize();
  const uint64_t before = Stamp();
  const absl::Time date = Wall() + Days(400);
  error_ = Days(700);
  EXPECT_EQ(AgeOf(before), Days(0));
  RunFor(Days(2));
  const uint64_t after = Stamp();
  RunFor(Days(300));
  EXPECT_EQ(AgeOf(before), Days(302));
  EXPECT_EQ(AgeOf(after), Days(300));
  EXPECT_FALSE(Round(watch_).HasReached(date, Wall()));
  RunFor(Days(98));
  EXPECT_TRUE(Round(watch_).HasReached(date, Wall()));
}

TEST_F(ExpiryClockTest, AStepOfHoursIsNotCountedWhileTheStoreRuns) {
  const uint64_t object = Begin();
  RunFor(Days(3));
  Round(watch_);
  error_ = absl::Hours(5);
  EXPECT_EQ(AgeOf(object), Days(3));
}

TEST_F(ExpiryClockTest, AClockThatWasBehindBetweenTwoRoundsDelaysOnlyWhatItStamped) {
  const uint64_t before = Begin();
  RunFor(Days(5));
  Round(watch_);
  error_ = -Days(900);
  const uint64_t during = Stamp();
  RunFor(absl::Minutes(1));
  error_ = Days(0);
  RunFor(Days(1) - absl::Minutes(1));
  StopFor(Days(0));
  EXPECT_EQ(AgeOf(during), Days(1));
  EXPECT_EQ(AgeOf(before), Days(6));
}

TEST_F(ExpiryClockTest, AStoreThatBeganIn1970CountsOnlyTheTimeSince) {
  error_ = absl::FromUnixSeconds(60) - Wall();
  const uint64_t object = Begin();
  RunFor(Days(2));
  StopFor(Days(0));
  error_ = Days(0);
  EXPECT_EQ(AgeOf(object), Days(2));
  EXPECT_TRUE(Round(watch_).HasReached(security::kEarliestTime, Wall()));
}

TEST_F(ExpiryClockTest, AfterAClockThatWasAheadIsCorrectedNothingIsDelayed) {
  const uint64_t before = Begin();
  RunFor(Days(1));
  Round(watch_);
  error_ = Days(3000);
  RunFor(Days(1));
  Round(watch_);
  error_ = Days(0);
  const uint64_t after = Stamp();
  RunFor(Days(1));
  EXPECT_EQ(AgeOf(before), Days(3));
  EXPECT_EQ(AgeOf(after), Days(1));
}

TEST_F(ExpiryClockTest, ALongStopDelaysOnlyOlderObjectsUntilTheHistoryIsRemoved) {
  const uint64_t before = Begin();
  RunFor(Days(5));
  StopFor(Days(60));
  const uint64_t after = Stamp();
  RunFor(Days(3));
  Round(watch_);
  RunFor(Days(4));
  EXPECT_EQ(AgeOf(after), Days(7));
  EXPECT_LE(AgeOf(before), Days(12));
  EXPECT_GE(AgeOf(before), Days(9));
  stored_.reset();
  EXPECT_EQ(AgeOf(before), Days(72));
}

TEST_F(ExpiryClockTest, StopsCountBetweenSynchronizedReadingsEvenIfTheyComeLate) {
  synchronized_ = true;
  const uint64_t object = Begin();
  for (int week = 0; week < 8; ++week) {
    StopFor(Days(7));
    synchronized_ = false;
    EXPECT_EQ(AgeOf(object), Days(7 * week));
    EXPECT_GE(Round(watch_).DelayOfAge(Days(1), Wall()), Days(1));
    synchronized_ = true;
    EXPECT_EQ(AgeOf(object), Days(7 * week + 7));
    EXPECT_EQ(Round(watch_).DelayOfAge(Days(1), Wall()), absl::ZeroDuration());
    EXPECT_TRUE(Round(watch_).HasReached(Wall(), Wall()));
  }
}

TEST_F(ExpiryClockTest, ASynchronizationDoesNotAgeWhatAWrongClockStamped) {
  synchronized_ = true;
  const uint64_t old = Begin();
  RunFor(Days(1));
  StopFor(Days(7));
  synchronized_ = false;
  error_ = -Days(7);  // it has no battery
  RunFor(absl::Minutes(1));
  const uint64_t fresh = Stamp();
  StopFor(absl::ZeroDuration());
  synchronized_ = true;
  error_ = absl::ZeroDuration();
  EXPECT_EQ(AgeOf(fresh), absl::ZeroDuration());
  EXPECT_GE(AgeOf(old), Days(8));
}

TEST_F(ExpiryClockTest, ReadsTheDocumentedRecord) {
  const std::string text = "1800000000 1800000000 0\n0 1800000000 0\n253402300800 1800000000 0\n";
  EXPECT_EQ(ClockHistory::Parse(text).value_or(ClockHistory()).Serialize(), text);
  const absl::Time later = absl::FromUnixSeconds(1'800'000'000) + Days(7);
  watch_.Observe(later, Steady(), /*trusted=*/true);
  EXPECT_TRUE(watch_.Merge(text).history.DelaysNothing(later));
}

TEST_F(ExpiryClockTest, EndpointsWithDifferentClocksAgreeOnAges) {
  const uint64_t right = Begin();
  ClockWatch other;
  uint64_t wrong = 0;
  for (int day = 0; day < 10; ++day) {
    Round(watch_);
    error_ = -Days(500);
    if (day == 4) wrong = Stamp();
    Round(other);
    error_ = Days(0);
    passed_ += Days(1);
  }
  EXPECT_EQ(AgeOf(right), Days(10));
  EXPECT_EQ(AgeOf(wrong), Days(6));
}

TEST_F(ExpiryClockTest, AStoreThatCannotWriteTheHistoryIsStillProtected) {
  writable_ = false;
  const uint64_t object = Stamp();
  RunFor(Days(2));
  error_ = Days(700);
  EXPECT_EQ(AgeOf(object), Days(2));
}

TEST_F(ExpiryClockTest, ADamagedOrOverflowingHistoryMakesNothingOlder) {
  const uint64_t object = Begin();
  RunFor(Days(5));
  Round(watch_);
  error_ = -Days(900);
  const uint64_t during = Stamp();
  for (size_t i = 0; i <= kClockSpansMax; ++i) {
    RunFor(absl::Seconds(1));
    if (i % 100 == 0) Round(watch_);
    error_ += Days(2);
  }
  EXPECT_LE(AgeOf(during), absl::Hours(1));
  EXPECT_TRUE(ClockHistory::Parse(*stored_).has_value());
  stored_ = "1 2 x\n";
  EXPECT_EQ(AgeOf(object), Days(0));
}

TEST_F(ExpiryClockTest, AnOldCopyCountsLaterDowntimeButNotItsAge) {
  synchronized_ = true;
  for (const absl::Duration age : {absl::Hours(20), Days(56)}) {
    watch_ = {};
    const uint64_t object = Begin();
    const std::string copy = stored_.value_or("");
    RunFor(age);
    Round(watch_);
    stored_ = MarkedAsOldCopy(copy);
    ClockWatch restarted;
    EXPECT_FALSE(Round(restarted).HasReached(Wall() - absl::Hours(1), Wall()));
    EXPECT_EQ(AgeOf(object), Days(0));  // at an endpoint that has kept running
    RunFor(Days(1));
    StopFor(Days(7));
    EXPECT_EQ(AgeOf(object), Days(8));
    EXPECT_EQ(Round(watch_).DelayOfDate(Wall(), Wall()), age);
  }
}

TEST_F(ExpiryClockTest, ACopyOfACurrentHistoryDelaysNothing) {
  Begin();
  StopFor(absl::Hours(1));
  stored_ = MarkedAsOldCopy(stored_.value_or(""));
  EXPECT_TRUE(Round(watch_).DelaysNothing(Wall()));
}

TEST_F(ExpiryClockTest, AnOldCopyHasTheDocumentedLines) {
  const std::string text = "1800000000 1800000000 0\n0 1800000000 0\n253402300801 0 5\n";
  const std::string marked = text + "253402300802 0 0\n";
  EXPECT_EQ(MarkedAsOldCopy(MarkedAsOldCopy(text)), marked);
  const ClockHistory history = ClockHistory::Parse(marked).value_or(ClockHistory());
  EXPECT_EQ(history.Serialize(), marked);
  const absl::Time now = absl::FromUnixSeconds(1'800'000'005) + Days(1);
  EXPECT_EQ(history.DelayOfDate(now, now), Days(1));
}

TEST_F(ExpiryClockTest, EveryKindOfRuleUsesTheHistory) {
  v1::ObjectInfo current;
  current.set_key("b/k");
  current.set_modified_unix_ms(Begin());
  v1::ObjectInfo older = current;
  older.set_noncurrent_unix_ms(Stamp());
  const std::vector<LifecycleRule> rules = {
      {.prefix = "", .object_age = Days(30)},
      {.prefix = "", .object_date = Wall() + Days(30)},
      {.prefix = "", .noncurrent_age = Days(30)},
      {.prefix = "", .object_age = Days(30), .expires_all_versions = true}};
  error_ = Days(700);
  for (const bool due : {false, true}) {
    for (const LifecycleRule& rule : rules) {
      ExpiryPlanner planner({rule}, Wall(), Round(watch_));
      std::vector<client::Deletion> deletions;
      planner.Add(current, deletions);
      planner.Add(older, deletions);
      planner.Finish(deletions);
      EXPECT_EQ(!deletions.empty(), due) << &rule - rules.data();
    }
    RunFor(Days(31));
  }
}

}  // namespace
}  // namespace ballast::s3
