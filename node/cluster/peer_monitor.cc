// SPDX-License-Identifier: Apache-2.0
#include "node/cluster/peer_monitor.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/cluster_nodes.h"
#include "common/base/log.h"
#include "common/env/clock.h"
#include "common/rpc/patience.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server_call.h"
#include "node/addresses.h"
#include "node/membership/former_member.h"
#include "protos/cluster_service.pb.h"
#include "services/shardctl/port_probe.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kMonitorInterval = absl::Milliseconds(200);
constexpr absl::Duration kMajorityReportInterval = absl::Seconds(10);
constexpr absl::Duration kPortTestInterval = absl::Seconds(5);
constexpr absl::Duration kMonitorTimeout = absl::Seconds(2);

ShardctlClientOptions MonitorClientOptions(const std::vector<std::string>& controllers,
                                           const std::string& cluster_id) {
  ShardctlClientOptions options;
  options.addresses = controllers;
  options.cluster_id = cluster_id;
  options.total_timeout = kMonitorTimeout;
  return options;
}

// A node that is no member of the group does not hear its leader.
bool LacksLeader(const v1::GetMembersResponse& group) {
  return group.leader_address().empty() && client::FindMember(group, group.node_id()) != nullptr;
}

}  // namespace

PeerMonitor::PeerMonitor(Options options, const security::SecurityStore& security,
                         shardctl::Server& controller, MasterHost& master)
    : options_(std::move(options)),
      security_(security),
      controller_(controller),
      master_(master),
      cluster_(MonitorClientOptions(options_.controllers, controller.identity().cluster_id)) {
  job_.Start({.name = "peers", .interval = kMonitorInterval}, [this] { return Tick(); });
}

PeerMonitor::~PeerMonitor() {
  cluster_.Shutdown();
  job_.Stop();
  if (security_.Get().locked_out) RememberMembership(options_.disks, false);
}

std::vector<std::string> PeerMonitor::unreachable() const {
  absl::MutexLock lock(&mu_);
  return unreachable_;
}

// A peer that does not respond is a result, not a failure.
JobResult PeerMonitor::Tick() {
  const bool secured = security_.Get().has_certificate();
  if (secured) {
    const bool led = !LacksLeader(controller_.members());
    const bool masters_led = !LacksLeader(master_.members());
    ReportMajority(led);
    if (!led || !masters_led) IntroduceMembers();
    if (led && !masters_led) IntroduceMovedMasters();
    if (controller_.members().members_size() > 1) RememberMembership(options_.disks, true);
    if (RealClock().SteadyNow() >= next_test_) {
      refreshed_ = led ? RefreshPorts() : absl::UnavailableError("the controllers have no leader");
      closed_ = shardctl::FindUnreachable(ports_.Next(closed_), AdaptedTimeout(kMonitorTimeout));
      std::vector<std::string> confirmed = ports_.Confirm(closed_, RealClock().SteadyNow());
      next_test_ = RealClock().SteadyNow() + kPortTestInterval;
      absl::MutexLock lock(&mu_);
      unreachable_ = std::move(confirmed);
    }
    std::vector<std::string> missing = closed_;
    // The leader notices a silent node sooner than the next test of the ports.
    const v1::GetMembersResponse group = controller_.members();
    for (const v1::GroupMember& member : group.members()) {
      if (group.is_leader() && !member.responds() &&
          !absl::c_linear_search(missing, member.address())) {
        missing.push_back(member.address());
      }
    }
    std::erase_if(missing, [this](const std::string& port) { return !ports_.IsNode(port); });
    // A node that has just returned opens the ports of its disks last.
    const std::vector<std::string> others = missing.empty() ? closed_ : decltype(missing)();
    if (shardctl::FindUnreachable(missing, kMonitorInterval, kMemberCall) != missing ||
        shardctl::FindUnreachable(others, kMonitorInterval) != others) {
      next_test_ = SteadyTime();
    }
  }
  JobResult result(refreshed_, secured ? kMonitorInterval : kMonitorTimeout);
  result.has_own_finding = IsRetryable(refreshed_);  // of the member that does not respond
  return result;
}

