// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/cluster/peer_monitor.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/health/cluster_nodes.h"
#include "client/master/group_leader.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/trust/rpc_roles.h"
#include "common/rpc/unary_call.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error_texts.h"
#include "programs/ballastd/addresses.h"
#include "programs/ballastd/membership/enrollment.h"
#include "protos/cluster_service.pb.h"
#include "protos/master_service.pb.h"
#include "services/master/leader/member.h"
#include "services/shardctl/port_probe.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kMonitorInterval = absl::Milliseconds(200);
constexpr absl::Duration kMajorityReportInterval = absl::Seconds(10);
constexpr absl::Duration kPortTestInterval = absl::Seconds(5);
constexpr absl::Duration kMonitorTimeout = absl::Seconds(2);

// A node that is no member of the group does not hear its leader.
bool LacksLeader(const v1::GetMembersResponse& group) {
  return group.leader_address().empty() && client::FindMember(group, group.node_id()) != nullptr;
}

constexpr absl::Duration kHostCallLimit = absl::Seconds(2);

}  // namespace

PeerMonitor::PeerMonitor(Options options, const security::SecurityStore& security,
                         shardctl::Server& controller, MasterHost& master)
    : options_(std::move(options)),
      security_(security),
      controller_(controller),
      master_(master),
      cluster_({.addresses = options_.controllers,
                .cluster_id = controller.identity().cluster_id,
                .total_timeout = kMonitorTimeout}) {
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
    return own != nullptr && own->address() != WithPortOffset(options_.controllers.front(), offset);
  };
  const bool moved = has_moved(controller_.members(), 0) || has_moved(masters, kMasterPortOffset);
  for (const std::string& address : moved ? options_.controllers : options_.given) {
    const std::string master = WithPortOffset(address, kMasterPortOffset);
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
    const std::string address = WithPortOffset(node->address(), kMasterPortOffset);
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

absl::Status MasterHost::Start() {
  ASSIGN_OR_RETURN(auto server,
                   master::Server::Start(mirror_.file_system(), options_, on_failure_));
  identity_ = server->identity();
  absl::MutexLock lock(&mu_);
  server_ = std::move(server);
  return absl::OkStatus();
}

// The server ends the direct calls that have begun, and no other can begin.
void MasterHost::Stop() {
  std::unique_ptr<master::Server> stopped;  // after the lock is released
  absl::MutexLock lock(&mu_);
  stopped.swap(server_);
}

v1::GetMembersResponse MasterHost::members() const {
  absl::ReaderMutexLock lock(&mu_);
  return server_ == nullptr ? v1::GetMembersResponse() : server_->members();
}

void MasterHost::Introduce(NodeId member, const std::string& address) {
  absl::ReaderMutexLock lock(&mu_);
  if (server_ != nullptr) server_->Introduce(member, address);
}

void MasterHost::TransferLeadership() {
  absl::ReaderMutexLock lock(&mu_);
  if (server_ != nullptr) server_->TransferLeadership();
}

std::shared_ptr<DirectCall> MasterHost::StartDirectCall(const std::string& address,
                                                        const MethodCall& call) {
  absl::ReaderMutexLock lock(&mu_);
  return server_ == nullptr ? nullptr : server_->StartDirectCall(address, call);
}

void MasterHost::Follow(ShardctlClient& controller) {
  const uint64_t version = trust_.version();  // grows with every change of the layout
  if (version == followed_version_) return;
  const absl::StatusOr<bool> settled = FollowLayout(controller);
  if (settled.value_or(false)) followed_version_ = version;
  const absl::Status& status = settled.status();
  if (IsRetryable(status) || IsRevokedError(status)) return;
  const std::string error(status.message());
  if (std::exchange(reported_, error) != error && !status.ok()) {
    LogWarning("ballastd.master_not_reassigned", {{"error", error}});
  }
}

absl::StatusOr<bool> MasterHost::FollowLayout(ShardctlClient& controller) {
  ASSIGN_OR_RETURN(const auto cluster,
                   controller.Call<v1::ListNodesResponse>(v1::ListNodesRequest(), kHostCallLimit));
  const MasterRole role = RoleOfNode(cluster.layout(), identity_.node.value());
  if (!cluster.has_layout() || role.group == identity_.group.value()) return true;
  ASSIGN_OR_RETURN(const bool unneeded, MayDiscard(controller, cluster));
  if (!unneeded) return false;
  RETURN_IF_ERROR(Replace(role));
  return true;
}

absl::StatusOr<bool> MasterHost::MayDiscard(ShardctlClient& controller,
                                            const v1::ListNodesResponse& cluster) {
  const v1::GetMembersResponse own = members();
  if (own.node_id() == 0) return false;  // it does not run
  if (IsReleased(own, nullptr)) return true;
  ASSIGN_OR_RETURN(const auto current, controller.Query(v1::QueryRequest(), kHostCallLimit));
  ChannelPool channels;
  const uint32_t group = identity_.group.value();
  if (group == client::kNodeGroup || client::FindGroup(cluster.layout(), group) != nullptr ||
      client::FindGroup(current, group) != nullptr) {
    const auto leader = client::GroupLeader(channels, identity_.cluster_id, group)
                            .Members(client::MasterAddresses(cluster, current, group));
    return leader.ok() && IsReleased(own, &*leader);
  }
  ASSIGN_OR_RETURN(
      const auto status,
      CallServer<v1::GetGroupStatusResponse>(
          *channels.Get(WithPortOffset(trust_.store().Get().address, kMasterPortOffset)),
          identity_.cluster_id, v1::GetGroupStatusRequest(), kHostCallLimit));
  v1::QueryRequest request;
  request.set_version(status.config_version());
  ASSIGN_OR_RETURN(const auto applied, controller.Query(request, kHostCallLimit));
  if (status.node_id() == own.node_id() &&
      IsDissolved(status, cluster.layout(), current, applied)) {
    return true;
  }
  return absl::FailedPreconditionError(
      absl::StrCat("this machine has metadata of group ", group,
                   ", which the shard controllers do not know; it is kept"));
}

absl::Status MasterHost::Replace(MasterRole role) {
  const uint32_t from = identity_.group.value();
  options_.advertise = WithPortOffset(trust_.store().Get().address, kMasterPortOffset);
  options_.listen = ListenAddress(options_.advertise);
  // The next start compares the disks with it.
  const auto registry =
      master::ReadRegistryFile(mirror_.file_system(), JoinPath(options_.folder, "registry"));
  const auto format = [&](FileSystem& fs, const std::string& directory) -> absl::Status {
    master::Options blank;
    blank.folder = directory;
    blank.cluster_id = identity_.cluster_id;
    blank.shards = identity_.shard_count;
    blank.group = role.group;
    blank.node_id = identity_.node.value();
    blank.voters = {absl::StrCat(blank.node_id, "=", options_.advertise)};
    blank.join = !role.founds;
    RETURN_IF_ERROR(master::Format(fs, blank));
    if (!registry.ok()) return absl::OkStatus();
    return master::WriteRegistryFile(fs, JoinPath(directory, "registry"), *registry);
  };
  bool stopped = false;
  absl::Status status = mirror_.ReplaceMaster(format, [&] {
    Stop();
    stopped = true;
  });
  if (!stopped) return status;
  // With whichever directory it has now. If that is none, the next start of the process settles it.
  if (const absl::Status started = Start(); !started.ok()) {
    on_failure_(started);
    return started;
  }
  if (identity_.group.value() == from) return status;
  on_replaced_();
  LogInfo("ballastd.master_reassigned", {{"from", from}, {"to", role.group}});
  return absl::OkStatus();
}

}  // namespace ballast::standalone
