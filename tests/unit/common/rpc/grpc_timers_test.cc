// SPDX-License-Identifier: Apache-2.0
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include <atomic>
#include <memory>
#include <string>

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

#if __GLIBC_PREREQ(2, 31)
using TimeZonePointer = void*;
#else
using TimeZonePointer = struct timezone*;
#endif

extern "C" int gettimeofday(timeval* time, TimeZonePointer /*zone*/) noexcept {
  timespec now = {};
  const int result = clock_gettime(CLOCK_REALTIME, &now);
  *time = {.tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000};
  return result;
}

namespace ballast {
namespace {

// A port on loopback, which refuses connections until Listen, and never responds.
class GrpcTimersTest : public ::testing::Test {
 protected:
  void SetUp() override {
    // The backup poller waits for no time at all, which this program's clock would make an hour.
    ::setenv("GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS", "0", /*overwrite=*/1);
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t length = sizeof address;
    ASSERT_EQ(::bind(socket_, reinterpret_cast<sockaddr*>(&address), length), 0);
    ASSERT_EQ(::getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &length), 0);
    address_ = absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
  }
  void TearDown() override {
    ::close(socket_);
    EXPECT_GT(reads_of_the_wall_clock, 0) << "gRPC does not read the clock as this test believes";
  }

  void Listen() const { ASSERT_EQ(::listen(socket_, 1), 0); }
  bool WasConnectedTo() const {
    pollfd waiting = {.fd = socket_, .events = POLLIN, .revents = 0};
    return ::poll(&waiting, 1, 0) == 1;
  }
  static grpc::StatusCode Call(const std::shared_ptr<grpc::Channel>& channel, bool wait_for_ready) {
    grpc::ClientContext context;
    context.set_wait_for_ready(wait_for_ready);
    PrepareContext(context, "", absl::Milliseconds(300));
    const grpc::Slice nothing;
    const grpc::ByteBuffer request(&nothing, 1);
    grpc::ByteBuffer response;
    absl::Notification done;
    grpc::Status status;
    grpc::GenericStub(channel).UnaryCall(&context, "/none", grpc::StubOptions(), &request,
                                         &response, [&](const grpc::Status& result) {
                                           status = result;
                                           done.Notify();
                                         });
    done.WaitForNotification();
    return status.error_code();
  }

  const int socket_ = ::socket(AF_INET, SOCK_STREAM, 0);
  std::string address_;
};

TEST_F(GrpcTimersTest, DeadlinesComeAlthoughTheWallClockWasSetBack) {
  Listen();
  EXPECT_EQ(Call(MakeChannel(address_), /*wait_for_ready=*/true),
            grpc::StatusCode::DEADLINE_EXCEEDED);
}

TEST_F(GrpcTimersTest, ChannelsConnectAgainAlthoughTheWallClockWasSetBack) {
  RedialingChannel own(address_);
  while (Call(own.Get(), /*wait_for_ready=*/false) != grpc::StatusCode::UNAVAILABLE) {
  }
  Listen();
  for (int i = 0; i < 20 && !WasConnectedTo(); ++i) Call(own.Get(), /*wait_for_ready=*/true);
  EXPECT_TRUE(WasConnectedTo());
}

}  // namespace
}  // namespace ballast
