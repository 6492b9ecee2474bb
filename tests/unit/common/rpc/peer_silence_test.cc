// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/peers/patience.h"

#include <gtest/gtest.h>

namespace ballast {
namespace {

class PeerSilenceTest : public ::testing::Test {
 protected:
  bool Probe(const std::string& address, int ms) {
    return silence_.BeginProbe(address, absl::Milliseconds(250), absl::Milliseconds(ms));
  }
  void End(const std::string& address, bool responded, int ms) {
    silence_.OnProbeEnded(address, responded, absl::Milliseconds(ms));
  }
  bool IsSilent(const std::string& address, int ms) const {
    return silence_.IsSilent(address, absl::Milliseconds(ms));
  }

  PeerSilence silence_;
};

TEST_F(PeerSilenceTest, AServerIsSilentFromItsFirstUnansweredProbeUntilItResponds) {
  EXPECT_FALSE(IsSilent("a:1", 5000)) << "never probed";
  ASSERT_TRUE(Probe("a:1", 0));
  EXPECT_FALSE(Probe("a:1", 300)) << "one is in flight";
  End("a:1", false, 300);
  ASSERT_TRUE(Probe("a:1", 300));
  EXPECT_FALSE(IsSilent("a:1", 599));
  EXPECT_TRUE(IsSilent("a:1", 600));
  End("a:1", true, 600);
  EXPECT_FALSE(IsSilent("a:1", 5000));
}

TEST_F(PeerSilenceTest, TwoSlowResponsesEarnMorePatienceForAWhile) {
  Probe("a:1", 0);
  End("a:1", true, 1000);
  Probe("a:1", 1000);
  EXPECT_TRUE(IsSilent("a:1", 1600)) << "one may be the end of an outage";
  End("a:1", true, 2000);
  Probe("a:1", 2000);
  EXPECT_FALSE(IsSilent("a:1", 4999));
  EXPECT_TRUE(IsSilent("a:1", 5000));
  End("a:1", true, 5000);
  Probe("a:1", 60'000);
  EXPECT_TRUE(IsSilent("a:1", 60'600));
}

TEST_F(PeerSilenceTest, ANewServerMayBeAsFarAwayAsTheOthers) {
  for (const int ms : {0, 500}) {
    Probe("a:1", ms);
    End("a:1", true, ms + 200);
  }
  Probe("b:1", 1000);
  EXPECT_FALSE(IsSilent("b:1", 2399));
  EXPECT_TRUE(IsSilent("b:1", 2400));
}

TEST_F(PeerSilenceTest, ASilentHostIsGivenUpSoonerUnlessSomethingThereResponds) {
  Probe("a:1", 0);
  for (const char* address : {"a:2", "a:3", "b:2"}) Probe(address, 700);
  EXPECT_TRUE(IsSilent("a:2", 900));
  EXPECT_FALSE(IsSilent("b:2", 900));
  End("a:3", true, 900);
  EXPECT_FALSE(IsSilent("a:2", 900));
}

TEST_F(PeerSilenceTest, ServersThatNobodyWaitsForAreForgotten) {
  Probe("a:1", 0);
  silence_.Expire(absl::Minutes(1));
  EXPECT_TRUE(silence_.Knows("a:1")) << "its probe is in flight";
  End("a:1", false, 100);
  silence_.Expire(absl::Minutes(1));
  EXPECT_TRUE(silence_.empty());
}

TEST(PatienceTest, FollowsALongElectionTimeoutUpToThreeSeconds) {
  const auto patience_with = [](absl::Duration election_timeout) {
    AdaptPatience(election_timeout);
    return PeerSilence::kPatience * PatienceFactor();
  };
  EXPECT_EQ(patience_with(absl::Milliseconds(1200)), absl::Milliseconds(1200));
  EXPECT_EQ(patience_with(absl::Minutes(1)), absl::Seconds(3));
  EXPECT_EQ(patience_with(absl::Milliseconds(300)), PeerSilence::kPatience);
}

TEST(PatienceTest, FollowsObservedDelaysUpToFiveTimes) {
  SetObservedDelays(absl::ZeroDuration(), absl::Milliseconds(250));
  EXPECT_EQ(PatienceFactor(), 1) << "a slow peer does not excuse the silence of another";
  EXPECT_EQ(AdaptedTimeout(absl::Seconds(2)), absl::Seconds(4));
  SetObservedDelays(absl::Minutes(1), absl::ZeroDuration());
  EXPECT_EQ(PatienceFactor(), 5);
  SetObservedDelays(absl::ZeroDuration(), absl::ZeroDuration());
  EXPECT_EQ(AdaptedTimeout(absl::Seconds(2)), absl::Seconds(2));
}

TEST(DelayEstimatorTest, OverlappingWaitsAreOneOutage) {
  DelayEstimator delays;
  delays.Record(absl::Seconds(5), absl::Seconds(10));
  delays.Record(absl::Seconds(4), absl::Seconds(11));
  EXPECT_EQ(delays.Get(absl::Seconds(11)), absl::ZeroDuration());
  delays.Record(absl::Seconds(1), absl::Seconds(13));
  EXPECT_EQ(delays.Get(absl::Seconds(13)), absl::Seconds(1));
  EXPECT_EQ(delays.Get(absl::Seconds(11) + DelayEstimator::kMemory), absl::ZeroDuration());
}

}  // namespace
}  // namespace ballast
