// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/port_probe.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/node_addresses.h"

namespace ballast::shardctl {
namespace {

constexpr absl::Duration kJoinProbeTimeout = absl::Seconds(3);
constexpr uint32_t kProbedPortsMax = 1024;
constexpr size_t kProbeResultsMax = 64;

// A connecting socket for each IP address of the host.
std::vector<int> BeginConnections(const std::string& address) {
  const size_t colon = address.rfind(':');
  std::string host = address.substr(0, colon);
  std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  std::vector<int> sockets;
  if (getaddrinfo(host.c_str(), address.c_str() + colon + 1, &wanted, &found) != 0) return sockets;
  for (const addrinfo* ip = found; ip != nullptr; ip = ip->ai_next) {
    const int fd = socket(ip->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) continue;
    if (connect(fd, ip->ai_addr, ip->ai_addrlen) == 0 || errno == EINPROGRESS) {
      sockets.push_back(fd);
    } else {
      close(fd);
    }
  }
  freeaddrinfo(found);
  return sockets;
}

}  // namespace

std::vector<std::string> FindUnreachable(const std::vector<std::string>& addresses,
                                         absl::Duration timeout, const std::string& greeting) {
  std::vector<std::vector<int>> sockets(addresses.size());
  std::transform(addresses.begin(), addresses.end(), sockets.begin(), BeginConnections);
  const SteadyTime deadline = RealClock().SteadyNow() + timeout;
  std::vector<std::string> unreachable;
  for (size_t i = 0; i < addresses.size(); ++i) {
    bool connected = false;
    for (const int fd : sockets[i]) {
      const int64_t left_ms = absl::ToInt64Milliseconds(deadline - RealClock().SteadyNow());
      pollfd state{.fd = fd, .events = POLLOUT, .revents = 0};
      if (!connected && poll(&state, 1, static_cast<int>(std::max<int64_t>(left_ms, 0))) == 1 &&
          state.revents == POLLOUT) {
        connected = true;
        (void)send(fd, greeting.data(), greeting.size(), MSG_NOSIGNAL);
      }
      close(fd);
    }
    if (!connected) unreachable.push_back(addresses[i]);
  }
  return unreachable;
}

absl::Status JoinProbes::Poll(const std::string& address, uint32_t ports) {
  if (ports > kProbedPortsMax) return InvalidArgument("too many ports to test");
  absl::MutexLock lock(&mu_);
  if (const auto known = results_.find(address); known == results_.end()) {
    if (results_.size() >= kProbeResultsMax) results_.clear();
    results_[address].reset();
    if (executor_ == nullptr) executor_ = MakeThreadExecutor("join-probes");
    executor_->Post([this, address, ports] {
      std::vector<std::string> addresses(ports);
      for (uint32_t i = 0; i < ports; ++i) addresses[i] = WithPortOffset(address, i);
      const std::vector<std::string> closed = FindUnreachable(addresses, kJoinProbeTimeout);
      absl::MutexLock done(&mu_);
      results_[address] =
          closed.empty()
              ? absl::OkStatus()
              : absl::FailedPreconditionError(absl::StrCat(
                    "the cluster cannot connect to ", absl::StrJoin(closed, ", "),
                    "; open these TCP ports in the firewall, or correct --cluster-address"));
    });
  } else if (known->second.has_value()) {
    absl::Status result = known->second.value_or(absl::OkStatus());
    results_.erase(known);
    return result;
  }
  return NotReadyError("the cluster is testing this machine's ports", absl::Milliseconds(50));
}

}  // namespace ballast::shardctl
