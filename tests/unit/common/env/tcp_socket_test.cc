// SPDX-License-Identifier: Apache-2.0
#include "common/env/sockets/tcp_socket.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include "gtest/gtest.h"

namespace ballast {
namespace {

int OptionOf(const OwnedDescriptor& socket, int level, int name) {
  int value = -1;
  socklen_t bytes = sizeof value;
  EXPECT_EQ(getsockopt(socket.get(), level, name, &value, &bytes), 0);
  return value;
}

TEST(TcpSocketTest, AnAcceptedConnectionProbesASilentPeer) {
  const std::vector<OwnedDescriptor> listeners = ListenOnTcp("127.0.0.1:0");
  ASSERT_EQ(listeners.size(), 1U);
  sockaddr_storage storage = {};
  socklen_t bytes = sizeof storage;
  auto* const address = reinterpret_cast<sockaddr*>(&storage);
  ASSERT_EQ(getsockname(listeners[0].get(), address, &bytes), 0);
  const OwnedDescriptor client(socket(AF_INET, SOCK_STREAM, 0));
  ASSERT_EQ(connect(client.get(), address, bytes), 0);
  pollfd pending = {.fd = listeners[0].get(), .events = POLLIN, .revents = 0};
  ASSERT_EQ(poll(&pending, 1, -1), 1);
  const OwnedDescriptor accepted(accept(listeners[0].get(), nullptr, nullptr));
  EXPECT_EQ(OptionOf(accepted, SOL_SOCKET, SO_KEEPALIVE), 1);
  EXPECT_EQ(OptionOf(accepted, IPPROTO_TCP, TCP_KEEPIDLE), 60);
}

// It can fail only where BBR is the system's default.
TEST(TcpSocketTest, NeitherSideOfAConnectionUsesBbr) {
  const std::vector<OwnedDescriptor> listeners = ListenOnTcp("127.0.0.1:0");
  ASSERT_EQ(listeners.size(), 1U);
  const OwnedDescriptor client = BeginTcpConnect(*LocalEndpointOf(listeners[0].get()));
  pollfd pending = {.fd = listeners[0].get(), .events = POLLIN, .revents = 0};
  ASSERT_EQ(poll(&pending, 1, -1), 1);
  const OwnedDescriptor accepted(accept(listeners[0].get(), nullptr, nullptr));
  for (const int socket : {client.get(), accepted.get()}) {
    char name[17] = {};
    socklen_t bytes = sizeof name - 1;
    ASSERT_EQ(getsockopt(socket, IPPROTO_TCP, TCP_CONGESTION, name, &bytes), 0);
    EXPECT_FALSE(std::string(name).starts_with("bbr"));
  }
}

}  // namespace
}  // namespace ballast
