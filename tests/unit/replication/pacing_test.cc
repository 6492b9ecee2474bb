// SPDX-License-Identifier: Apache-2.0
#include "replication/core/reservation.h"

#include <gtest/gtest.h>

#include "common/types/objects/replica_origin.h"

namespace ballast::replication {
namespace {

const SteadyTime kStart = SteadyTime::FromOrigin(absl::Hours(1));

TEST(BackoffTest, DoublesOncePerPauseUpToALimit) {
  Backoff backoff;
  SteadyTime now = kStart;
  EXPECT_TRUE(backoff.OnFailure(now));
  EXPECT_FALSE(backoff.OnFailure(now));
  EXPECT_EQ(backoff.Remaining(now), absl::Milliseconds(50));
  for (int i = 0; i < 100; ++i) {
    now = now + backoff.Remaining(now);
    EXPECT_TRUE(backoff.OnFailure(now));
  }
  EXPECT_EQ(backoff.Remaining(now), absl::Seconds(10));
  backoff.OnSuccess();
  EXPECT_EQ(backoff.Remaining(now), absl::ZeroDuration());
}

TEST(ThrottleTest, KeepsToTheRateAndSavesNoIdleTime) {
  Throttle throttle;
  for (const SteadyTime now : {kStart, kStart + absl::Hours(1)}) {
    EXPECT_EQ(throttle.Reserve(1000, 1000, now), absl::Milliseconds(900));
    EXPECT_EQ(throttle.Reserve(500, 1000, now), absl::Milliseconds(1400));
    EXPECT_EQ(throttle.Reserve(500, 0, now), absl::ZeroDuration());
  }
}

TEST(ReplicaOriginTest, AcceptsOnlyItsOwnText) {
  const ReplicaOrigin origin{BucketIdOf("cluster", "bucket"), 5, 1000,
                             BucketIdOf("other", "bucket")};
  EXPECT_EQ(ReplicaOrigin::Parse(origin.Text()).value_or(ReplicaOrigin()).Text(), origin.Text());
  for (const char* text :
       {"", "a-1-2", "aaaaaaaaaaaaaaaa-1", "aaaaaaaaaaaaaaaa-1-x", "aaaaaaaaaaaaaaaa-1-2-3"}) {
    EXPECT_FALSE(ReplicaOrigin::Parse(text).has_value()) << text;
  }
  EXPECT_EQ(ReceiptText::Parse("a@b").version_id, "a@b");
  EXPECT_EQ(ReceiptText::Parse(ReceiptText{"a@b", origin.bucket_id}.Text()).version_id, "a@b");
}

}  // namespace
}  // namespace ballast::replication
