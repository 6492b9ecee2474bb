// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/history/deleted_entries.h"

#include <cstdint>
#include <vector>

#include "gtest/gtest.h"

namespace ballast::master {
namespace {

class ClockPeriodsTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kDay = 86'400'000;
  static constexpr uint64_t kSlack = ClockPeriods::kToleranceMs;
  enum class Trust : uint8_t { kNone, kSynchronized, kConfirmed };
  using enum Trust;

  struct Version {
    uint64_t clock_ms;
    uint64_t generation;
    VersionLock lock;
  };

  void Observe(Trust trust, bool resumed = false) {
    mlog::ObserveClock reading;
    reading.set_offset_ms(static_cast<int64_t>(wall_ms_ - clock_ms_));
    reading.set_synchronized(trust == kSynchronized);
    reading.set_confirmed(trust == kConfirmed);
    reading.set_resumed(resumed);
    reading.set_previous_clock_ms(clock_ms_++);
    reading.set_previous_generation(generation_);
    ++wall_ms_;
    periods_.Apply(reading, generation_);
  }
  void StartAfter(uint64_t days, Trust trust) {
    wall_ms_ += days * kDay;
    Observe(trust, /*resumed=*/true);
  }
  Version Lock(uint64_t days) {
    return {clock_ms_,
            ++generation_,
            {.until_unix_ms = wall_ms_ + days * kDay, .until_clock_ms = clock_ms_ + days * kDay}};
  }
  bool IsLocked(const Version& version) const {
    return periods_.ClockFor(version.lock, version.generation, clock_ms_) <
           version.lock.until_clock_ms;
  }

