// SPDX-License-Identifier: Apache-2.0
#include "client/admin/stop_evidence.h"

#include <utility>

#include "client/admin/member_status.h"
#include "client/master/group_leader.h"

namespace ballast::client {

StopEvidence GatherStopEvidence(Client& client, uint32_t node_id, Cancellation& cancel) {
  StopEvidence evidence{.status = client.Status(&cancel).value_or(ClusterStatus())};
  const ClusterStatus& status = evidence.status;
  if (status.nodes.empty()) return evidence;
  evidence.maintenance = GetMaintenance(client, status, &cancel);
  evidence.copies = CountCopies(client, status, {}, &cancel);
  if (const auto servers = ServersToDiscount(evidence, node_id); !servers.empty()) {
    evidence.copies_without = CountCopies(client, status, servers, &cancel);
  }
  // Last, so that a voter that has stopped during a long count is noticed.
  ChannelPool channels;
  const auto ask = [&](uint32_t group, const auto* leader) {
    if (leader == nullptr || cancel.cancelled()) return;
    auto members = GroupLeader(channels, status.cluster_id, group).Members({leader->address});
    if (members.ok()) evidence.members[group] = *std::move(members);
  };
  ask(0, LeaderOf(absl::MakeConstSpan(status.controllers)));
  for (const absl::Span<const MemberStatus> group : ByGroup(status.members)) {
    ask(group.front().group, LeaderOf(group));
  }
  return evidence;
}

}  // namespace ballast::client
