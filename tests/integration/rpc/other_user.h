// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <arpa/inet.h>
#include <fcntl.h>
#include <grpcpp/create_channel_posix.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <memory>
#include <thread>

#include "common/base/check.h"

namespace ballast {

inline constexpr uid_t kNobody = 65534;

// A socket connected to 127.0.0.1:`port`, which belongs to `user`. Another user requires root.
inline int ConnectAs(uid_t user, int port) {
  int fd = -1;
  std::thread([&] {
    // The system call changes only this thread; the C library's function would change all.
    CHECK(user == geteuid() || syscall(SYS_setresuid, user, user, user) == 0);
    fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  }).join();
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  CHECK(connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
  return fd;
}

// Has one connection, and does not connect again.
inline std::shared_ptr<grpc::Channel> PlainChannelAs(uid_t user, int port) {
  const int fd = ConnectAs(user, port);
  const int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  fcntl(fd, F_SETFL, O_NONBLOCK);
  return grpc::CreateInsecureChannelFromFd("localhost", fd);
}

}  // namespace ballast
