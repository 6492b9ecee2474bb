// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/types/span.h"
#include "common/base/ip_network.h"
#include "gateway/s3/http/request.h"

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

}  // namespace ballast::s3