// A start reports its own wait, so this begins with the first leader.
void PeerMonitor::ReportMajority(bool led) {
  const SteadyTime now = RealClock().SteadyNow();
  if (!led && (!next_report_.has_value() || now < *next_report_)) return;
  next_report_ = now + kMajorityReportInterval;
  if (led) return;
  LogWarning("ballastd.waits",
             {{"why", absl::StrCat("no majority of the voters responds among ",
                                   absl::StrJoin(security_.Get().controllers, ", "),
                                   "; start them, or check the network")}});
}

// The certificate proves that it is a node of this cluster. A wrong id only loses messages, since
// each names its receiver.
void PeerMonitor::IntroduceMembers() {
  const std::vector<std::string> known = security_.Get().controllers;
  const v1::GetMembersResponse masters = master_.members();
  // If this node has moved, any address that it knows may now be another member's.
  const auto has_moved = [this](const v1::GetMembersResponse& group, size_t offset) {
    const v1::GroupMember* const own = client::FindMember(group, group.node_id());
    return own != nullptr && own->address() != PortBehind(options_.controllers.front(), offset);
  };
  const bool moved = has_moved(controller_.members(), 0) || has_moved(masters, kMasterPortOffset);
  for (const std::string& address : moved ? options_.controllers : options_.given) {
    const std::string master = PortBehind(address, kMasterPortOffset);
    const auto is_there = [&](const v1::GroupMember& member) { return member.address() == master; };
    if (!moved && absl::c_linear_search(known, address) &&
        absl::c_any_of(masters.members(), is_there))
      continue;
    const auto peer = CallServer<v1::GetMembersResponse>(*channels_.Get(address),
                                                         controller_.identity().cluster_id,
                                                         v1::GetMembersRequest(), kMonitorTimeout);
    if (!peer.ok() || peer->node_id() == controller_.identity().node.value()) continue;
    controller_.Introduce(NodeId(peer->node_id()), address);
    master_.Introduce(NodeId(peer->node_id()), master);
  }
}

// A majority of one group can move while the controllers keep theirs.
void PeerMonitor::IntroduceMovedMasters() {
  if (RealClock().SteadyNow() < next_look_up_) return;
  const auto cluster = cluster_.Call<v1::ListNodesResponse>(v1::ListNodesRequest());
  next_look_up_ = RealClock().SteadyNow() + kMonitorTimeout;
  if (!cluster.ok()) return;
  const v1::GetMembersResponse masters = master_.members();
  for (const v1::GroupMember& member : masters.members()) {
    const v1::Node* const node = client::FindNode(*cluster, member.node_id());
    if (node == nullptr || node->node_id() == masters.node_id()) continue;
    const std::string address = PortBehind(node->address(), kMasterPortOffset);
    if (address != member.address()) master_.Introduce(NodeId(node->node_id()), address);
  }
}

// The cluster's lists grow with it, so they are read only after a change and once per rotation.
absl::Status PeerMonitor::RefreshPorts() {
  const auto known = cluster_.Watch(watch_);
  if (!known.ok()) {
    watch_.Clear();
    return known.status();
  }
  if (known->has_registry()) registry_ = known->registry();
  if (known->has_registry() || ports_.ends_rotation()) {
    const auto cluster = cluster_.Call<v1::ListNodesResponse>(v1::ListNodesRequest());
    if (!cluster.ok()) return cluster.status();
    ports_.SetCluster(*cluster, registry_, controller_.identity().node.value());
  }
  watch_.set_after_config_version(known->config_version());
  watch_.set_registry_version(registry_.version());
  if (ports_.empty() && controller_.members().members_size() == 1) {
    RememberMembership(options_.disks, false);
  }
  return absl::OkStatus();
}

}  // namespace ballast::standalone
