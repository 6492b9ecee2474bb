// SPDX-License-Identifier: Apache-2.0
#include "common/env/sockets/local_socket.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <fstream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ballast {
namespace {

constexpr size_t kNameBytesMax = 100;
constexpr int kBacklog = 64;

absl::Status SocketError(absl::string_view what) {
  const std::string text = absl::StrCat(what, ": ", std::strerror(errno));
  switch (errno) {
    case EAGAIN:
      return absl::DeadlineExceededError(text);
    case EADDRINUSE:
      return absl::AlreadyExistsError(text);
    case EPIPE:
    case ECONNRESET:
      return absl::CancelledError(text);
    default:
      return absl::UnavailableError(text);
  }
}

socklen_t AddressOf(absl::string_view name, sockaddr_un& address) {
  address = {};
  address.sun_family = AF_UNIX;
  name.copy(address.sun_path + 1, kNameBytesMax);  // a first byte of 0 makes it no file
  return static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
}

// Both sides ask the same, so that nobody is connected to one who hangs up.
bool IsOurs(int socket) {
  ucred peer = {};
  socklen_t bytes = sizeof(peer);
  return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &bytes) == 0 && peer.uid == geteuid();
}

}  // namespace

OwnedDescriptor::~OwnedDescriptor() {
  if (fd_ >= 0) {
    close(fd_);
  }
}

absl::StatusOr<std::unique_ptr<LocalSocket>> LocalSocket::Connect(absl::string_view name,
                                                                  absl::Duration timeout) {
  OwnedDescriptor fd(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  sockaddr_un address;
  if (fd.get() < 0 || name.size() > kNameBytesMax) {
    return absl::UnavailableError("no local socket");
  }
  const timeval limit = absl::ToTimeval(timeout);
  setsockopt(fd.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
  setsockopt(fd.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
  const socklen_t bytes = AddressOf(name, address);
  if (connect(fd.get(), reinterpret_cast<const sockaddr*>(&address), bytes) != 0) {
    return absl::UnavailableError(absl::StrCat("no process is listening at ", name));
  }
  if (!IsOurs(fd.get())) {
    return absl::UnavailableError(absl::StrCat("another user is listening at ", name));
  }
  return std::unique_ptr<LocalSocket>(new LocalSocket(std::move(fd)));
}

absl::StatusOr<std::unique_ptr<LocalSocket>> LocalSocket::Listen(absl::string_view name) {
  if (name.size() > kNameBytesMax) {
    return absl::InvalidArgumentError(absl::StrCat(name, " is too long for a local socket"));
  }
  OwnedDescriptor fd(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  sockaddr_un address;
  const socklen_t bytes = AddressOf(name, address);
  if (fd.get() < 0 || bind(fd.get(), reinterpret_cast<const sockaddr*>(&address), bytes) != 0 ||
      listen(fd.get(), kBacklog) != 0) {
    return SocketError(absl::StrCat("listening at ", name));
  }
  return std::unique_ptr<LocalSocket>(new LocalSocket(std::move(fd)));
}

absl::StatusOr<std::unique_ptr<LocalSocket>> LocalSocket::Accept() {
  while (true) {
    OwnedDescriptor fd(accept4(socket_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (fd.get() >= 0) {
      if (IsOurs(fd.get())) {
        return std::unique_ptr<LocalSocket>(new LocalSocket(std::move(fd)));
      }
    } else if (errno == EINVAL) {
      return absl::CancelledError("the local socket was shut down");
    } else if (errno != EINTR && errno != ECONNABORTED) {
      return SocketError("accepting a local connection");
    }
  }
}

absl::Status LocalSocket::Send(absl::string_view message, int fd) {
  iovec part = {.iov_base = const_cast<char*>(message.data()), .iov_len = message.size()};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
  msghdr header = {};
  header.msg_iov = &part;
  header.msg_iovlen = 1;
  if (fd >= 0) {
    header.msg_control = control;
    header.msg_controllen = sizeof(control);
    cmsghdr* const rights = CMSG_FIRSTHDR(&header);
    rights->cmsg_level = SOL_SOCKET;
    rights->cmsg_type = SCM_RIGHTS;
    rights->cmsg_len = CMSG_LEN(sizeof(int));
    std::memcpy(CMSG_DATA(rights), &fd, sizeof(int));
  }
  while (sendmsg(socket_.get(), &header, MSG_NOSIGNAL) < 0) {
    if (errno != EINTR) {
      return SocketError("sending to a local socket");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<LocalSocket::Received> LocalSocket::Receive() {
  Received received;
  char buffer[kMessageBytesMax];
  iovec part = {.iov_base = buffer, .iov_len = sizeof(buffer)};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
  msghdr header = {};
  header.msg_iov = &part;
  header.msg_iovlen = 1;
  header.msg_control = control;
  header.msg_controllen = sizeof(control);
  ssize_t bytes = 0;
  while ((bytes = recvmsg(socket_.get(), &header, MSG_CMSG_CLOEXEC)) < 0) {
    if (errno != EINTR) {
      return SocketError("receiving from a local socket");
    }
  }
  const cmsghdr* const rights = CMSG_FIRSTHDR(&header);
  if (rights != nullptr && rights->cmsg_type == SCM_RIGHTS &&
      rights->cmsg_len == CMSG_LEN(sizeof(int))) {
    int fd = -1;
    std::memcpy(&fd, CMSG_DATA(rights), sizeof(int));
    received.file = OwnedDescriptor(fd);
  }
  if (bytes == 0 || (header.msg_flags & MSG_TRUNC) != 0) {
    return absl::CancelledError("the local socket was closed by the peer");
  }
  received.message.assign(buffer, static_cast<size_t>(bytes));
  return received;
}

bool LocalSocket::IsIdle() const {
  pollfd state = {.fd = socket_.get(), .events = POLLIN, .revents = 0};
  return poll(&state, 1, 0) == 0;
}

bool LocalSocket::IsPeerStopped() const {
  ucred peer = {};
  socklen_t bytes = sizeof(peer);
  getsockopt(socket_.get(), SOL_SOCKET, SO_PEERCRED, &peer, &bytes);
  std::ifstream in(absl::StrCat("/proc/", peer.pid, "/stat"));
  std::string text;
  std::getline(in, text);
  return absl::StrContains(text, ") T ");  // the state comes behind the name
}

void LocalSocket::Shutdown() { shutdown(socket_.get(), SHUT_RDWR); }

}  // namespace ballast
