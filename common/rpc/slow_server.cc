// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/slow_server.h"

#include <poll.h>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "common/env/tcp_socket.h"
#include "common/rpc/health_check.h"
#include "common/rpc/process_security.h"
#include "common/rpc/retry_policy.h"
#include "common/types/error.h"

namespace ballast {
namespace {

constexpr int kSlowServerProbeMs = 1000;

}  // namespace

bool AcceptsConnections(const std::string& address) {
  return absl::c_any_of(ResolveTcpAddress(address), [](const TcpEndpoint& endpoint) {
    const OwnedDescriptor connection = BeginTcpConnect(endpoint);
    pollfd ready = {.fd = connection.get(), .events = POLLOUT, .revents = 0};
    return ready.fd >= 0 && ::poll(&ready, 1, kSlowServerProbeMs) == 1 && ready.revents == POLLOUT;
  });
}

bool IsClusterSlow(const absl::Status& failure, const std::vector<std::string>& addresses) {
  if (!IsRetryable(failure) || absl::StrContains(failure.message(), kUntrustedServerText))
    return false;
  if (ReasonOf(failure) != v1::REASON_UNSPECIFIED) return true;
  return absl::c_any_of(addresses, [](const std::string& address) {
    if (!AcceptsConnections(address)) return false;
    // A server of another protocol fails this at once.
    const absl::Status health =
        AskHealth(address, "", absl::Milliseconds(kSlowServerProbeMs)).status();
    return health.ok() || absl::IsDeadlineExceeded(health);
  });
}

}  // namespace ballast