  ClockPeriods periods_;
  uint64_t clock_ms_ = 1000;
  uint64_t wall_ms_ = 20'000 * kDay;
  uint64_t generation_ = 0;
};

TEST_F(ClockPeriodsTest, ALateSynchronizationAgesOnlyWhatPrecededTheStop) {
  Observe(kSynchronized);
  const Version old = Lock(1);
  const Version longer = Lock(8);
  StartAfter(7, kNone);
  const Version fresh = Lock(1);
  EXPECT_TRUE(IsLocked(old));
  EXPECT_EQ(periods_.UncountedSince(old.clock_ms), 7 * kDay - kSlack);
  Observe(kSynchronized);
  EXPECT_FALSE(IsLocked(old));
  EXPECT_TRUE(IsLocked(longer));
  EXPECT_TRUE(IsLocked(fresh));
  EXPECT_EQ(periods_.UncountedSince(old.clock_ms), 0U);
  EXPECT_EQ(periods_.FirstYoungerThan(kDay, clock_ms_), fresh.clock_ms);
  EXPECT_EQ(periods_.FirstYoungerThan(8 * kDay, clock_ms_), 0U);
}

TEST_F(ClockPeriodsTest, AClockWithoutABatteryShortensNoRetention) {
  Observe(kSynchronized);
  const Version old = Lock(1);
  StartAfter(0, kNone);
  const Version fresh = Lock(1);
  wall_ms_ += 7 * kDay;
  Observe(kSynchronized);
  EXPECT_FALSE(IsLocked(old));
  EXPECT_TRUE(IsLocked(fresh));
  EXPECT_EQ(periods_.DowntimeSince(fresh.clock_ms), 0U);
  StartAfter(2, kSynchronized);
  EXPECT_FALSE(IsLocked(fresh));
}

TEST_F(ClockPeriodsTest, VersionsOfAnUntrustedOrUnknownClockWaitForAConfirmation) {
  const Version unknown = Lock(1);
  StartAfter(7, kNone);
  const Version untrusted = Lock(1);
  const Version longer = Lock(8);
  StartAfter(7, kSynchronized);
  EXPECT_TRUE(IsLocked(unknown));
  EXPECT_TRUE(IsLocked(untrusted));
  Observe(kConfirmed);
  EXPECT_FALSE(IsLocked(unknown));
  EXPECT_FALSE(IsLocked(untrusted));
  EXPECT_TRUE(IsLocked(longer));
}

TEST_F(ClockPeriodsTest, AConfirmationDoesNotCoverAClockThatIsKnownToHaveBeenBehind) {
  Observe(kSynchronized);
  for (const bool restarts : {false, true}) {
    wall_ms_ -= 20'000 * kDay;
    StartAfter(0, kNone);
    const Version version = Lock(365);
    wall_ms_ += 20'000 * kDay;
    Observe(kConfirmed, restarts);
    EXPECT_TRUE(IsLocked(version));
    EXPECT_EQ(periods_.DowntimeSince(version.clock_ms), 0U);
  }
}

TEST_F(ClockPeriodsTest, NeitherAStepNorACorrectedMistakeUnlocksAnything) {
  Observe(kSynchronized);
  const Version version = Lock(1);
  wall_ms_ += 1000 * kDay;
  Observe(kNone);
  EXPECT_TRUE(IsLocked(version));
  Observe(kConfirmed);
  wall_ms_ -= 1000 * kDay;
  StartAfter(0, kNone);
  EXPECT_TRUE(IsLocked(version));
  EXPECT_EQ(periods_.DowntimeSince(version.clock_ms), 0U);
}

TEST_F(ClockPeriodsTest, AfterYearsOfDailyStopsLocksEndOnTimeAndNothingIsEarly) {
  Observe(kSynchronized);
  std::vector<Version> versions;
  for (int day = 0; day < 1000; ++day) {
    versions.push_back(Lock(365));
    StartAfter(1, kSynchronized);
  }
  EXPECT_EQ(periods_.periods().size(), ClockPeriods::kPeriodsMax);
  uint64_t days = versions.size();
  for (const Version& version : versions) {
    EXPECT_EQ(IsLocked(version), days < 365) << days;
    EXPECT_LE(periods_.DowntimeSince(version.clock_ms), days * kDay);
    EXPECT_GE(periods_.DowntimeSince(version.clock_ms), days * kDay * 2 / 3);
    --days;
  }
}

TEST_F(ClockPeriodsTest, AnOldCopyCountsOnlyLaterDowntimeUntilItIsConfirmed) {
  Observe(kSynchronized);
  const Version version = Lock(30);
  StartAfter(1, kSynchronized);
  mlog::ObserveClock withdrawal;
  ASSERT_TRUE(withdrawal.ParseFromString("\x38\x01"));
  periods_.Apply(withdrawal, 0);
  StartAfter(56, kSynchronized);
  EXPECT_EQ(periods_.DowntimeSince(version.clock_ms), 0U);
  StartAfter(7, kSynchronized);
  EXPECT_EQ(periods_.DowntimeSince(version.clock_ms), 7 * kDay - kSlack);
  EXPECT_TRUE(IsLocked(version));
  Observe(kConfirmed);
  EXPECT_FALSE(IsLocked(version));
}

TEST_F(ClockPeriodsTest, ReadsTheDocumentedBytesAndRefusesOthers) {
  mlog::ShardHeader header;
  ASSERT_TRUE(
      header.ParseFromString("\xda\x02\x04\x10\x01\x20\x05\xda\x02\x06\x08\x80\xb5\x18\x10\x01"));
  ASSERT_TRUE(periods_.Import(header));
  EXPECT_EQ(periods_.DowntimeSince(5), 140'000U);
  EXPECT_EQ(periods_.DowntimeSince(6), 0U);
  mlog::ShardHeader written;
  periods_.Export(written);
  EXPECT_EQ(written.SerializeAsString(), header.SerializeAsString());
  header.add_clock_periods()->set_offset_ms(INT64_MIN);
  EXPECT_FALSE(periods_.Import(header));
}

}  // namespace
}  // namespace ballast::master
