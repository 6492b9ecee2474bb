// SPDX-License-Identifier: Apache-2.0
#include "catalog/buckets/views.h"

#include <gtest/gtest.h>

#include <string>

namespace ballast::s3 {
namespace {

const ViewName kNoView{.bucket = "(no view)"};

TEST(ViewNameTest, ReadsTimesInUtcWithOrWithoutMilliseconds) {
  EXPECT_EQ(ParseViewName("b--at-20240229t235959z").value_or(kNoView).at_unix_ms, 1709251199000U);
  EXPECT_EQ(ParseViewName("b--at-20240229t235959007z").value_or(kNoView).at_unix_ms,
            1709251199007U);
  EXPECT_EQ(CompactTime(1709251199999), "20240229t235959z");
}

TEST(ViewNameTest, TheBucketEndsAtTheLastSeparator) {
  const ViewName name = ParseViewName(SnapshotViewName("a--snap-b", "at-c")).value_or(kNoView);
  EXPECT_EQ(name.bucket, "a--snap-b");
  EXPECT_EQ(name.snapshot, "at-c");
}

TEST(ViewNameTest, OtherNamesStayFreeForBuckets) {
  for (const char* name :
       {"b", "b--", "--snap-s", "b---snap-s", "b--snap-", "b--snap-S", "b--snap-s.t", "look--at-me",
        "b--at-20240229", "b--at-20230229t000000z", "b--at-20241301t000000z",
        "b--at-20240101t240000z", "b--at-20240101t000060z", "b--at-19691231t235959z",
        "b--at-20240101t0000001z", "b--at-20240101-000000z"}) {
    EXPECT_FALSE(ParseViewName(name).has_value()) << name;
  }
  EXPECT_FALSE(ParseViewName("b--snap-" + std::string(64, 's')).has_value());
}

}  // namespace
}  // namespace ballast::s3
