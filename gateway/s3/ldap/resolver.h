// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "common/env/tcp_socket.h"
#include "gateway/s3/ldap/settings.h"

// Name lookups with a timeout. `cancel` may be null. Failure: UNAVAILABLE.

namespace ballast::s3::ldap {

// Whether `lookup` has finished in time. Otherwise it keeps running, so it must own what it uses.
bool AwaitLookup(std::function<void()> lookup, absl::Duration timeout,
                 client::Cancellation* cancel);

// Those of the settings or their SRV record, in the order to try.
absl::StatusOr<std::vector<Server>> FindServers(const Settings& settings,
                                                client::Cancellation* cancel);
absl::StatusOr<std::vector<TcpEndpoint>> FindAddresses(const Server& server, absl::Duration timeout,
                                                       client::Cancellation* cancel);

// The servers in a DNS response, by priority and weight. Pure.
std::vector<Server> ParseSrvResponse(absl::string_view response);
// The name that the server's certificate must have. DNS is not authenticated, so a record cannot
// choose one outside its own domain. Pure.
std::string CertifiedName(const Settings& settings, const Server& server);

}  // namespace ballast::s3::ldap
