// SPDX-License-Identifier: Apache-2.0
#include "client/master/retry_loop.h"

#include "common/types/error.h"
#include "gtest/gtest.h"

namespace ballast::client {
namespace {

TEST(RetryPolicyTest, TellsDefiniteFromUnknown) {
  EXPECT_EQ(OutcomeOf(absl::OkStatus()), TryOutcome::kSuccess);
  EXPECT_EQ(OutcomeOf(absl::UnavailableError("lost")), TryOutcome::kUnknown);
  EXPECT_EQ(OutcomeOf(absl::DeadlineExceededError("late")), TryOutcome::kUnknown);
  EXPECT_EQ(OutcomeOf(absl::InternalError("stream")), TryOutcome::kUnknown);
  EXPECT_EQ(OutcomeOf(MakeError(v1::REASON_OUTCOME_UNKNOWN, "")), TryOutcome::kUnknown);
  EXPECT_EQ(OutcomeOf(NotLeaderError("a:1")), TryOutcome::kNotExecuted);
  EXPECT_EQ(OutcomeOf(NotReadyError("", absl::Seconds(1))), TryOutcome::kNotExecuted);
  EXPECT_EQ(OutcomeOf(WrongGroupError(3, "")), TryOutcome::kNotExecuted);
  EXPECT_EQ(OutcomeOf(MakeError(v1::REASON_OVERLOADED, "")), TryOutcome::kNotExecuted);
  EXPECT_EQ(OutcomeOf(MakeError(v1::REASON_GENERATION_MISMATCH, "")), TryOutcome::kFinal);
  EXPECT_EQ(OutcomeOf(MakeError(v1::REASON_SESSION_EXPIRED, "")), TryOutcome::kFinal);
  EXPECT_EQ(OutcomeOf(absl::UnimplementedError("old server")), TryOutcome::kFinal);
}

TEST(RetryPolicyTest, NeverRetriesFinalErrors) {
  Rng rng(1);
  EXPECT_FALSE(
      DecideRetry({}, 1, absl::ZeroDuration(), MakeError(v1::REASON_OBJECT_NOT_FOUND, ""), rng)
          .retry);
}

TEST(RetryPolicyTest, WaitsGrowWithJitterUpToTheirMaximum) {
  Rng rng(7);
  const RetryLimits limits{.total = absl::Hours(1),
                           .first_wait = absl::Milliseconds(10),
                           .wait_max = absl::Milliseconds(100)};
  absl::Duration full = absl::Milliseconds(10);
  for (int tries = 1; tries <= 40; ++tries) {
    const RetryDecision d =
        DecideRetry(limits, tries, absl::ZeroDuration(), absl::UnavailableError(""), rng);
    ASSERT_TRUE(d.retry);
    EXPECT_GE(d.wait, full / 2) << tries;
    EXPECT_LE(d.wait, full) << tries;
    full = std::min(full * 2, limits.wait_max);
  }
}

TEST(RetryPolicyTest, TheLastWaitIsShortenedNotSkipped) {
  Rng rng(1);
  const RetryLimits limits{.total = absl::Seconds(8), .first_wait = absl::Seconds(5)};
  for (const absl::Status& status :
       {absl::UnavailableError(""), NotReadyError("starting", absl::Seconds(9))}) {
    const RetryDecision last = DecideRetry(limits, 9, absl::Seconds(7), status, rng);
    EXPECT_TRUE(last.retry);
    EXPECT_EQ(last.wait, absl::Seconds(1) - kLastTry) << "the last try has some time left";
    EXPECT_FALSE(DecideRetry(limits, 10, absl::Seconds(7) + last.wait, status, rng).retry);
    EXPECT_FALSE(DecideRetry(limits, 10, absl::Seconds(9), status, rng).retry);
  }
}

TEST(RetryPolicyTest, StopsAfterTheLastTryAllowed) {
  Rng rng(1);
  const RetryLimits limits{.tries_max = 3};
  EXPECT_TRUE(DecideRetry(limits, 2, absl::ZeroDuration(), absl::UnavailableError(""), rng).retry);
  EXPECT_FALSE(DecideRetry(limits, 3, absl::ZeroDuration(), absl::UnavailableError(""), rng).retry);
}

TEST(RetryPolicyTest, HonoursTheServersRetryAfter) {
  Rng rng(1);
  const RetryDecision d =
      DecideRetry({}, 1, absl::ZeroDuration(), NotReadyError("starting", absl::Seconds(3)), rng);
  EXPECT_TRUE(d.retry);
  EXPECT_EQ(d.wait, absl::Seconds(3));
}

TEST(RetryPolicyTest, FollowsHintsAtOnceButNotForEver) {
  Rng rng(1);
  const auto wait = [&rng](int tries, int hints, const absl::Status& status) {
    return DecideRetry({}, tries, absl::ZeroDuration(), status, rng, hints).wait;
  };
  for (int hints = 0; hints < 3; ++hints) {
    EXPECT_EQ(wait(5 + hints, hints, NotLeaderError("a:1")), absl::ZeroDuration());
    EXPECT_EQ(wait(5 + hints, hints, WrongGroupError(1, "", 2)), absl::ZeroDuration());
  }
  EXPECT_GT(wait(4, 3, NotLeaderError("a:1")), absl::ZeroDuration());
  // Two groups that hand a shard over name each other for some milliseconds.
  EXPECT_LE(wait(8, 7, WrongGroupError(1, "", 2)), absl::Milliseconds(5));
  EXPECT_GT(DecideRetry({}, 8, absl::Seconds(10), WrongGroupError(1, "", 2), rng, 7).wait,
            absl::Milliseconds(100));
  EXPECT_GT(wait(1, 0, NotLeaderError("")), absl::ZeroDuration());
  // What the hints led to is waited for as after a first try.
  EXPECT_LE(wait(4, 3, NotReadyError("handed over", absl::ZeroDuration())), absl::Milliseconds(20));
}

}  // namespace
}  // namespace ballast::client
