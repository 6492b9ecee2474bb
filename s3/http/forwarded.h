// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "catalog/protocol/request.h"
#include "common/base/ip_network.h"

namespace ballast::s3 {

// The client of a request that came through a trusted proxy.
struct ForwardedClient {
  std::string
      peer;  // as Request::peer, with port 0 if it is not known; empty if the header is invalid
  bool over_tls = false;
};

// Absent unless the request's peer is one of `proxies`. The client is the last address in X-Forwarded-For that is
// not, because it can forge all earlier ones. It used TLS if all of X-Forwarded-Proto says so. Without a
// header, the connection's own value applies. Pure.
std::optional<ForwardedClient> ForwardedClientOf(const Request& request,
                                                 absl::Span<const IpNetwork> proxies);

// The headers in which proxies describe their client.
inline constexpr absl::string_view kForwardingHeaders[] = {
    "x-forwarded-for", "x-real-ip", "forwarded", "x-forwarded-proto", "x-forwarded-scheme"};

// What those headers say beyond the request's `peer` and `over_tls`. Anybody can forge it.
struct ClaimedClients {
  std::vector<std::string> addresses;  // distinct; "unknown" stands for all that are invalid
  bool plain = false;                  // some hop had no TLS
};

// Stops at `addresses_max`. Pure.
ClaimedClients ClaimedClientsOf(const Request& request, size_t addresses_max);

}  // namespace ballast::s3
