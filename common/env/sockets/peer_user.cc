// SPDX-License-Identifier: Apache-2.0
#include "common/env/sockets/peer_user.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>

#include <cstring>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"

// A socket that its process has closed has no inode, and may be reported as root's. A look-up that
// finds no connection may return a listening socket instead. Both are therefore ruled out.

namespace ballast {
namespace {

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

}  // namespace ballast
