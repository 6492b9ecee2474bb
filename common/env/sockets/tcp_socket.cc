// SPDX-License-Identifier: Apache-2.0
#include "common/env/sockets/tcp_socket.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <fstream>

#include "absl/container/inlined_vector.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/ip_network.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"

namespace ballast {
namespace {

// How long sent data may stay unacknowledged; gRPC's default for servers.
constexpr int kUserTimeoutMs = 20'000;
// A peer that lost power or its network closes nothing, and its idle connections would pile up.
constexpr int kKeepaliveIdleSeconds = 60;
constexpr int kKeepaliveIntervalSeconds = 10;

template <typename Query>
std::optional<TcpEndpoint> EndpointOf(int socket, Query query) {
  sockaddr_storage storage = {};
  socklen_t bytes = sizeof storage;
  auto* const address = reinterpret_cast<sockaddr*>(&storage);
  if (query(socket, address, &bytes) != 0) return std::nullopt;
  return TcpEndpoint::Of(address);
}

void SetOption(const OwnedDescriptor& socket, int level, int name, int value) {
  setsockopt(socket.get(), level, name, &value, sizeof value);
}

// `attach` is bind or connect.
template <typename Call>
bool Attach(const OwnedDescriptor& socket, const TcpEndpoint& endpoint, Call attach) {
  if (endpoint.family == AF_INET) {
    sockaddr_in v4 = {};
    v4.sin_family = AF_INET;
    v4.sin_port = htons(endpoint.port);
    v4.sin_addr.s_addr = endpoint.ip[0];
    return attach(socket.get(), reinterpret_cast<const sockaddr*>(&v4), sizeof v4) == 0;
  }
  sockaddr_in6 v6 = {};
  v6.sin6_family = AF_INET6;
  v6.sin6_port = htons(endpoint.port);
  v6.sin6_scope_id = endpoint.scope;
  std::memcpy(&v6.sin6_addr, endpoint.ip, sizeof endpoint.ip);
  SetOption(socket, IPPROTO_IPV6, IPV6_V6ONLY, 0);
  return attach(socket.get(), reinterpret_cast<const sockaddr*>(&v6), sizeof v6) == 0;
}

// BBR takes the pauses of a reused connection for a slow network, and then paces it at a trickle.
// Its pacing outlasts a later change, so this precedes the connection. Linux always permits Reno.
void ReplaceBbr(const OwnedDescriptor& socket) {
  char name[16] = {};
  socklen_t bytes = sizeof name - 1;
  getsockopt(socket.get(), IPPROTO_TCP, TCP_CONGESTION, name, &bytes);
  if (!absl::StartsWith(name, "bbr")) return;
  for (const absl::string_view other : {"cubic", "reno"}) {
    if (setsockopt(socket.get(), IPPROTO_TCP, TCP_CONGESTION, other.data(), other.size()) == 0)
      break;
  }
}

// Invalid on failure.
OwnedDescriptor Listen(const TcpEndpoint& endpoint) {
  OwnedDescriptor fd(socket(endpoint.family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (fd.get() < 0) return fd;
  ReplaceBbr(fd);
  SetOption(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  SetOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  SetOption(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, kUserTimeoutMs);
  SetOption(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPIDLE, kKeepaliveIdleSeconds);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPINTVL, kKeepaliveIntervalSeconds);
  // The kernel lowers the backlog to net.core.somaxconn.
  if (!Attach(fd, endpoint, bind) || listen(fd.get(), INT_MAX) != 0) return OwnedDescriptor();
  return fd;
}

OwnedDescriptor ListenOnWildcard(uint16_t port) {
  OwnedDescriptor both = Listen({.family = AF_INET6, .port = port});
  return both.get() >= 0 ? std::move(both) : Listen({.family = AF_INET, .port = port});
}

std::vector<TcpEndpoint> Resolve(absl::string_view host) {
  if (absl::ConsumePrefix(&host, "[")) absl::ConsumeSuffix(&host, "]");
  addrinfo wanted = {};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(std::string(host).c_str(), nullptr, &wanted, &found) != 0) return {};
  std::vector<TcpEndpoint> endpoints;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    const TcpEndpoint endpoint = TcpEndpoint::Of(one->ai_addr);
    if (!std::ranges::contains(endpoints, endpoint)) endpoints.push_back(endpoint);
  }
  freeaddrinfo(found);
  return endpoints;
}

constexpr absl::Duration kCongestedDelay = absl::Milliseconds(100);
constexpr absl::Duration kCongestionMemory = absl::Seconds(1);

std::atomic<int64_t> congested_until_ms{0};  // since the clock's origin

absl::Status ConnectionFailed(int error) {
  return absl::UnavailableError(absl::StrCat("the connection failed: ", std::strerror(error)));
}

}  // namespace

TcpEndpoint TcpEndpoint::Of(const sockaddr* address) {
  TcpEndpoint endpoint;
  if (address->sa_family == AF_INET) {
    const auto* v4 = reinterpret_cast<const sockaddr_in*>(address);
    endpoint = {.family = AF_INET, .ip = {v4->sin_addr.s_addr}, .port = ntohs(v4->sin_port)};
  } else if (address->sa_family == AF_INET6) {
    const auto* v6 = reinterpret_cast<const sockaddr_in6*>(address);
    endpoint = {.family = AF_INET6, .scope = v6->sin6_scope_id, .port = ntohs(v6->sin6_port)};
    std::memcpy(endpoint.ip, &v6->sin6_addr, sizeof endpoint.ip);
    if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr)) {
      endpoint = {.family = AF_INET, .ip = {endpoint.ip[3]}, .port = endpoint.port};
    }
  }
  return endpoint;
}

