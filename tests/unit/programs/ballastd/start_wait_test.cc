// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/start/start_wait.h"

#include "common/env/sockets/tcp_socket.h"
#include "common/rpc/peers/dialing.h"
#include "common/types/error.h"
#include "gtest/gtest.h"
#include "programs/ballastd/membership/enrollment.h"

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

TEST(StartWaitTest, ASilentPortIsWaitedForAndAClosedOneIsNot) {
  const std::vector<OwnedDescriptor> sockets = ListenOnTcp("127.0.0.1:0");
  ASSERT_EQ(sockets.size(), 1u);
  const std::string address = LocalEndpointOf(sockets[0].get()).value().ToString();
  v1::JoinToken token;
  token.add_addresses(address);
  const auto join = [&] { return Enrollment::Begin(token, absl::Milliseconds(50)).status(); };
  EXPECT_EQ(ReasonOf(join()), v1::REASON_NOT_READY);
  EXPECT_TRUE(IsClusterSlow(absl::UnavailableError("no response"), {address}));
  EXPECT_FALSE(IsClusterSlow(absl::PermissionDeniedError("revoked"), {address}));

  ASSERT_EQ(::shutdown(sockets[0].get(), SHUT_RDWR), 0);
  EXPECT_EQ(join(), absl::UnavailableError("the cluster does not respond at " + address));
  EXPECT_FALSE(IsClusterSlow(absl::UnavailableError("no response"), {address}));
}

}  // namespace
}  // namespace ballast::standalone
