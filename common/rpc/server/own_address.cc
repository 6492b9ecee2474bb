// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/server/own_address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <fstream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "common/base/ip_network.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/semaphore.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/rpc/peers/health_check.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"

namespace ballast {
namespace {

constexpr absl::Duration kResolvePatience = absl::Seconds(5);
constexpr absl::Duration kResolvePause = absl::Milliseconds(500);
constexpr absl::Duration kCallTimeout = absl::Seconds(2);

struct IpAddress {
  sockaddr_storage bytes{};
  socklen_t size = 0;

  const sockaddr* address() const { return reinterpret_cast<const sockaddr*>(&bytes); }
  bool IsEveryInterface() const { return TcpEndpoint::Of(address()).IsWildcard(); }
  bool IsLoopback() const { return TcpEndpoint::Of(address()).IsLoopback(); }
  // An interface of this machine has it.
  bool IsOurs() const {
    const OwnedDescriptor probe(::socket(bytes.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    return probe.get() >= 0 && ::bind(probe.get(), address(), size) == 0;
  }
};

// Empty: the name leads nowhere. What may be a passing trouble of the name service is tried again
// for up to `patience`.
std::vector<IpAddress> Resolve(absl::string_view address, absl::Duration patience) {
  const absl::string_view host = WithoutBrackets(HostOfAddress(address));
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const SteadyTime begun = RealClock().SteadyNow();
  while (true) {
    const int error = ::getaddrinfo(std::string(host).c_str(), nullptr, &wanted, &found);
    if (error == 0) {
      break;
    }
    if (error != EAI_AGAIN || RealClock().SteadyNow() - begun > patience) {
      return {};
    }
    Semaphore().WaitFor(kResolvePause);
  }
  std::vector<IpAddress> addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    IpAddress& ip = addresses.emplace_back();
    ip.size = one->ai_addrlen;
    std::memcpy(&ip.bytes, one->ai_addr, one->ai_addrlen);
  }
  ::freeaddrinfo(found);
  return addresses;
}

// The address of a controller on another machine; empty if there is none, or nobody knows.
std::string ControllerElsewhere(const std::vector<std::string>& controllers) {
  for (const std::string& controller : controllers) {
    const std::vector<IpAddress> ips = Resolve(controller, absl::ZeroDuration());
    if (!ips.empty() && std::ranges::none_of(ips, &IpAddress::IsOurs)) return controller;
  }
  return "";
}

std::string HostText(const sockaddr& address) {
  char text[NI_MAXHOST] = {};
  const bool ipv6 = address.sa_family == AF_INET6;
  ::getnameinfo(&address, ipv6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in), text, sizeof text,
                nullptr, 0, NI_NUMERICHOST);
  return ipv6 ? absl::StrCat("[", text, "]") : text;
}

// No other server knows the token. The calls go to IP addresses, because gRPC takes a name whose
// first lookup is slow for unknown (grpc_lookups.cc).
absl::Status AskForToken(const GrpcServer& server, const std::vector<IpAddress>& ips, int port) {
  absl::Status status;
  for (const IpAddress& ip : ips) {
    const std::string host = HostText(*ip.address());
    status = AskHealth(absl::StrCat(host, ":", port), server.token(), kCallTimeout).status();
    if (!absl::IsUnavailable(status)) break;
  }
  return status;
}

// Empty if there is none.
std::string DefaultRouteInterface() {
  std::ifstream routes("/proc/net/route");
  for (std::string line; std::getline(routes, line);) {
    std::string name;
    std::string destination;
    std::istringstream(line) >> name >> destination;
    if (destination == "00000000") return name;
  }
  return "";
}

}  // namespace

bool IsOwnHost(const std::string& address) {
  return std::ranges::any_of(Resolve(address, absl::ZeroDuration()), &IpAddress::IsOurs);
}

bool CanListenOn(const std::string& address) {
  const uint16_t port = PortOfAddress(address);
  for (IpAddress& ip : Resolve(address, absl::ZeroDuration())) {
    reinterpret_cast<sockaddr_in*>(&ip.bytes)->sin_port = htons(port);  // same place in IPv6
    const OwnedDescriptor probe(::socket(ip.bytes.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    if (probe.get() < 0) continue;
    const int on = 1;
    ::setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (::bind(probe.get(), ip.address(), ip.size) == 0) return true;
  }
  return false;
}

absl::StatusOr<std::string> HostTowards(const std::string& address) {
  for (const IpAddress& ip : Resolve(address, kResolvePatience)) {
    const OwnedDescriptor probe(::socket(ip.bytes.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    IpAddress own{.size = sizeof(sockaddr_storage)};
    if (probe.get() >= 0 && ::connect(probe.get(), ip.address(), ip.size) == 0 &&
        ::getsockname(probe.get(), reinterpret_cast<sockaddr*>(&own.bytes), &own.size) == 0) {
      return HostText(*own.address());
    }
  }
  return absl::UnavailableError(absl::StrCat("this machine has no route to ", address));
}

absl::StatusOr<std::string> DefaultHost() {
  const std::string preferred = DefaultRouteInterface();
  ifaddrs* interfaces = nullptr;
  std::string host;
  if (::getifaddrs(&interfaces) == 0) {
    for (const ifaddrs* one = interfaces; one != nullptr; one = one->ifa_next) {
      if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET ||
          (one->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP) {
        continue;
      }
      if (host.empty() || one->ifa_name == preferred) host = HostText(*one->ifa_addr);
      if (one->ifa_name == preferred) break;
    }
    ::freeifaddrs(interfaces);
  }
  if (host.empty()) return absl::NotFoundError("this machine has no network address");
  return host;
}

absl::Status CheckOwnAddress(const GrpcServer& server, const OwnAddress& own) {
  RETURN_IF_ERROR(ValidateAddress(own.address));
  const auto refuse = [&own](absl::string_view why) {
    return InvalidArgument(absl::StrCat("others cannot reach this server at ", own.address, ": ",
                                        why, "; ", own.remedy));
  };
  const std::vector<IpAddress> ips = Resolve(own.address, kResolvePatience);
  if (ips.empty()) {
    return refuse("the host name cannot be resolved");
  }
  if (std::ranges::all_of(ips, &IpAddress::IsEveryInterface)) {
    return refuse("it is a wildcard address");
  }
  const bool loopback = std::ranges::all_of(ips, &IpAddress::IsLoopback);
  if (const std::string controller = loopback ? ControllerElsewhere(own.controllers) : "";
      !controller.empty()) {
    return refuse(absl::StrCat("it is a loopback address, and the shard controller at ", controller,
                               " is on another machine"));
  }
  const int port = PortOfAddress(own.address);
  const absl::Status answer = AskForToken(server, ips, port);
  if (answer.ok()) {
    return answer;
  }
  if (!absl::IsUnavailable(answer) && !absl::IsDeadlineExceeded(answer)) {
    return refuse("a different server responds at that address");
  }
  if (absl::IsUnavailable(answer) &&
      (loopback || (port == server.port() && std::ranges::all_of(ips, &IpAddress::IsOurs)))) {
    return refuse(absl::StrCat("nothing responds at that address; this server listens on ",
                               server.address()));
  }
  LogWarning(
      "rpc.own_address_silent",
      {{"address", own.address},
       {"meaning",
        "this server cannot reach itself at that address; if others cannot either, " + own.remedy},
       {"error", std::string(answer.message())}});
  return absl::OkStatus();
}

}  // namespace ballast
