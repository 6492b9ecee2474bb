// SPDX-License-Identifier: Apache-2.0
#include "client/health/stop_evidence.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "client/admin/disk_states.h"
#include "client/admin/member_status.h"
#include "client/master/group_leader.h"
#include "common/types/cluster/nodes.h"

namespace ballast::client {
namespace {

std::vector<MemberStatus> AskSpareMasters(Client& client, const ClusterStatus& status,
                                          Cancellation& cancel) {
  const std::set<const v1::Node*> silent = SilentNodes(status);
  v1::GroupInfo spares;
  for (const v1::Node& node : status.nodes) {
    if (node.state() == v1::NODE_STATE_REMOVED || silent.contains(&node)) continue;
    const std::string address = WithPortOffset(node.address(), kMasterPortOffset);
    const auto is_node = [&](const MemberStatus& member) { return member.address == address; };
    if (absl::c_none_of(status.members, is_node)) spares.add_masters()->set_address(address);
  }
  return client.AskGroup(spares, &cancel);
}

void AskLeadersForMembers(Cancellation& cancel, StopEvidence& evidence) {
  const ClusterStatus& status = evidence.status;
  evidence.members.clear();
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
}

}  // namespace

StopEvidence GatherStopStatus(Client& client, Cancellation& cancel) {
  StopEvidence evidence{.status = client.Status(&cancel).value_or(ClusterStatus())};
  if (evidence.status.nodes.empty()) return evidence;
  evidence.spares = AskSpareMasters(client, evidence.status, cancel);
  evidence.maintenance = GetMaintenance(client, evidence.status, &cancel);
  AskLeadersForMembers(cancel, evidence);
  return evidence;
}

void AddCopyCounts(Client& client, uint32_t node_id, Cancellation& cancel, StopEvidence& evidence) {
  if (evidence.status.nodes.empty()) return;
  evidence.copies = CountCopies(client, evidence.status, {}, &cancel);
  if (const auto servers = ServersToDiscount(evidence, node_id); !servers.empty()) {
    evidence.copies_without = CountCopies(client, evidence.status, servers, &cancel);
  }
  // Again, so that a voter that has stopped during a long count is noticed.
  AskLeadersForMembers(cancel, evidence);
}

StopEvidence GatherStopEvidence(Client& client, uint32_t node_id, Cancellation& cancel) {
  StopEvidence evidence = GatherStopStatus(client, cancel);
  AddCopyCounts(client, node_id, cancel, evidence);
  return evidence;
}

}  // namespace ballast::client
