// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/channel_pool.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "common/env/semaphore.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

// Nothing connects, because no call is made.
constexpr char kOne[] = "127.0.0.1:1";
constexpr char kOther[] = "127.0.0.1:2";

TEST(ChannelPoolTest, ClosingAChannelReplacesOnlyThatOne) {
  ChannelPool pool;
  const std::shared_ptr<grpc::Channel> one = pool.Get(kOne);
  const std::shared_ptr<grpc::Channel> other = pool.Get(kOther);
  pool.Close(kOne);
  EXPECT_NE(pool.Find(kOne), one);
  EXPECT_EQ(pool.Find(kOther), other);
}

TEST(ChannelPoolTest, KeepsAChannelUntilItHasBeenUnusedForThePeriod) {
  ChannelPool pool;
  const std::weak_ptr<grpc::Channel> channel = pool.Get(kOne);
  pool.CloseUnused(absl::Hours(24));
  EXPECT_FALSE(channel.expired());
  pool.CloseUnused(absl::ZeroDuration());
  EXPECT_TRUE(channel.expired());
}

// Reserves a port that refuses connections.
class FailingChannelTest : public ::testing::Test {
 protected:
  using Channel = std::shared_ptr<grpc::Channel>;

  void SetUp() override {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    ASSERT_EQ(bind(socket_, reinterpret_cast<sockaddr*>(&address), size), 0);
    ASSERT_EQ(getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    named_ = absl::StrCat("localhost:", ntohs(address.sin_port));
    numeric_ = absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
  }
  void TearDown() override { close(socket_); }

  // Whether `get` returns another channel after its first one has failed.
  static bool IsReplaced(absl::FunctionRef<Channel()> get) {
    const Channel first = get();
    for (int attempt = 0; attempt < 600; ++attempt) {
      first->GetState(/*try_to_connect=*/true);
      if (get() != first) return true;
      Semaphore().WaitFor(absl::Milliseconds(50));
    }
    return false;
  }

  const int socket_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  std::string named_;
  std::string numeric_;
};

TEST_F(FailingChannelTest, APoolLooksUpAHostNameAgainAndKeepsOtherChannels) {
  ChannelPool pool;
  const Channel numeric = pool.Get(numeric_);
  numeric->GetState(/*try_to_connect=*/true);
  const Channel idle = pool.Get("localhost:1");
  EXPECT_TRUE(IsReplaced([&] { return pool.Find(named_); }));
  EXPECT_EQ(pool.Find(numeric_), numeric);
  EXPECT_EQ(pool.Find("localhost:1"), idle);
}

TEST_F(FailingChannelTest, ASharedChannelIsReplacedAlthoughAnotherCallerKeepsIt) {
  ChannelPool pool(SharedChannel);
  EXPECT_TRUE(IsReplaced([&] { return pool.Get(named_); }));
}

TEST_F(FailingChannelTest, ARedialingChannelLooksUpAHostNameAgain) {
  RedialingChannel channel(named_);
  EXPECT_TRUE(IsReplaced([&] { return channel.Get(); }));
}

}  // namespace
}  // namespace ballast
