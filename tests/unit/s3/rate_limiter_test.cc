// SPDX-License-Identifier: Apache-2.0
#include "s3/admission/rate_limiter.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

#include "catalog/protocol/s3_error.h"

namespace ballast::s3 {
namespace {

using absl::Milliseconds;
using absl::Seconds;
using absl::ZeroDuration;
using enum LimitScope;

TEST(TokenBucketTest, SavesUpOneSecondAndThenServesInOrder) {
  TokenBucket bucket;
  for (const SteadyTime now : {SteadyTime(), SteadyTime() + absl::Hours(1)}) {
    bucket.Advance(now, 4);
    for (const int delay_ms : {0, 0, 0, 0, 250, 500}) {
      EXPECT_EQ(bucket.Delay(1), Milliseconds(delay_ms));
      bucket.Take(1);
    }
    bucket.Advance(now + Milliseconds(500), 4);
    EXPECT_EQ(bucket.Delay(1), Milliseconds(250));
  }
}

TEST(TokenBucketTest, ANewRateNeverProlongsADebt) {
  TokenBucket bucket;
  bucket.Advance({}, 1024);
  bucket.Take(4096);
  bucket.Advance({}, 1);
  EXPECT_EQ(bucket.Delay(0), Seconds(3));
  bucket.Advance({}, 2);
  EXPECT_EQ(bucket.Delay(0), Seconds(1));
  bucket.Advance({}, 0);
  bucket.Take(4096);
  bucket.Advance({}, 1);
  EXPECT_EQ(bucket.Delay(1), ZeroDuration());
}

class RateLimiterTest : public ::testing::Test, public Clock {
 protected:
  SteadyTime SteadyNow() override { return now_; }
  absl::Time WallNow() override { return {}; }

  absl::Status Pause(absl::Duration delay) {
    longest_pause_ = std::max(longest_pause_, delay);
    return during_pause_(delay);
  }
  Throttle& NewRequest() {
    return requests_.emplace_back(limiter_,
                                  [this, sum = ZeroDuration()](absl::Duration step) mutable {
                                    sum += step;
                                    longest_pause_ = std::max(longest_pause_, sum);
                                    return Pause(step);
                                  });
  }
  void LetTimePass() {
    during_pause_ = [this](absl::Duration delay) {
      now_ = now_ + delay;
      return absl::OkStatus();
    };
  }
  // How many simultaneous requests are admitted before the first SlowDown.
  int AdmitAll(const std::string& user, const RateLimits& limits) {
    for (int admitted = 0;; ++admitted) {
      const absl::Status status = NewRequest().Admit(kUser, user, limits);
      if (status.ok() && admitted < 1000) continue;
      EXPECT_EQ(ErrorOf(status).name, "SlowDown");
      return admitted;
    }
  }
  double elapsed_seconds() const { return absl::ToDoubleSeconds(now_.SinceOrigin()); }

  SteadyTime now_;
  absl::Duration longest_pause_;
  Throttle::Pause during_pause_ = [](absl::Duration) { return absl::OkStatus(); };
  std::optional<RateLimits> stored_;
  RateLimiter limiter_{{.delay_max = Seconds(2),
                        .waiters_max = 40,
                        .look_up = [this](LimitScope, const std::string&) { return stored_; },
                        .sleep = [this](absl::Duration delay) { Pause(delay).IgnoreError(); }},
                       *this};
  std::deque<Throttle> requests_;
};

TEST_F(RateLimiterTest, DelaysUntilTheDeadlineAndARefusalCostsNothing) {
  EXPECT_EQ(AdmitAll("alice", {4}), 12);
  EXPECT_EQ(longest_pause_, Seconds(2));
  EXPECT_EQ(AdmitAll("bob", {4}), 12);
  EXPECT_TRUE(NewRequest().Admit(kBucket, "alice", {4}).ok());
  now_ = now_ + Seconds(1);
  EXPECT_EQ(AdmitAll("alice", {4}), 4);
}

TEST_F(RateLimiterTest, OneUserGetsHalfOfTheWaitersButAllOfItsRate) {
  EXPECT_EQ(AdmitAll("alice", {16}), 20);
  requests_.pop_front();
  EXPECT_EQ(AdmitAll("alice", {16}), 1);
  EXPECT_EQ(AdmitAll("bob", {64}), 64);
}

TEST_F(RateLimiterTest, BoundsTheWaitersOfAllUsers) {
  int waiting = -1;
  during_pause_ = [&](absl::Duration) {
    const std::string user = std::to_string(++waiting);
    EXPECT_TRUE(NewRequest().Admit(kUser, user, {1}).ok());
    return waiting < 100 ? NewRequest().Admit(kUser, user, {1}) : absl::OkStatus();
  };
  EXPECT_FALSE(during_pause_({}).ok());
  EXPECT_EQ(waiting, 40);
}

TEST_F(RateLimiterTest, PacesAtTheLowerBandwidthInShortPauses) {
  LetTimePass();
  Throttle& request = NewRequest();
  ASSERT_TRUE(request.Admit(kUser, "alice", {0, KiB(8)}).ok());
  ASSERT_TRUE(request.Admit(kBucket, "photos", {0, KiB(1)}).ok());
  request.Pace(KiB(101));
  EXPECT_NEAR(elapsed_seconds(), 100, 0.02);
  EXPECT_LE(longest_pause_, Milliseconds(250));
}

TEST_F(RateLimiterTest, ManyTransfersShareTheBandwidthInSmallerPieces) {
  for (int i = 0; i < 32; ++i) ASSERT_TRUE(NewRequest().Admit(kUser, "alice", {0, MiB(1)}).ok());
  requests_.front().Pace(MiB(1));
  for (Throttle& request : requests_) request.Pace(request.PieceBytes());
  EXPECT_EQ(longest_pause_, Milliseconds(250));
  EXPECT_EQ(AdmitAll("alice", {0, MiB(1)}), 0);
}

TEST_F(RateLimiterTest, ATransferNoticesThatItsLimitWasRemoved) {
  LetTimePass();
  ASSERT_TRUE(NewRequest().Admit(kUser, "alice", {0, KiB(1)}).ok());
  stored_ = RateLimits();
  requests_.back().Pace(MiB(1));
  EXPECT_NEAR(elapsed_seconds(), 1, 0.3);
}

TEST_F(RateLimiterTest, AWaitingRequestNoticesARaisedOrRemovedLimit) {
  for (const uint32_t rate : {0U, 1U, 100U}) {
    const std::string user = std::to_string(rate);
    for (int i = 0; i < 2; ++i) ASSERT_TRUE(NewRequest().Admit(kUser, user, {1}).ok());
    stored_ = RateLimits{rate};
    longest_pause_ = ZeroDuration();
    ASSERT_TRUE(NewRequest().Admit(kUser, user, {1}).ok());
    EXPECT_EQ(longest_pause_, Seconds(rate == 1 ? 2 : 1)) << rate;
  }
}

TEST_F(RateLimiterTest, ACopyCountsOnceAndDelaysLaterCopiesButNoTransfer) {
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(NewRequest().Admit(kBucket, "photos", {0, MiB(1)}).ok());
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(requests_[0].AdmitCopy(MiB(3)).ok());
  requests_[1].Pace(MiB(1));
  EXPECT_EQ(longest_pause_, ZeroDuration());
  EXPECT_TRUE(requests_[1].AdmitCopy(MiB(1)).ok());
  EXPECT_EQ(longest_pause_, Seconds(2));
  EXPECT_EQ(ErrorOf(requests_[2].AdmitCopy(1)).name, "SlowDown");
}

}  // namespace
}  // namespace ballast::s3
