// SPDX-License-Identifier: Apache-2.0

#include "common/base/byte_units.h"
#include "gateway/embedded/adopted_chunks.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::gateway {
namespace {

using ::testing::DoubleNear;

constexpr ServerIndex kOne(1), kTwo(2);
constexpr uint64_t kChunk = MiB(64);

TEST(ReportedUsageTest, AServerIsAsLargeAsItsListAndItsPercentageSay) {
  ReportedUsage usage(kChunk, TiB(1));
  const auto told = usage.OnReport(kOne, 75, {.listed = 3});
  EXPECT_EQ(told.capacity_bytes, 4 * kChunk);
  EXPECT_EQ(told.utilization_pct, 75);
}

TEST(ReportedUsageTest, OneThatListsNothingIsAsLargeAsTheOthers) {
  ReportedUsage usage(kChunk, TiB(1));
  EXPECT_EQ(usage.OnReport(kTwo, 15, {}).capacity_bytes, TiB(1));
  usage.OnReport(kOne, 50, {.listed = 2});
  const auto told = usage.OnReport(kTwo, 15, {});
  EXPECT_EQ(told.capacity_bytes, 4 * kChunk);
  EXPECT_EQ(told.utilization_pct, 15);
}

TEST(ReportedUsageTest, WhatCommandsChangedAndWordsDoNotTellYetCounts) {
  ReportedUsage usage(kChunk, TiB(1));
  EXPECT_THAT(usage.OnReport(kOne, 80, {.listed = 4, .deleted_listed = 1}).utilization_pct,
              DoubleNear(60, 1e-6));
  EXPECT_THAT(usage.OnReport(kTwo, 10, {.received_unlisted = 1}).utilization_pct,
              DoubleNear(30, 1e-6));
  EXPECT_EQ(usage.OnReport(kOne, 60, {.listed = 3}).utilization_pct, 60);  // it has caught up
}

TEST(ReportedUsageTest, StrangePercentagesAreTakenForTheNearest) {
  ReportedUsage usage(kChunk, TiB(1));
  EXPECT_EQ(usage.OnReport(kOne, -3, {.listed = 1}).utilization_pct, 0);
  EXPECT_EQ(usage.OnReport(kOne, 250, {.listed = 1}).utilization_pct, 100);
  EXPECT_EQ(usage.OnReport(kOne, 100, {.listed = 1, .received_unlisted = 5}).utilization_pct, 100);
}

}  // namespace
}  // namespace ballast::gateway
