// SPDX-License-Identifier: Apache-2.0
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <atomic>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "common/rpc/channel_pool.h"
#include "gtest/gtest.h"

// In this program the libraries read a wall clock that is an hour ahead of the kernel's. So a wait until
// a time of that clock lasts as long as if the clock had been set back by an hour in the meantime.
static std::atomic<int> reads_of_the_wall_clock{0};

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const long result = syscall(SYS_clock_gettime, clock, time);
  if (clock == CLOCK_REALTIME) {
    ++reads_of_the_wall_clock;
    time->tv_sec += 3600;
  }
  return static_cast<int>(result);
}

namespace ballast {
namespace {

// To a server that never says a word: the call ends by its deadline, or when this test is given up.
TEST(GrpcTimersTest, DeadlinesComeAlthoughTheWallClockWasSetBack) {
  // The backup poller waits for no time at all, which this program's clock would make an hour.
  ::setenv("GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS", "0", /*overwrite=*/1);
  const int silent = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t length = sizeof address;
  ASSERT_EQ(::bind(silent, reinterpret_cast<sockaddr*>(&address), length), 0);
  ASSERT_EQ(::listen(silent, 1), 0);
  ASSERT_EQ(::getsockname(silent, reinterpret_cast<sockaddr*>(&address), &length), 0);
  const auto channel = MakeChannel(absl::StrCat("127.0.0.1:", ntohs(address.sin_port)));
  grpc::ClientContext context;
  context.set_wait_for_ready(true);
  PrepareContext(context, "", absl::Milliseconds(300));
  const grpc::Slice nothing;
  const grpc::ByteBuffer request(&nothing, 1);
  grpc::ByteBuffer response;
  absl::Notification done;
  grpc::Status status;
  grpc::GenericStub(channel).UnaryCall(&context, "/none", grpc::StubOptions(), &request, &response,
                                       [&](const grpc::Status& result) {
                                         status = result;
                                         done.Notify();
                                       });
  done.WaitForNotification();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::DEADLINE_EXCEEDED);
  ::close(silent);
  EXPECT_GT(reads_of_the_wall_clock, 0) << "gRPC does not read the clock as this test believes";
}

}  // namespace
}  // namespace ballast