bool TcpEndpoint::IsLoopback() const {
  if (family == AF_INET) return ntohl(ip[0]) >> 24 == IN_LOOPBACKNET;
  return (ip[0] | ip[1] | ip[2]) == 0 && ntohl(ip[3]) == 1;
}

bool TcpEndpoint::IsWildcard() const { return (ip[0] | ip[1] | ip[2] | ip[3]) == 0; }

std::string TcpEndpoint::Host() const {
  char text[INET6_ADDRSTRLEN] = {};
  inet_ntop(family, ip, text, sizeof text);
  return family == AF_INET6 ? absl::StrCat("[", text, "]") : std::string(text);
}

std::string TcpEndpoint::ToString() const { return absl::StrCat(Host(), ":", port); }

std::optional<TcpEndpoint> LocalEndpointOf(int socket) { return EndpointOf(socket, getsockname); }

std::optional<TcpEndpoint> PeerEndpointOf(int socket) { return EndpointOf(socket, getpeername); }

std::vector<TcpEndpoint> ResolveTcpAddress(absl::string_view address) {
  const std::optional<HostPort> parsed = HostPort::Parse(address);
  if (!parsed.has_value()) return {};
  std::vector<TcpEndpoint> endpoints = Resolve(parsed->host);
  for (TcpEndpoint& endpoint : endpoints) endpoint.port = parsed->port;
  return endpoints;
}

