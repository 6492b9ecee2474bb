// SPDX-License-Identifier: Apache-2.0
#include "node/membership/address_proof.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>

#include "common/rpc/own_address.h"
#include "node/membership/former_member.h"
#include "services/shardctl/port_probe.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kOwnCallTimeout = absl::Milliseconds(200);
constexpr int kGreetingWaitMs = 50;
constexpr int kProofBacklog = 64;
constexpr char kTlsHandshakeByte = 0x16;

bool IsLoopbackPeer(const sockaddr_storage& peer) {
  if (peer.ss_family == AF_INET) {
    const in_addr ip = reinterpret_cast<const sockaddr_in*>(&peer)->sin_addr;
    return ntohl(ip.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
  }
  const in6_addr ip = reinterpret_cast<const sockaddr_in6*>(&peer)->sin6_addr;
  return IN6_IS_ADDR_LOOPBACK(&ip) ||
         (IN6_IS_ADDR_V4MAPPED(&ip) && ip.s6_addr[12] == IN_LOOPBACKNET);
}

// Nodes send TLS or kMemberCall, or test the port and close. Local commands send HTTP/2 in plain text.
bool BehavesLikeNode(int connection) {
  pollfd state{.fd = connection, .events = POLLIN, .revents = 0};
  if (poll(&state, 1, kGreetingWaitMs) != 1) return false;
  char first = 0;
  return recv(connection, &first, 1, MSG_DONTWAIT) == 0 || first == kTlsHandshakeByte ||
         first == kMemberCall[0];
}

}  // namespace

bool AddressProof::Poll() {
  proved_ = proved_ || IsOwnHost(address_) || !Listen();
  if (!proved_) {
    shardctl::FindUnreachable({address_}, kOwnCallTimeout, kMemberCall);
    proved_ = WasCalled();
  }
  if (proved_) Close();
  return proved_;
}

bool AddressProof::Listen() {
  if (listener_ >= 0) return true;
  sockaddr_in6 any{};  // with AF_INET, these bytes are the wildcard address of IPv4
  any.sin6_port = htons(static_cast<uint16_t>(std::atoi(&address_[address_.rfind(':') + 1])));
  for (const int family : {AF_INET6, AF_INET}) {
    any.sin6_family = static_cast<sa_family_t>(family);
    listener_ = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (listener_ < 0) continue;
    const int on = 1;
    const int off = 0;
    setsockopt(listener_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    setsockopt(listener_, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    if (bind(listener_, reinterpret_cast<const sockaddr*>(&any), sizeof any) == 0 &&
        listen(listener_, kProofBacklog) == 0) {
      return true;
    }
    Close();
  }
  return false;
}

// A connection over loopback is a local `ballast` command, unless a tunnel has forwarded a node's call.
bool AddressProof::WasCalled() const {
  for (int i = 0; i < kProofBacklog; ++i) {
    sockaddr_storage peer{};
    socklen_t size = sizeof peer;
    const int call = accept4(listener_, reinterpret_cast<sockaddr*>(&peer), &size, SOCK_CLOEXEC);
    if (call < 0) break;
    const bool counts = !IsLoopbackPeer(peer) || BehavesLikeNode(call);
    close(call);
    if (counts) return true;
  }
  return false;
}

void AddressProof::Close() {
  if (listener_ >= 0) close(std::exchange(listener_, -1));
}

}  // namespace ballast::standalone
