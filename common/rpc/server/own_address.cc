// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/server/own_address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "common/base/ip_network.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/steady_condition.h"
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

  in6_addr AsIpv6() const {
    in6_addr out{};
    if (bytes.ss_family == AF_INET6) {
      return reinterpret_cast<const sockaddr_in6*>(&bytes)->sin6_addr;
    }
    out.s6_addr[10] = out.s6_addr[11] = 0xFF;  // IPv4, mapped
    std::memcpy(&out.s6_addr[12], &reinterpret_cast<const sockaddr_in*>(&bytes)->sin_addr, 4);
    return out;
  }
  bool IsEveryInterface() const {
    const in6_addr ip = AsIpv6();
    static constexpr uint8_t kZeros[4] = {};
    return IN6_IS_ADDR_UNSPECIFIED(&ip) ||
           (IN6_IS_ADDR_V4MAPPED(&ip) && std::memcmp(&ip.s6_addr[12], kZeros, 4) == 0);
  }
  bool IsLoopback() const {
    const in6_addr ip = AsIpv6();
    return IN6_IS_ADDR_LOOPBACK(&ip) || (IN6_IS_ADDR_V4MAPPED(&ip) && ip.s6_addr[12] == 127);
  }
  // An interface of this machine has it.
  bool IsOurs() const {
    const int probe = ::socket(bytes.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const bool bound =
        probe >= 0 && ::bind(probe, reinterpret_cast<const sockaddr*>(&bytes), size) == 0;
    if (probe >= 0) {
      ::close(probe);
    }
    return bound;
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
    absl::Mutex mu;
    absl::MutexLock lock(&mu);
    SteadyCondition().WaitFor(mu, kResolvePause, [] { return false; });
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
    if (!ips.empty() &&
        std::none_of(ips.begin(), ips.end(), [](const IpAddress& ip) { return ip.IsOurs(); })) {
      return controller;
    }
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
    const std::string host = HostText(*reinterpret_cast<const sockaddr*>(&ip.bytes));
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
  const std::vector<IpAddress> ips = Resolve(address, absl::ZeroDuration());
  return std::any_of(ips.begin(), ips.end(), [](const IpAddress& ip) { return ip.IsOurs(); });
}

bool CanListenOn(const std::string& address) {
  const uint16_t port = PortOfAddress(address);
  for (IpAddress& ip : Resolve(address, absl::ZeroDuration())) {
    reinterpret_cast<sockaddr_in*>(&ip.bytes)->sin_port = htons(port);  // same place in IPv6
    const int probe = ::socket(ip.bytes.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0) continue;
    const int on = 1;
    ::setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    const bool bound = ::bind(probe, reinterpret_cast<const sockaddr*>(&ip.bytes), ip.size) == 0;
    ::close(probe);
    if (bound) return true;
  }
  return false;
}

absl::StatusOr<std::string> HostTowards(const std::string& address) {
  for (const IpAddress& ip : Resolve(address, kResolvePatience)) {
    const int probe = ::socket(ip.bytes.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (probe < 0) continue;
    sockaddr_storage own{};
    socklen_t size = sizeof own;
    const bool routed =
        ::connect(probe, reinterpret_cast<const sockaddr*>(&ip.bytes), ip.size) == 0 &&
        ::getsockname(probe, reinterpret_cast<sockaddr*>(&own), &size) == 0;
    ::close(probe);
    if (routed) return HostText(*reinterpret_cast<const sockaddr*>(&own));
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
  const auto all = [&ips](bool (IpAddress::*is)() const) {
    return std::all_of(ips.begin(), ips.end(), [is](const IpAddress& ip) { return (ip.*is)(); });
  };
  if (all(&IpAddress::IsEveryInterface)) {
    return refuse("it is a wildcard address");
  }
  const bool loopback = all(&IpAddress::IsLoopback);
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
      (loopback || (port == server.port() && all(&IpAddress::IsOurs)))) {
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