OwnedDescriptor BeginTcpConnect(const TcpEndpoint& endpoint) {
  OwnedDescriptor fd(socket(endpoint.family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (fd.get() < 0) return fd;
  SetOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  ReplaceBbr(fd);
  if (!Attach(fd, endpoint, connect) && errno != EINPROGRESS) return OwnedDescriptor();
  return fd;
}

std::vector<OwnedDescriptor> ListenOnTcp(absl::string_view address) {
  uint16_t port = 0;
  std::vector<OwnedDescriptor> sockets;
  for (TcpEndpoint endpoint : ResolveTcpAddress(address)) {
    if (port != 0) endpoint.port = port;
    OwnedDescriptor fd = endpoint.IsWildcard() ? ListenOnWildcard(endpoint.port) : Listen(endpoint);
    if (const std::optional<TcpEndpoint> bound = LocalEndpointOf(fd.get())) {
      port = bound->port;
      sockets.push_back(std::move(fd));
    }
  }
  return sockets;
}

TcpState TcpStateOf(int socket) {
  tcp_info info = {};
  socklen_t bytes = sizeof info;
  getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &bytes);
  return {.established = info.tcpi_state == kTcpEstablished,
          .received_bytes = info.tcpi_bytes_received};
}

void NoteQueueDelay(absl::Duration delay) {
  if (delay < kCongestedDelay) return;
  congested_until_ms =
      absl::ToInt64Milliseconds(RealClock().SteadyNow().SinceOrigin() + kCongestionMemory);
}

bool IsProcessCongested() {
  return RealClock().SteadyNow().SinceOrigin() < absl::Milliseconds(congested_until_ms.load());
}

namespace {

// A socket that its process has closed has no inode, and may be reported as root's. A look-up that
// finds no connection may return a listening socket instead. Both are therefore ruled out.

std::optional<uid_t> AskKernel(const TcpEndpoint& local, const TcpEndpoint& remote) {
  const OwnedDescriptor netlink(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request = {};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = static_cast<uint8_t>(local.family);
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.idiag_states = 1U << kTcpEstablished;
  inet_diag_sockid& id = request.body.id;
  id.idiag_sport = htons(local.port);
  id.idiag_dport = htons(remote.port);
  std::memcpy(id.idiag_src, local.ip, sizeof local.ip);
  std::memcpy(id.idiag_dst, remote.ip, sizeof remote.ip);
  id.idiag_if = local.scope;
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;

  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } response = {};
  sockaddr_nl sender = {};
  socklen_t sender_bytes = sizeof sender;
  // The kernel responds before `send` returns. Attributes after the fixed part are cut off.
  if (send(netlink.get(), &request, sizeof request, 0) < 0 ||
      recvfrom(netlink.get(), &response, sizeof response, MSG_DONTWAIT,
               reinterpret_cast<sockaddr*>(&sender),
               &sender_bytes) != static_cast<ssize_t>(sizeof response) ||
      sender.nl_pid != 0 || response.header.nlmsg_type != SOCK_DIAG_BY_FAMILY ||
      response.body.idiag_state != kTcpEstablished || response.body.idiag_inode == 0) {
    return std::nullopt;
  }
  return response.body.idiag_uid;
}

bool IsWrittenAs(const TcpEndpoint& endpoint, absl::string_view text) {
  const uint32_t* const ip = endpoint.ip;
  const auto v6 = [&endpoint](uint32_t a, uint32_t b, uint32_t c, uint32_t d) {
    return absl::StrFormat("%08X%08X%08X%08X:%04X", a, b, c, d, endpoint.port);
  };
  if (endpoint.family == AF_INET6) return text == v6(ip[0], ip[1], ip[2], ip[3]);
  return text == absl::StrFormat("%08X:%04X", ip[0], endpoint.port) ||
         text == v6(0, 0, htonl(0xFFFF), ip[0]);
}

std::optional<uid_t> SearchProc(const TcpEndpoint& local, const TcpEndpoint& remote) {
  for (const char* const path : {"/proc/net/tcp6", "/proc/net/tcp"}) {
    std::ifstream table(path);
    if (const std::optional<uid_t> owner = FindSocketOwner(table, local, remote)) return owner;
  }
  return std::nullopt;
}

}  // namespace

std::optional<uid_t> FindSocketOwner(std::istream& table, const TcpEndpoint& local,
                                     const TcpEndpoint& remote) {
  enum Column { kLocal = 1, kRemote = 2, kState = 3, kUser = 7, kInode = 9 };
  for (std::string line; std::getline(table, line);) {
    const std::vector<absl::string_view> columns = absl::StrSplit(line, ' ', absl::SkipEmpty());
    uid_t user = 0;
    if (columns.size() > kInode && columns[kState] == "01" && columns[kInode] != "0" &&
        IsWrittenAs(local, columns[kLocal]) && IsWrittenAs(remote, columns[kRemote]) &&
        absl::SimpleAtoi(columns[kUser], &user)) {
      return user;
    }
  }
  return std::nullopt;
}

std::optional<uid_t> PeerUserOf(int socket) {
  const std::optional<TcpEndpoint> ours = LocalEndpointOf(socket);
  const std::optional<TcpEndpoint> theirs = PeerEndpointOf(socket);
  if (!ours.has_value() || !theirs.has_value()) return std::nullopt;
  std::optional<uid_t> user = AskKernel(*theirs, *ours);
  // A kernel that does not find our own end lacks the interface. Reading /proc is slow, so it is
  // not done for peers that are evidently elsewhere.
  if (!user.has_value() && (theirs->IsLoopback() || theirs->Host() == ours->Host()) &&
      !AskKernel(*ours, *theirs).has_value()) {
    user = SearchProc(*theirs, *ours);
  }
  // After a reset, the same addresses may belong to somebody else's connection.
  return TcpStateOf(socket).established ? user : std::nullopt;
}

void SocketStream::SetTimeouts(absl::Duration total, absl::Duration stall) {
  deadline_ = RealClock().SteadyNow() + total;
  stall_ = stall;
}

void SocketStream::LimitUnsentBytes() {
  constexpr int kUnsentBytesMax = 512 << 10;
  setsockopt(socket_.get(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kUnsentBytesMax,
             sizeof kUnsentBytesMax);
}

absl::Status SocketStream::Wait(short events) {
  SteadyTime now = RealClock().SteadyNow();
  const SteadyTime end = std::min(deadline_, now + stall_);
  waiting_since_ns_ = absl::ToInt64Nanoseconds(now.SinceOrigin());
  pollfd socket = {.fd = socket_.get(), .events = events, .revents = 0};
  bool ready = false;
  for (; !ready && now < end; now = RealClock().SteadyNow()) {
    const int64_t wait_ms = absl::ToInt64Milliseconds(std::min(end - now, absl::Hours(1))) + 1;
    ready = poll(&socket, 1, static_cast<int>(wait_ms)) > 0;
  }
  waiting_since_ns_ = -1;
  // A peer that has shut down with a full window reads no more, and sends no reset.
  if (socket.revents == POLLRDHUP) return absl::UnavailableError("the connection was closed");
  if (ready) return absl::OkStatus();
  return absl::DeadlineExceededError(
      end == deadline_ ? "the deadline passed"
                       : absl::StrCat("no progress for ", absl::FormatDuration(stall_)));
}

absl::StatusOr<size_t> SocketStream::ReadSome(char* out, size_t bytes) {
  while (true) {
    const ssize_t got = recv(socket_.get(), out, bytes, 0);
    if (got > 0) return static_cast<size_t>(got);
    if (got == 0) return absl::UnavailableError("the connection was closed");
    if (errno != EAGAIN && errno != EINTR) return ConnectionFailed(errno);
    RETURN_IF_ERROR(Wait(POLLIN));
  }
}

absl::Status SocketStream::Write(absl::Span<const absl::string_view> pieces) {
  absl::InlinedVector<iovec, 4> parts;
  for (const absl::string_view piece : pieces) {
    if (!piece.empty()) parts.push_back({const_cast<char*>(piece.data()), piece.size()});
  }
  for (size_t first = 0; first < parts.size();) {
    msghdr message = {};
    message.msg_iov = &parts[first];
    message.msg_iovlen = parts.size() - first;
    const ssize_t sent = sendmsg(socket_.get(), &message, MSG_NOSIGNAL);
    if (sent < 0) {
      if (errno != EAGAIN && errno != EINTR) return ConnectionFailed(errno);
      RETURN_IF_ERROR(Wait(POLLOUT | POLLRDHUP));
      continue;
    }
    for (auto left = static_cast<size_t>(sent); left > 0;) {
      iovec& part = parts[first];
      const size_t taken = std::min(left, part.iov_len);
      part = {static_cast<char*>(part.iov_base) + taken, part.iov_len - taken};
      left -= taken;
      if (part.iov_len == 0) ++first;
    }
  }
  return absl::OkStatus();
}

bool SocketStream::IsIdle() const {
  pollfd socket = {.fd = socket_.get(), .events = POLLIN, .revents = 0};
  return poll(&socket, 1, 0) == 0;
}

void SocketStream::Shutdown() { shutdown(socket_.get(), SHUT_RDWR); }

std::optional<SteadyTime> SocketStream::WaitingSince() const {
  const int64_t since_ns = waiting_since_ns_;
  if (since_ns < 0) return std::nullopt;
  return SteadyTime::FromOrigin(absl::Nanoseconds(since_ns));
}

}  // namespace ballast
