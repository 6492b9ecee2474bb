// SPDX-License-Identifier: Apache-2.0
// What a starting Store waits for, so that its greeting describes a settled state.
#include <algorithm>
#include <set>
#include <string>

#include "absl/algorithm/container.h"
#include "client/public/cancellation.h"
#include "node/store.h"

namespace ballast::standalone {
namespace {

// A chunk server that takes longer continues in the background.
constexpr absl::Duration kAwaitDisks = absl::Seconds(10);
// Within that time a node has usually caught up, and the others have found its ports open.
constexpr absl::Duration kAwaitPeers = absl::Seconds(1);
constexpr absl::Duration kLookAgainAfter = absl::Milliseconds(5);

}  // namespace

client::Redundancy Store::AwaitRedundancy() const {
  client::Pacer& pacer = client::RealPacer();
  const SteadyTime begin = pacer.Now();
  client::Redundancy redundancy = client::GetRedundancy(*client_);
  const auto is_unsettled = [&] {
    const absl::Duration waited = pacer.Now() - begin;
    if (!redundancy.known) return waited < kAwaitDisks;
    return waited < kAwaitPeers &&
           absl::c_any_of(redundancy.findings, [](const v1::Finding& finding) {
             return finding.code() == v1::Finding::CODE_PORT_UNREACHABLE ||
                    finding.code() == v1::Finding::CODE_VOTER_BEHIND;
           });
  };
  for (absl::Duration pause = kLookAgainAfter; is_unsettled();
       pause = std::min(2 * pause, absl::Milliseconds(200))) {
    pacer.Wait(pause, nullptr);
    redundancy = client::GetRedundancy(*client_);
  }
  return redundancy;
}

void Store::AwaitDisks() {
  const client::RetryLimits limits = {.total = absl::Seconds(1)};
  const auto in_use = [&] {
    const std::set<std::string> ours = WorkingServers();
    const auto status = client_->metadata().AskAnyGroup<v1::ListServersResponse>(
        v1::ListServersRequest(), client::CallControl{nullptr, limits});
    return status.ok() && std::count_if(status->servers().begin(), status->servers().end(),
                                        [&](const v1::ServerStatus& server) {
                                          return ours.contains(server.server_id()) &&
                                                 !server.loading() &&
                                                 server.liveness() == v1::LIVENESS_ALIVE;
                                        }) == static_cast<int64_t>(ours.size());
  };
  client::Pacer& pacer = client::RealPacer();
  const SteadyTime begin = pacer.Now();
  while (!in_use() && pacer.Now() - begin < kAwaitDisks) {
    pacer.Wait(kLookAgainAfter, nullptr);
  }
}

}  // namespace ballast::standalone
