// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/channel_pool.h"

#include <memory>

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

}  // namespace
}  // namespace ballast
