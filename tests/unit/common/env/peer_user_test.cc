// SPDX-License-Identifier: Apache-2.0

#include <arpa/inet.h>
#include <poll.h>
#include <unistd.h>

#include <fstream>
#include <sstream>

#include "common/env/sockets/tcp_socket.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

class PeerUserTest : public ::testing::Test {
 protected:
  void SetUp() override {
    listeners_ = ListenOnTcp("127.0.0.1:0");
    ASSERT_EQ(listeners_.size(), 1U);
    const int listener = listeners_.front().get();
    sockaddr_in address = {};
    socklen_t bytes = sizeof address;
    ASSERT_EQ(getsockname(listener, reinterpret_cast<sockaddr*>(&address), &bytes), 0);
    client_ = OwnedDescriptor(socket(AF_INET, SOCK_STREAM, 0));
    ASSERT_EQ(connect(client_.get(), reinterpret_cast<sockaddr*>(&address), bytes), 0);
    pollfd readable = {.fd = listener, .events = POLLIN, .revents = 0};
    ASSERT_EQ(poll(&readable, 1, -1), 1);
    accepted_ = OwnedDescriptor(accept(listener, nullptr, nullptr));
  }

  std::optional<uid_t> OwnerInProc() const {
    std::ifstream table("/proc/net/tcp");
    return FindSocketOwner(table, PeerEndpointOf(accepted_.get()).value_or(TcpEndpoint()),
                           LocalEndpointOf(accepted_.get()).value_or(TcpEndpoint()));
  }

  std::vector<OwnedDescriptor> listeners_;
  OwnedDescriptor client_;
  OwnedDescriptor accepted_;
};

TEST_F(PeerUserTest, IsTheOwnerOfTheOtherEnd) { EXPECT_EQ(PeerUserOf(accepted_.get()), geteuid()); }

TEST_F(PeerUserTest, AClosedEndBelongsToNobody) {
  client_ = OwnedDescriptor();
  EXPECT_EQ(PeerUserOf(accepted_.get()), std::nullopt);
  EXPECT_EQ(OwnerInProc(), std::nullopt);
}

TEST(FindSocketOwnerTest, MatchesOnlyTheOpenSocketWithBothAddresses) {
  const TcpEndpoint from = {.family = AF_INET, .ip = {0x0100007F}, .port = 0xC000};
  const TcpEndpoint to = {.family = AF_INET, .ip = {0x0100007F}, .port = 0x1CE8};
  const auto owner = [&](const std::string& sockets_and_state, const std::string& inode) {
    std::istringstream table("  sl  local_address rem_address   st\n   0: " + sockets_and_state +
                             " 00000000:00000000 00:00000000 00000000  1000        0 " + inode);
    return FindSocketOwner(table, from, to);
  };
  EXPECT_EQ(owner("0100007F:C000 0100007F:1CE8 01", "77"), 1000U);
  EXPECT_EQ(owner("0100007F:C000 0100007F:1CE8 01", "0"), std::nullopt);
  EXPECT_EQ(owner("0100007F:C000 0100007F:1CE8 06", "77"), std::nullopt);
  EXPECT_EQ(owner("0100007F:C000 00000000:0000 0A", "77"), std::nullopt);
  EXPECT_EQ(owner("0100007F:1CE8 0100007F:C000 01", "77"), std::nullopt);
  const std::string mapped = "0000000000000000FFFF00000100007F";
  EXPECT_EQ(owner(mapped + ":C000 " + mapped + ":1CE8 01", "77"), 1000U);
}

TEST(ListenOnTcpTest, RefusesATakenPortAndMalformedAddresses) {
  const std::vector<OwnedDescriptor> first = ListenOnTcp("localhost:0");
  ASSERT_FALSE(first.empty());
  const TcpEndpoint taken = LocalEndpointOf(first.front().get()).value_or(TcpEndpoint());
  EXPECT_TRUE(taken.IsLoopback());
  EXPECT_TRUE(ListenOnTcp(taken.ToString()).empty());
  for (const char* const address : {"127.0.0.1", "127.0.0.1:65536", "127.0.0.1:x", ":0"}) {
    EXPECT_TRUE(ListenOnTcp(address).empty()) << address;
  }
}

}  // namespace
}  // namespace ballast
