// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/port_probe.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/ip_network.h"
#include "common/env/clock.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/rpc/peers/address_lookups.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"

namespace ballast::shardctl {
namespace {

constexpr absl::Duration kJoinProbeTimeout = absl::Seconds(3);
constexpr absl::Duration kJoinLookupTimeout = absl::Seconds(30);
constexpr absl::Duration kLookupPollInterval = absl::Milliseconds(5);
constexpr uint32_t kProbedPortsMax = 1024;
constexpr size_t kProbeResultsMax = 64;

AddressLookups& LookupsOfProbes() {
  static auto* const kLookups = new AddressLookups(ResolveTcpAddress);
  return *kLookups;
}

std::shared_ptr<const AddressLookups::Lookup> BeginHostLookup(AddressLookups& lookups,
                                                              const std::string& host) {
  return lookups.Begin(absl::StrCat(host, ":0"));
}

// For each address, a connecting socket for each IP address of its host. The ports of a host share one
// lookup, and a lookup that hangs does not keep the other hosts waiting.
std::vector<std::vector<OwnedDescriptor>> BeginConnections(
    AddressLookups& lookups, const std::vector<std::string>& addresses, SteadyTime deadline) {
  struct Host {
    std::shared_ptr<const AddressLookups::Lookup> lookup;
    std::map<size_t, uint16_t> ports;  // by index in `addresses`
  };
  std::map<std::string, Host> pending;
  for (size_t i = 0; i < addresses.size(); ++i) {
    if (const std::optional<HostPort> parsed = HostPort::Parse(addresses[i])) {
      pending[std::string(parsed->host)].ports[i] = parsed->port;
    }
  }
  for (auto& [name, host] : pending) host.lookup = BeginHostLookup(lookups, name);
  std::vector<std::vector<OwnedDescriptor>> sockets(addresses.size());
  do {
    for (auto it = pending.begin(); it != pending.end();) {
      const Host& host = it->second;
      const absl::StatusOr<std::vector<TcpEndpoint>> found =
          lookups.Await(*host.lookup, absl::ZeroDuration());
      for (TcpEndpoint endpoint : found.value_or(std::vector<TcpEndpoint>())) {
        for (const auto& [index, port] : host.ports) {
          endpoint.port = port;
          OwnedDescriptor connecting = BeginTcpConnect(endpoint);
          if (connecting.get() >= 0) sockets[index].push_back(std::move(connecting));
        }
      }
      it = found.ok() ? pending.erase(it) : std::next(it);
    }
    if (pending.empty()) break;
    lookups.Await(*pending.begin()->second.lookup, kLookupPollInterval).IgnoreError();
  } while (RealClock().SteadyNow() < deadline);
  return sockets;
}

}  // namespace

std::vector<std::string> FindUnreachable(const std::vector<std::string>& addresses,
                                         absl::Duration timeout, const std::string& greeting) {
  return FindUnreachable(LookupsOfProbes(), addresses, timeout, greeting);
}

std::vector<std::string> FindUnreachable(AddressLookups& lookups,
                                         const std::vector<std::string>& addresses,
                                         absl::Duration timeout, const std::string& greeting) {
  const SteadyTime deadline = RealClock().SteadyNow() + timeout;
  std::vector<std::vector<OwnedDescriptor>> sockets =
      BeginConnections(lookups, addresses, deadline);
  std::vector<std::string> unreachable;
  for (size_t i = 0; i < addresses.size(); ++i) {
    bool connected = false;
    for (const OwnedDescriptor& connecting : sockets[i]) {
      const int fd = connecting.get();
      const int64_t left_ms = absl::ToInt64Milliseconds(deadline - RealClock().SteadyNow());
      pollfd state{.fd = fd, .events = POLLOUT, .revents = 0};
      if (!connected && poll(&state, 1, static_cast<int>(std::max<int64_t>(left_ms, 0))) == 1 &&
          state.revents == POLLOUT) {
        connected = true;
        (void)send(fd, greeting.data(), greeting.size(), MSG_NOSIGNAL);
      }
    }
    sockets[i].clear();
    if (!connected) unreachable.push_back(addresses[i]);
  }
  return unreachable;
}

absl::Status ProbeJoiningMachine(AddressLookups& lookups, const std::string& address,
                                 uint32_t ports, absl::Duration timeout) {
  std::vector<std::string> addresses(ports);
  for (uint32_t i = 0; i < ports; ++i) addresses[i] = WithPortOffset(address, i);
  // A slow name server must not refuse the join: the probe falls back on this result.
  const auto lookup = BeginHostLookup(lookups, std::string(HostOfAddress(address)));
  lookups.Await(*lookup, kJoinLookupTimeout).IgnoreError();
  const std::vector<std::string> closed = FindUnreachable(lookups, addresses, timeout);
  if (closed.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the cluster cannot connect to ", absl::StrJoin(closed, ", "),
                   "; open these TCP ports in the firewall, or correct --cluster-address"));
}

absl::Status JoinProbes::Poll(const std::string& address, uint32_t ports) {
  if (ports > kProbedPortsMax) return InvalidArgument("too many ports to test");
  absl::MutexLock lock(&mu_);
  if (const auto known = results_.find(address); known == results_.end()) {
    if (results_.size() >= kProbeResultsMax) results_.clear();
    results_[address].reset();
    if (executor_ == nullptr) executor_ = MakeThreadExecutor("join-probes");
    executor_->Post([this, address, ports] {
      absl::Status result =
          ProbeJoiningMachine(LookupsOfProbes(), address, ports, kJoinProbeTimeout);
      absl::MutexLock done(&mu_);
      results_[address] = std::move(result);
    });
  } else if (known->second.has_value()) {
    absl::Status result = known->second.value_or(absl::OkStatus());
    results_.erase(known);
    return result;
  }
  return NotReadyError("the cluster is testing this machine's ports", absl::Milliseconds(50));
}

}  // namespace ballast::shardctl
