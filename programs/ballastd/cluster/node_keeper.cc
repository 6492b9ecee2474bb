// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/cluster/node_keeper.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/records/job_reports.h"
#include "client/credentials.h"
#include "client/health/cluster_nodes.h"
#include "client/master/metadata_client.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/cli/stop_signal.h"
#include "common/env/clock.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server/direct_call.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/trust/process_security.h"
#include "common/rpc/unary_call.h"
#include "common/security/crypto.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "programs/ballastd/process/restart.h"
#include "protos/drain_service.pb.h"

namespace ballast::standalone {
namespace {

absl::Duration SupervisorCallLimit() { return AdaptedTimeout(absl::Seconds(2)); }
constexpr absl::Duration kRestPerMachine = absl::Milliseconds(80);
constexpr absl::Duration kBusyRestPerMachine = absl::Milliseconds(4);
constexpr absl::Duration kRestMax = absl::Seconds(10);
constexpr absl::Duration kHandOverPause = absl::Minutes(1);
constexpr absl::Duration kDrainingSilenceMax = absl::Seconds(10);

client::CallControl BriefControl() {
  return {nullptr, client::RetryLimits{.total = SupervisorCallLimit()}};
}

// A step reads lists that grow with the cluster.
absl::Duration RestAfterIdleStep(const v1::ListNodesResponse& cluster,
                                 const v1::QueryResponse& shards) {
  int64_t machines = 0;
  bool waits = !shards.moving().empty();
  for (const v1::Node& node : cluster.nodes()) {
    machines += node.state() == v1::NODE_STATE_ACTIVE ? 1 : 0;
    waits |= node.state() == v1::NODE_STATE_LEAVING;
  }
  for (const v1::GroupLayout::Group& group : cluster.layout().groups()) {
    waits |= group.state() != v1::GroupLayout::STATE_SERVING;
  }
  if (std::cmp_less(machines, 2 * kSeatsPerGroup)) return absl::ZeroDuration();
  return std::min(kRestMax, machines * (waits ? kBusyRestPerMachine : kRestPerMachine));
}

constexpr absl::Duration kKeeperInterval = absl::Milliseconds(500);
constexpr absl::Duration kKeeperBusyInterval = absl::Milliseconds(50);
constexpr absl::Duration kKeeperCallLimit = absl::Seconds(2);
constexpr absl::Duration kSealingInterval = absl::Seconds(30);

bool IsLocalMove(const std::string& from, const std::string& to) {
  return IsLoopbackAddress(from) && WithHost(from, std::string(HostOfAddress(to))) == to;
}

}  // namespace

Supervisor::Supervisor(client::Client& client, uint32_t own_node_id, bool adapts_replicas,
                       std::function<void(uint32_t)> hand_over)
    : client_(client),
      own_node_id_(own_node_id),
      adapts_replicas_(adapts_replicas),
      hand_over_(std::move(hand_over)),
      controllers_(channels_, client.controller().cluster_id()),
      masters_(client.controller(), channels_) {}

absl::StatusOr<bool> Supervisor::Step(const std::string& own_address) {
  if (RealClock().SteadyNow() < rests_until_) return false;
  ShardctlClient& controller = client_.controller();
  ASSIGN_OR_RETURN(const auto controllers, controllers_.Members({own_address}));
  // Fails while the configuration has only a previous address, which a change below corrects.
  const auto servers = client_.metadata().AskAnyGroup<v1::ListServersResponse>(
      v1::ListServersRequest(), BriefControl());
  // After the servers: a node that rejoins takes over its servers before it reactivates them.
  ASSIGN_OR_RETURN(const auto cluster, controller.Call<v1::ListNodesResponse>(
                                           v1::ListNodesRequest(), SupervisorCallLimit()));
  // After the layout: a group that is serving there, and absent here, has left.
  ASSIGN_OR_RETURN(const auto shards, controller.Query(v1::QueryRequest(), SupervisorCallLimit()));
  const GroupLeaders masters = masters_.FindLeaders(cluster, shards);
  if (masters.empty()) return absl::UnavailableError("the masters have no leader");
  std::set<uint32_t> alive;
  for (const v1::Node& node : cluster.nodes()) {
    if (servers.ok() && node.state() == v1::NODE_STATE_ACTIVE &&
        client::HasLiveServer(node, *servers)) {
      alive.insert(node.node_id());
    }
  }

  absl::Status failure = servers.status();
  bool changed = false;
  const auto note = [&](const absl::StatusOr<bool>& outcome) {
    failure.Update(outcome.status());
    changed |= outcome.value_or(false);
  };
  for (const auto& [id, group] : masters) {
    note(Change(masters_.leader(id), {cluster, alive, group, kMasterPortOffset,
                                      client::FindGroup(cluster.layout(), id)}));
  }
  const GroupsView groups{cluster, shards, alive, masters};
  // The members that were just read no longer hold after a change.
  if (servers.ok() && !changed) note(masters_.Step(groups));
  const bool masters_changed = changed;
  note(Change(controllers_, {cluster, alive, controllers, 0}));
  if (alive.size() > cluster.machines_provisioned()) failure.Update(AdaptReplicas(alive.size()));
  for (const v1::Node& node : cluster.nodes()) {
    if (!servers.ok() || node.state() != v1::NODE_STATE_LEAVING) continue;
    const bool is_member = client::FindMember(controllers, node.node_id()) != nullptr ||
                           controllers.change_in_flight() || masters_changed ||
                           HoldsMetadata(groups, node.node_id());
    const bool is_needed =
        is_member || (!node.forced() && client::HasLiveServer(node, *servers) &&
                      IsNeededAsSurvivor(WithIncomplete({cluster, alive, controllers, 0}, &node),
                                         node.node_id()));
    note(AdvanceRemoval(node, *servers, is_needed, !shards.moving().empty()));
  }
  if (changed) return true;
  RETURN_IF_ERROR(failure);
  SpreadLeaders(groups, controllers);
  rests_until_ = RealClock().SteadyNow() + RestAfterIdleStep(cluster, shards);
  return false;
}

// It is the controllers' leader that moves, because no request for an object waits for its successor.
void Supervisor::SpreadLeaders(const GroupsView& groups,
                               const v1::GetMembersResponse& controllers) {
  if (RealClock().SteadyNow() < next_hand_over_) return;
  for (const v1::GroupMember& member : ControllerSuccessors(groups, controllers)) {
    next_hand_over_ = RealClock().SteadyNow() + kHandOverPause;
    const auto status = CallServer<v1::GetControllerStatusResponse>(
        *channels_.Get(member.address()), client_.controller().cluster_id(),
        v1::GetControllerStatusRequest(), SupervisorCallLimit());
    if (!status.ok() || !status->trouble().empty()) continue;  // a full leader refuses changes
    LogInfo("ballastd.leaders_spread", {{"node", member.node_id()}});
    return hand_over_(member.node_id());
  }
}

absl::StatusOr<bool> Supervisor::Change(client::GroupLeader& leader, const GroupView& view) {
  // A settled group costs no calls.
  if (!PlanMemberChange(view).has_value()) return false;
  const std::optional<v1::ChangeMembersRequest> change = PlanMemberChange(WithIncomplete(view));
  if (!change.has_value()) return false;
  RETURN_IF_ERROR(leader.Change(*change));
  LogInfo("ballastd.members_changed",
          {{"group", view.group.group_id()},
           {"change", v1::ChangeMembersRequest::Change_Name(change->change())},
           {"node", change->node_id()}});
  return true;
}

GroupView Supervisor::WithIncomplete(GroupView view, const v1::Node* leaving) {
  for (const v1::Node& node : view.cluster.nodes()) {
    const v1::GroupMember* const member = client::FindMember(view.group, node.node_id());
    if (&node != leaving && (member == nullptr || !member->responds())) continue;
    const auto status = CallServer<v1::GetGroupStatusResponse>(
        *channels_.Get(WithPortOffset(node.address(), kMasterPortOffset)),
        client_.controller().cluster_id(), v1::GetGroupStatusRequest(), SupervisorCallLimit());
    // In doubt, a node that stays lacks something, and one that leaves has it.
    bool lacks = node.state() == v1::NODE_STATE_ACTIVE;
    if (status.ok() && status->node_id() == node.node_id()) {
      const auto& disks = status->node_storage().disks();
      lacks = lacks ? !disks.empty() && absl::c_none_of(disks, HoldsCurrentMetadata)
                    : HasOnlyIncompleteCopies(status->node_storage());
    }
    if (lacks) view.incomplete.insert(node.node_id());
  }
  return view;
}

absl::Status Supervisor::AdaptReplicas(size_t machines) {
  ShardctlClient& controller = client_.controller();
  ASSIGN_OR_RETURN(const auto known, controller.Watch(v1::WatchRequest(), SupervisorCallLimit()));
  const auto settings = PlanReplicas(known.registry().settings(), machines);
  if (adapts_replicas_ && settings.has_value()) {
    RETURN_IF_ERROR(
        controller.Call<v1::UpdateSettingsResponse>(*settings, SupervisorCallLimit()).status());
  }
  v1::UpdateNodeRequest done;
  done.set_node_id(own_node_id_);
  done.set_machines_provisioned(static_cast<uint32_t>(machines));
  return controller.Call<v1::UpdateNodeResponse>(done, SupervisorCallLimit()).status();
}

// Servers are removed one per step: the cost of one is judged with the others still counting.
absl::StatusOr<bool> Supervisor::AdvanceRemoval(const v1::Node& node,
                                                const v1::ListServersResponse& servers,
                                                bool is_needed, bool shards_migrate) {
  const std::vector<v1::ServerStatus> own = client::ServersOfNode(node, servers);
  for (const v1::ServerStatus& server : own) {
    if (server.admin_state() == v1::SERVER_STATE_ACTIVE) {
      RETURN_IF_ERROR(SetServerState(node, server.server_id(), v1::SERVER_STATE_DRAINING));
    }
  }
  if (is_needed) return false;
  if (own.empty()) {
    if (!node.forced() && !DrainClients(node)) return false;
    seen_draining_.erase(node.node_id());
    v1::SetNodeStateRequest request;
    request.set_node_id(node.node_id());
    request.set_state(v1::NODE_STATE_REMOVED);
    RETURN_IF_ERROR(client_.controller()
                        .Call<v1::SetNodeStateResponse>(request, SupervisorCallLimit())
                        .status());
    LogInfo("ballastd.node_removed", {{"node", node.name()}});
    return true;
  }
  // The groups are asked one after another, so a shard that migrates could escape all of them.
  if (shards_migrate && !node.forced()) return false;
  const v1::ServerStatus& server = own.front();
  ASSIGN_OR_RETURN(const v1::CheckRemovalResponse cost,
                   client_.maintenance().CheckRemoval(server.server_id(), BriefControl()));
  if (!MayRemoveServer(cost, server.liveness() != v1::LIVENESS_DEAD, node.forced())) return false;
  RETURN_IF_ERROR(SetServerState(node, server.server_id(), v1::SERVER_STATE_REMOVED));
  return true;
}

bool Supervisor::DrainClients(const v1::Node& node) {
  v1::DrainNodeRequest request;
  request.set_node_id(node.node_id());
  const auto response = CallServer<v1::DrainNodeResponse>(*channels_.Get(node.address()),
                                                          client_.controller().cluster_id(),
                                                          request, SupervisorCallLimit());
  const SteadyTime now = RealClock().SteadyNow();
  if (response.ok()) {
    seen_draining_[node.node_id()] = now;
    return response->drained();
  }
  // One late response of a busy node must not break its transfers.
  const auto seen = seen_draining_.find(node.node_id());
  return seen == seen_draining_.end() || now - seen->second > kDrainingSilenceMax;
}

absl::Status Supervisor::SetServerState(const v1::Node& node, const std::string& server_id,
                                        v1::ServerState state) {
  ShardctlClient& controller = client_.controller();
  // The masters' view lags, and draining must not revive a server that was just removed.
  ASSIGN_OR_RETURN(const auto known, controller.Watch(v1::WatchRequest(), SupervisorCallLimit()));
  for (const v1::RegisteredServer& server : known.registry().servers()) {
    if (server.server_id() == server_id && server.state() >= state) return absl::OkStatus();
  }
  v1::SetServerStateRequest request;
  request.set_server_id(server_id);
  request.set_state(state);
  request.set_expected_node_id(node.node_id());
  return controller.Call<v1::SetServerStateResponse>(request, SupervisorCallLimit()).status();
}

namespace {

const char* EventOf(GroupStep::Kind kind) {
  switch (kind) {
    case GroupStep::Kind::kFound:
      return "ballastd.group_founding";
    case GroupStep::Kind::kConfirm:
      return "ballastd.group_founded";
    case GroupStep::Kind::kSeat:
      return "ballastd.seat_assigned";
    case GroupStep::Kind::kJoin:
      return "ballastd.group_joined";
    case GroupStep::Kind::kServe:
      return "ballastd.group_serving";
    case GroupStep::Kind::kLeave:
      return "ballastd.group_leaving";
    case GroupStep::Kind::kDissolve:
      return "ballastd.group_dissolved";
    case GroupStep::Kind::kAbandon:
      return "ballastd.group_abandoned";
    case GroupStep::Kind::kRecordSeats:
    case GroupStep::Kind::kRepublish:
    case GroupStep::Kind::kSetSeatsPerZone:
    case GroupStep::Kind::kForgetSeats:
      break;
  }
  return "ballastd.layout_changed";
}

absl::Status Submit(ShardctlClient& controller, const GroupStep& step) {
  if (const auto* const join = std::get_if<v1::JoinRequest>(&step.request)) {
    return controller.Call<v1::JoinResponse>(*join, SupervisorCallLimit()).status();
  }
  if (const auto* const leave = std::get_if<v1::LeaveRequest>(&step.request)) {
    return controller.Call<v1::LeaveResponse>(*leave, SupervisorCallLimit()).status();
  }
  return controller
      .Call<v1::SetGroupLayoutResponse>(std::get<v1::SetGroupLayoutRequest>(step.request),
                                        SupervisorCallLimit())
      .status();
}

}  // namespace

GroupLeaders GroupDriver::FindLeaders(const v1::ListNodesResponse& cluster,
                                      const v1::QueryResponse& shards) {
  const std::vector<uint32_t> ids = client::NodeGroups(cluster.layout());
  std::erase_if(leaders_, [&](const auto& one) { return !absl::c_linear_search(ids, one.first); });
  GroupLeaders found;
  for (const uint32_t id : ids) {
    std::vector<std::string> addresses = client::MasterAddresses(cluster, shards, id);
    // Without seats, any node may have become a member since the configuration was published.
    for (const v1::Node& node : cluster.nodes()) {
      if (!cluster.layout().groups().empty() || node.state() != v1::NODE_STATE_ACTIVE) continue;
      addresses.push_back(WithPortOffset(node.address(), kMasterPortOffset));
    }
    client::GroupLeader& leader =
        leaders_.try_emplace(id, channels_, controller_.cluster_id(), id).first->second;
    if (auto members = leader.Members(addresses); members.ok()) found[id] = *std::move(members);
  }
  return found;
}

// Counts only the time in which this node has kept looking.
uint64_t GroupDriver::LeaderlessMs(const GroupsView& view) {
  const SteadyTime now = RealClock().SteadyNow();
  uint32_t leaderless = 0;
  for (const v1::GroupLayout::Group& group : view.cluster.layout().groups()) {
    if (group.state() != v1::GroupLayout::STATE_SERVING &&
        !view.leaders.contains(group.group_id())) {
      leaderless = group.group_id();
    }
  }
  const bool paused =
      now - std::exchange(last_step_, now) > absl::Milliseconds(kAbandonLeaderlessAfterMs);
  if (std::exchange(leaderless_group_, leaderless) != leaderless || paused) leaderless_since_ = now;
  return static_cast<uint64_t>(absl::ToInt64Milliseconds(now - leaderless_since_));
}

absl::StatusOr<bool> GroupDriver::Step(GroupsView view) {
  if (view.cluster.layout().groups().empty() && view.alive.size() < 2 * kSeatsPerGroup) {
    return false;
  }
  v1::WatchRequest request;
  request.set_after_config_version(view.shards.configuration().version());
  request.set_registry_version(registry_version_);
  ASSIGN_OR_RETURN(const auto news, controller_.Watch(request, SupervisorCallLimit()));
  if (news.has_registry()) {
    registry_version_ = news.registry().version();
    fixed_ = news.registry().settings().master_groups();
  }
  view.fixed = fixed_;
  view.leaderless_ms = LeaderlessMs(view);
  const std::optional<GroupStep> step = PlanGroupStep(view);
  if (!step.has_value()) return false;
  RETURN_IF_ERROR(Submit(controller_, *step));
  LogInfo(EventOf(step->kind), {{"group", step->subject.group},
                                {"node", step->subject.node},
                                {"replaces", step->subject.replaces}});
  return true;
}

NodeKeeper::NodeKeeper(Self self, TrustAgent& trust, const shardctl::Server& controller,
                       client::Client& client, DiskKeeper& disks)
    : self_(std::move(self)),
      trust_(trust),
      controller_(controller),
      client_(client),
      disks_(disks),
      supervisor_(client, self_.node_id, self_.adapts_replicas,
                  [&controller](uint32_t to) { controller.TransferLeadership(NodeId(to)); }),
      keys_(client) {
  job_.Start({.name = "membership", .interval = kKeeperInterval}, [this] { return Tick(); });
  sealing_job_.Start({.name = "key_sealing", .interval = kKeeperInterval},
                     [this] { return SealKeys(); });
}

JobResult NodeKeeper::SealKeys() {
  if (IsStopRequested() || !controller_.members().is_leader() ||
      trust_.store().Get().sealing_key.empty()) {
    return absl::OkStatus();
  }
  return s3::ResultOfRecordJob(keys_.SealAll(), kSealingInterval);
}

JobResult NodeKeeper::Tick() {
  const absl::StatusOr<bool> busy = Step();
  const std::string error(busy.status().message());
  // A version mismatch only means that two supervisors overlapped.
  if (!IsRetryable(busy.status()) && ReasonOf(busy.status()) != v1::REASON_VERSION_MISMATCH &&
      !IsRevokedError(busy.status()) && std::exchange(reported_, error) != error && !busy.ok()) {
    LogWarning("ballastd.cluster_not_updated", {{"error", error}});
  }
  JobResult result(busy.status(), busy.value_or(false) ? kKeeperBusyInterval : kKeeperInterval);
  result.has_own_finding = IsRetryable(busy.status());  // of the member that does not respond
  return result;
}

absl::StatusOr<bool> NodeKeeper::Step() {
  if (IsStopRequested()) return false;
  const security::StoredSecurity stored = trust_.store().Get();
  const bool leads = controller_.members().is_leader();
  if (leads && !self_.standing_secret.empty() && !open_to_peers_ &&
      (self_.admits_peers == nullptr || self_.admits_peers())) {
    return OpenToPeers();
  }
  if (leads && self_.secures_itself && stored.mode < v1::SECURITY_MODE_ENFORCED) {
    return AdvanceSecurityMode(stored.mode);
  }
  if (!stored.has_certificate() || stored.mode < v1::SECURITY_MODE_ENCRYPTING) return false;
  closed_to_peers_ &= leads;
  if (leads && !closed_to_peers_ && self_.refuses_peers != nullptr && self_.refuses_peers())
    closed_to_peers_ = SetStandingSecret(security::RandomBytes(security::kSealingKeyBytes)).ok();

  const uint64_t version = trust_.version();
  if (!announced_ || disks_.ServerIds() != announced_servers_) {
    RETURN_IF_ERROR(Announce());
    announced_ = true;
  } else if (version != followed_version_) {
    ASSIGN_OR_RETURN(const auto cluster, client_.controller().Call<v1::ListNodesResponse>(
                                             v1::ListNodesRequest(), kKeeperCallLimit));
    if (const v1::Node* const own = client::FindNode(cluster, self_.node_id)) {
      RETURN_IF_ERROR(Follow(*own));
    }
  }
  followed_version_ = version;
  if (!stored.evict.empty()) RETURN_IF_ERROR(FinishRecovery());
  return leads ? supervisor_.Step(self_.address) : false;
}

// The call is an administrator's, which this process is in plain text on its own machine.
absl::StatusOr<bool> NodeKeeper::AdvanceSecurityMode(uint32_t applied) {
  v1::SetSecurityModeRequest request;
  request.set_mode(static_cast<v1::SecurityMode>(applied + 1));
  RETURN_IF_ERROR(CallServer<v1::SetSecurityModeResponse>(*client::MakeLocalChannel(self_.address),
                                                          controller_.identity().cluster_id,
                                                          request, kKeeperCallLimit)
                      .status());
  trust_.Wake();
  return true;
}

absl::StatusOr<bool> NodeKeeper::OpenToPeers() {
  if (const uint32_t applied = trust_.store().Get().mode; applied < v1::SECURITY_MODE_ENFORCED) {
    return AdvanceSecurityMode(applied);
  }
  if (!announced_) RETURN_IF_ERROR(Announce());  // before others take this node's name
  announced_ = true;
  RETURN_IF_ERROR(SetStandingSecret(self_.standing_secret));
  open_to_peers_ = true;
  return true;
}

absl::Status NodeKeeper::SetStandingSecret(const std::string& secret) {
  v1::CreateInvitationRequest request;
  request.set_secret(secret);
  return CallServer<v1::CreateInvitationResponse>(*client::MakeLocalChannel(self_.address),
                                                  controller_.identity().cluster_id, request,
                                                  kKeeperCallLimit)
      .status();
}

absl::Status NodeKeeper::Announce() {
  ASSIGN_OR_RETURN(const security::CertificateInfo certificate,
                   security::ReadCertificate(trust_.store().Get().credentials.certificate));
  v1::UpdateNodeRequest request;
  request.set_node_id(self_.node_id);
  request.set_name(self_.name);
  if (!announced_) request.set_address(self_.address);  // only a start has ruled out a clone
  request.set_zone(self_.zone);
  request.set_principal_id(certificate.holder.id);
  std::set<std::string> servers = disks_.ServerIds();
  for (const std::string& id : servers) request.add_server_ids(id);
  for (const std::string& id : disks_.ServersOfLoneStore()) request.add_server_ids(id);
  ASSIGN_OR_RETURN(const auto response,
                   client_.controller().Call<v1::UpdateNodeResponse>(request, kKeeperCallLimit));
  RETURN_IF_ERROR(Follow(response.node()));
  announced_servers_ = std::move(servers);
  return absl::OkStatus();
}

// The port is opened and the address stored before anyone else is told of it.
absl::Status NodeKeeper::Follow(const v1::Node& node) {
  // Only `ballast machine add` moves a running node, and only within its machine.
  if (node.address() != self_.address && !IsLocalMove(self_.address, node.address())) {
    RequestStop(kRestartExitCode);
    return absl::FailedPreconditionError(
        absl::StrCat("the cluster now has this machine at ", node.address(),
                     "; restarting to find out whether a clone runs there"));
  }
  if (IsLoopbackAddress(self_.address) && !IsLoopbackAddress(node.address())) {
    RETURN_IF_ERROR(ListenOnAllInterfaces());
  }
  RETURN_IF_ERROR(trust_.store().Update([&](security::StoredSecurity& stored) {
    stored.node_id = node.node_id();
    stored.name = node.name();
    stored.address = node.address();
    stored.zone = node.zone();
  }));
  self_.address = node.address();
  disks_.Relocate(node.address(), node.zone());
  std::set<std::string> running;
  for (const NodeDisk& disk : disks_.Describe().disks) running.insert(disk.server_id);
  ShardctlClient& controller = client_.controller();
  ASSIGN_OR_RETURN(const auto known, controller.Watch(v1::WatchRequest(), kKeeperCallLimit));
  for (const auto& request : PlanAbsentServers(known.registry(), node, running)) {
    RETURN_IF_ERROR(
        controller.Call<v1::RegisterChunkServerResponse>(request, kKeeperCallLimit).status());
  }
  return absl::OkStatus();
}

// The former members' logs may contradict this one, so they must never be added again.
absl::Status NodeKeeper::FinishRecovery() {
  ShardctlClient& controller = client_.controller();
  for (const uint32_t node_id : trust_.store().Get().evict) {
    v1::SetNodeStateRequest request;
    request.set_node_id(node_id);
    request.set_state(v1::NODE_STATE_LEAVING);
    request.set_revoke(true);
    const absl::Status status =
        controller.Call<v1::SetNodeStateResponse>(request, kKeeperCallLimit).status();
    if (!absl::IsNotFound(status)) RETURN_IF_ERROR(status);
  }
  trust_.Wake();
  return trust_.store().Update([](security::StoredSecurity& stored) { stored.evict.clear(); });
}

void DrainService::SetTarget(Target target) {
  const absl::MutexLock lock(&mu_);
  target_ = std::move(target);
}

grpc::ServerUnaryReactor* DrainService::DrainNode(grpc::CallbackServerContext* context,
                                                  const v1::DrainNodeRequest* request,
                                                  v1::DrainNodeResponse* response) {
  const absl::StatusOr<bool> drained = Poll(*context, request->node_id());
  response->set_drained(drained.value_or(false));
  return FinishNow(context, drained.status());
}

absl::StatusOr<bool> DrainService::Poll(grpc::CallbackServerContext& context, uint32_t node_id) {
  const absl::MutexLock lock(&mu_);
  if (target_.stop == nullptr) return absl::UnavailableError("the machine is starting or stopping");
  RETURN_IF_ERROR(CheckClusterId(context, target_.cluster_id));
  if (node_id != target_.node_id) {
    return absl::NotFoundError(
        absl::StrCat("this is machine ", target_.node_id, ", not ", node_id));
  }
  requested_ = true;
  return target_.stop->Poll();
}

}  // namespace ballast::standalone
