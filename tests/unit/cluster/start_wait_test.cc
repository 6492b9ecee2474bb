// SPDX-License-Identifier: Apache-2.0
#include "node/start_wait.h"

#include "common/types/error.h"
#include "gtest/gtest.h"

namespace ballast::standalone {
namespace {

TEST(StartWaitTest, RepeatsAStepUntilItsFailureIsNoTimeout) {
  int attempts = 0;
  int reports = 0;
  const absl::Status status = RetryTimeouts(
      [&](absl::string_view) { ++reports; },
      [&] {
        return MakeError(++attempts == 1 ? v1::REASON_NOT_LEADER : v1::REASON_CHUNK_UNAVAILABLE,
                         "no");
      });
  EXPECT_EQ(ReasonOf(status), v1::REASON_CHUNK_UNAVAILABLE);
  EXPECT_EQ(attempts, 2);
  EXPECT_EQ(reports, 1);
}

TEST(StartWaitTest, APortInUseOrDamageIsNoTimeout) {
  EXPECT_FALSE(IsStartTimeout(absl::UnavailableError("in use"), absl::Milliseconds(1)));
  EXPECT_FALSE(IsStartTimeout(absl::DataLossError("damaged"), absl::Minutes(1)));
  EXPECT_FALSE(IsStartTimeout(absl::OkStatus(), absl::Minutes(1)));
  EXPECT_TRUE(IsStartTimeout(absl::UnavailableError("no response"), absl::Seconds(10)));
  EXPECT_TRUE(IsStartTimeout(absl::DeadlineExceededError("late"), absl::Seconds(1)));
}

}  // namespace
}  // namespace ballast::standalone
