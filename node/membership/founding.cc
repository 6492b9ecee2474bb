// SPDX-License-Identifier: Apache-2.0
#include "node/membership/founding.h"

#include <netdb.h>

#include "absl/algorithm/container.h"
#include "common/rpc/grpc_server.h"
#include "common/rpc/health_check.h"
#include "common/types/node_addresses.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kPeerProbeTimeout = absl::Seconds(1);

// Only the health service answers a caller without credentials.
bool IsWaiting(const std::string& address) {
  return AskHealth(address, kEmptyPeerHealth, kPeerProbeTimeout).value_or(false);
}

bool HasNoSuchHost(const std::string& address) {
  if (address.starts_with('[')) return false;
  const std::string host(HostOfAddress(address));
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = getaddrinfo(host.c_str(), nullptr, &wanted, &found);
  if (error == 0) freeaddrinfo(found);
  return error == EAI_NONAME || error == EAI_NODATA;
}

}  // namespace

bool MayFoundCluster(const std::vector<std::string>& others, bool alone) {
  return absl::c_all_of(others, [alone](const std::string& address) {
    return (alone && HasNoSuchHost(address)) || IsWaiting(address);
  });
}

std::string FindAbsentPeer(const std::vector<std::string>& others) {
  for (const std::string& address : others) {
    if (!AskHealth(address, "", kPeerProbeTimeout).ok()) return address;
  }
  return "";
}

}  // namespace ballast::standalone
