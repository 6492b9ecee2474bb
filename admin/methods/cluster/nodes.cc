// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/cluster/methods.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "admin/methods/call.h"
#include "admin/reports/cluster_reports.h"
#include "admin/request_checks.h"
#include "client/health/cluster_nodes.h"
#include "client/health/stop_evidence.h"
#include "client/master/group_leader.h"
#include "client/public/options.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/certificates.h"
#include "common/security/crypto.h"
#include "common/security/join_token.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error_texts.h"
#include "protos/admin_machines.pb.h"
#include "protos/cluster_service.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/master_status.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
namespace {

constexpr absl::Duration kMoveLimit = absl::Seconds(30);
constexpr absl::Duration kServerListLimit = absl::Seconds(5);
constexpr absl::Duration kLayoutReadLimit = absl::Seconds(2);
constexpr absl::Duration kRemovalPoll = absl::Milliseconds(250);
constexpr absl::Duration kRemovalReportInterval = absl::Seconds(3);

absl::StatusOr<v1::ListServersResponse> ListNodeServers(Call& call) {
  return call.client.metadata().AskAnyGroup<v1::ListServersResponse>(
      v1::ListServersRequest(), {&call.cancel, client::RetryLimits{.total = kServerListLimit}});
}

std::vector<v1::Node> ActiveNodes(const v1::ListNodesResponse& cluster) {
  std::vector<v1::Node> active;
  absl::c_copy_if(cluster.nodes(), std::back_inserter(active),
                  [](const v1::Node& node) { return node.state() == v1::NODE_STATE_ACTIVE; });
  return active;
}

// OK once the cluster names the node's controller, master and live disks by its address.
absl::Status CheckMoved(Call& call, const v1::Node& node) {
  ShardctlClient& controller = call.client.controller();
  ASSIGN_OR_RETURN(const v1::QueryResponse current, controller.Query(v1::QueryRequest()));
  ASSIGN_OR_RETURN(const v1::ListServersResponse servers, ListNodeServers(call));
  const auto moved = [&](const v1::ServerStatus& server) {
    return server.liveness() != v1::LIVENESS_ALIVE ||
           HostOfAddress(server.address()) == HostOfAddress(node.address());
  };
  if (absl::c_linear_search(current.controllers(), node.address()) &&
      absl::c_linear_search(client::NodeGroupAddresses(current.configuration()),
                            WithPortOffset(node.address(), kMasterPortOffset)) &&
      absl::c_all_of(client::ServersOfNode(node, servers), moved)) {
    return absl::OkStatus();
  }
  return absl::UnavailableError(
      absl::StrCat("the machine has not moved to ", node.address(), "; check its log"));
}

// Secures a store that only its own machine could reach so far, and opens it to others.
absl::Status OpenPrivateStore(Call& call, const std::string& address, bool secured) {
  std::string host = address;
  if (host.empty()) {
    host = DefaultHost().value_or("");
  } else if (!IsOwnHost(absl::StrCat(host, ":1")) || host == "0.0.0.0" || host == "[::]") {
    return absl::FailedPreconditionError(absl::StrCat(
        "--address: ", host, " is not an address of this machine; give a host without a port"));
  }
  if (!secured) RETURN_IF_ERROR(SecureCluster(call, api::SecureRequest()));
  std::vector<v1::Node> nodes;
  RETURN_IF_ERROR(call.Await(kMoveLimit, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ListNodesResponse cluster, call.ReadNodes());
    nodes = ActiveNodes(cluster);
    return nodes.empty() ? absl::UnavailableError("the machine has not registered; check its log")
                         : absl::OkStatus();
  }));
  v1::Node node = nodes.front();
  const bool moves = !address.empty() || (!host.empty() && IsLoopbackAddress(node.address()));
  if (moves && WithHost(node.address(), host) != node.address()) {
    if (!IsLoopbackAddress(node.address())) {
      return absl::FailedPreconditionError(
          absl::StrCat("this machine is already reached at ", node.address(),
                       "; to change that, restart it with --cluster-address"));
    }
    v1::UpdateNodeRequest request;
    request.set_node_id(node.node_id());
    request.set_address(WithHost(node.address(), host));
    ASSIGN_OR_RETURN(const auto updated, call.AskController<v1::UpdateNodeResponse>(request));
    node = updated.node();
  }
  return call.Await(kMoveLimit, [&] { return CheckMoved(call, node); });
}

absl::StatusOr<api::InviteResponse> Invite(Call& call, const api::InviteRequest& wanted) {
  ASSIGN_OR_RETURN(const absl::Duration valid, InvitationLifetime(wanted));
  ASSIGN_OR_RETURN(const v1::ListNodesResponse cluster, call.ReadNodes());
  const bool secured = cluster.mode() == v1::SECURITY_MODE_ENFORCED;
  if (!secured && call.client.cluster().accepts_anyone())
    return absl::FailedPreconditionError("the cluster is not secured; run 'ballast secure' first");
  api::InviteResponse response;
  const std::vector<v1::Node> nodes = ActiveNodes(cluster);
  if (!secured || (nodes.size() == 1 && IsOwnHost(nodes.front().address()))) {
    RETURN_IF_ERROR(OpenPrivateStore(call, wanted.address(), secured));
  } else {
    response.set_address_ignored(!wanted.address().empty());
  }
  v1::CreateInvitationRequest request;
  request.set_secret(security::RandomBytes(security::kInvitationSecretBytes));
  request.set_valid_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(valid)));
  ASSIGN_OR_RETURN(const auto invitation,
                   call.AskController<v1::CreateInvitationResponse>(request));
  v1::JoinToken token;
  *token.mutable_addresses() = invitation.controllers();
  token.set_secret(request.secret());
  ASSIGN_OR_RETURN(*token.mutable_authority_sha256(),
                   security::FingerprintOf(invitation.authority()));
  response.set_token(security::EncodeJoinToken(token));
  response.set_expires_unix_ms(invitation.expires_unix_ms());
  *response.mutable_controllers() = invitation.controllers();
  return response;
}

const char* NodeStateName(v1::NodeState state) {
  if (state == v1::NODE_STATE_ACTIVE) return "active";
  return state == v1::NODE_STATE_LEAVING ? "leaving" : "removed";
}

const char* SeatName(const absl::StatusOr<v1::GetMembersResponse>& group, uint32_t node_id) {
  if (!group.ok()) return "unknown";
  const v1::GroupMember* const member = client::FindMember(*group, node_id);
  if (member == nullptr) return "none";
  if (group->node_id() == node_id) return "leader";
  return member->voter() ? "voter" : "learner";
}

void SetMasterSeat(const v1::ListNodesResponse& cluster,
                   const std::map<uint32_t, v1::GetMembersResponse>& leaders,
                   api::Machine& machine) {
  for (const auto& [id, group] : leaders) {
    if (client::FindMember(group, machine.id()) == nullptr) continue;
    machine.set_master_group(id);
    machine.set_master(SeatName(group, machine.id()));
    return;
  }
  const v1::GroupLayout::Group* const seat = client::FindSeat(cluster.layout(), machine.id());
  if (seat != nullptr) machine.set_master_group(seat->group_id());
  const bool known = seat != nullptr ? leaders.contains(seat->group_id())
                                     : !leaders.empty() || !cluster.layout().groups().empty();
  machine.set_master(known ? "none" : "unknown");
}

// Names take precedence over ids, and nodes that were not removed over those that were.
absl::StatusOr<v1::Node> LookUpNode(const v1::ListNodesResponse& cluster, const std::string& what) {
  for (const v1::Node& node : cluster.nodes()) {
    if (node.name() == what && node.state() != v1::NODE_STATE_REMOVED) return node;
  }
  for (const v1::Node& node : cluster.nodes()) {
    if (node.name() == what || absl::StrCat(node.node_id()) == what) return node;
  }
  return absl::NotFoundError(
      absl::StrCat("there is no machine '", what, "'; see 'ballast machine list'"));
}

// The members of each group of masters in ballastd that has a leader, as that reports them.
std::map<uint32_t, v1::GetMembersResponse> AskGroupLeaders(Call& call,
                                                           const v1::ListNodesResponse& cluster,
                                                           const v1::QueryResponse& shards) {
  ChannelPool channels;
  std::map<uint32_t, v1::GetMembersResponse> leaders;
  for (const uint32_t id : client::NodeGroups(cluster.layout())) {
    auto members = client::GroupLeader(channels, call.cluster_id(), id)
                       .Members(client::MasterAddresses(cluster, shards, id));
    if (members.ok()) leaders[id] = *std::move(members);
  }
  return leaders;
}

absl::StatusOr<v1::GetMembersResponse> AskControllers(Call& call,
                                                      const v1::QueryResponse& current) {
  ChannelPool channels;
  return client::GroupLeader(channels, call.cluster_id())
      .Members({current.controllers().begin(), current.controllers().end()});
}

// The machines that neither the masters nor the controllers hear from. Without the masters, the
// controllers decide.
absl::StatusOr<std::set<uint32_t>> FindDownNodes(Call& call, const v1::ListNodesResponse& cluster,
                                                 const v1::ListServersResponse& servers) {
  ASSIGN_OR_RETURN(const auto current, call.QueryShards());
  const auto controllers = AskControllers(call, current).value_or(v1::GetMembersResponse());
  std::set<uint32_t> down;
  for (const v1::Node& node : cluster.nodes()) {
    const v1::GroupMember* const seat = client::FindMember(controllers, node.node_id());
    const auto is_dead = [](const auto& disk) { return disk.liveness() == v1::LIVENESS_DEAD; };
    if (seat != nullptr ? !seat->responds() && !client::HasLiveServer(node, servers)
                        : !servers.servers().empty() &&
                              absl::c_all_of(client::ServersOfNode(node, servers), is_dead)) {
      down.insert(node.node_id());
    }
  }
  return down;
}

// What --force gives up. An object counts once, however many of the node's disks it needs.
absl::StatusOr<v1::CheckRemovalResponse> CostOfNode(Call& call, const v1::Node& node,
                                                    const v1::ListServersResponse& servers,
                                                    const client::CallControl& control) {
  std::vector<std::string> ids;
  for (const v1::ServerStatus& disk : client::ServersOfNode(node, servers)) {
    ids.push_back(disk.server_id());
  }
  if (ids.empty()) return v1::CheckRemovalResponse();
  return call.client.maintenance().CheckRemoval(absl::StrJoin(ids, ","), control);
}

// Refuses a removal that could not finish, or unless `force` would lose data.
absl::Status CheckNodeRemoval(Call& call, const v1::ListNodesResponse& cluster,
                              const v1::Node& node, bool force) {
  const absl::StatusOr<v1::ListServersResponse> listed = ListNodeServers(call);
  if (!force) RETURN_IF_ERROR(listed.status());
  const v1::ListServersResponse servers = listed.value_or(v1::ListServersResponse());
  ASSIGN_OR_RETURN(const std::set<uint32_t> down, FindDownNodes(call, cluster, servers));
  RETURN_IF_ERROR(CheckOthersSuffice(ActiveNodes(cluster), node, down));
  if (force) return absl::OkStatus();
  ASSIGN_OR_RETURN(const v1::Registry registry, call.client.Registry(&call.cancel));
  if (client::HasLiveServer(node, servers)) {
    const auto stays = [&](const v1::ServerStatus& server) {
      return server.admin_state() == v1::SERVER_STATE_ACTIVE &&
             server.liveness() != v1::LIVENESS_DEAD &&
             !absl::c_linear_search(node.server_ids(), server.server_id());
    };
    const auto remaining = static_cast<uint32_t>(absl::c_count_if(servers.servers(), stays));
    if (remaining == 0 || remaining >= registry.settings().default_replicas()) {
      return absl::OkStatus();
    }
    return absl::FailedPreconditionError(absl::StrCat(
        "objects have ", registry.settings().default_replicas(), " copies, and only ", remaining,
        remaining == 1 ? " disk" : " disks",
        " would remain: add a machine first, or run 'ballast settings --default-replicas ",
        remaining, " --min-replicas ", std::max(remaining, 2u) - 1, "'"));
  }
  ASSIGN_OR_RETURN(const auto cost, CostOfNode(call, node, servers, call.control()));
  if (cost.chunks_lost() == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(node.name(), " is down and holds the last copy of parts of ",
                   LostObjectsText(cost), ": start it, or use --force to accept their loss"));
}

absl::StatusOr<api::ListNodesResponse> ListNodes(Call& call, const api::ListNodesRequest& request) {
  ASSIGN_OR_RETURN(const v1::ListNodesResponse cluster, call.ReadNodes());
  ASSIGN_OR_RETURN(const auto current, call.QueryShards());
  const v1::ListServersResponse servers = ListNodeServers(call).value_or(v1::ListServersResponse());
  const auto controllers = AskControllers(call, current);
  const auto leaders = AskGroupLeaders(call, cluster, current);
  api::ListNodesResponse response;
  if (!cluster.nodes().empty()) {
    v1::WatchRequest registry;
    registry.set_after_config_version(current.configuration().version());
    ASSIGN_OR_RETURN(const auto known, call.AskController<v1::WatchResponse>(registry));
    *response.mutable_master_groups() =
        ReportMasterGroups(cluster, current, known.registry().settings().master_groups(), leaders);
  }
  for (const v1::Node& node : cluster.nodes()) {
    if (node.state() == v1::NODE_STATE_REMOVED && !request.all()) continue;
    // A group's leader notices silence sooner than the heartbeats do.
    const v1::GroupMember* const seat =
        controllers.ok() ? client::FindMember(*controllers, node.node_id()) : nullptr;
    api::Machine& machine = *response.add_nodes();
    machine.set_id(node.node_id());
    machine.set_name(node.name());
    machine.set_address(node.address());
    machine.set_zone(node.zone());
    machine.set_state(NodeStateName(node.state()));
    machine.set_alive(seat != nullptr ? seat->responds() : client::HasLiveServer(node, servers));
    machine.set_controller(SeatName(controllers, node.node_id()));
    SetMasterSeat(cluster, leaders, machine);
    machine.set_disks(client::ServersOfNode(node, servers).size());
  }
  return response;
}

absl::StatusOr<api::MayStopResponse> MayStop(Call& call, const api::MayStopRequest& request) {
  ASSIGN_OR_RETURN(const v1::ListNodesResponse cluster, call.ReadNodes());
  api::MayStopResponse response;
  if (cluster.nodes().empty()) {
    response.set_name(request.node());
    response.add_reasons("the store has no other ballastd");
    response.set_permanent(true);
    return response;
  }
  ASSIGN_OR_RETURN(v1::Node node, LookUpNode(cluster, request.node()));
  // A machine that has lost its disks has a new entry, and its old one would always get a yes.
  for (const v1::Node& other : ActiveNodes(cluster)) {
    if (node.state() != v1::NODE_STATE_ACTIVE && other.address() == node.address()) node = other;
  }
  const auto evidence = client::GatherStopEvidence(call.client, node.node_id(), call.cancel);
  for (const client::StopObstacle& obstacle : client::FindStopObstacles(evidence, node.node_id())) {
    response.add_reasons(obstacle.text);
    if (obstacle.kind == client::StopObstacle::Kind::kOnlyVoter) response.set_permanent(true);
  }
  response.set_name(node.name());
  response.set_may_stop(response.reasons().empty());
  return response;
}

api::NodeRemoval RemovalOf(const v1::Node& node, v1::NodeState state) {
  api::NodeRemoval removal;
  removal.set_id(node.node_id());
  removal.set_name(node.name());
  removal.set_state(NodeStateName(state));
  return removal;
}

absl::StatusOr<api::NodeRemoval> RemoveNode(Call& call, const api::RemoveNodeRequest& wanted) {
  ASSIGN_OR_RETURN(const v1::ListNodesResponse cluster, call.ReadNodes());
  ASSIGN_OR_RETURN(const v1::Node node, LookUpNode(cluster, wanted.node()));
  if (node.state() == v1::NODE_STATE_ACTIVE)
    RETURN_IF_ERROR(CheckNodeRemoval(call, cluster, node, wanted.force()));
  v1::SetNodeStateRequest request;
  request.set_node_id(node.node_id());
  request.set_state(v1::NODE_STATE_LEAVING);
  request.set_force(wanted.force());
  RETURN_IF_ERROR(call.AskController<v1::SetNodeStateResponse>(request).status());
  return RemovalOf(node, v1::NODE_STATE_LEAVING);
}

absl::StatusOr<std::string> ExplainRemoval(Call& call, const v1::ListNodesResponse& cluster,
                                           const v1::Node& node) {
  const client::CallControl brief{&call.cancel, client::RetryLimits{.total = kServerListLimit}};
  RemovalEvidence evidence;
  ASSIGN_OR_RETURN(evidence.servers, ListNodeServers(call));
  ASSIGN_OR_RETURN(const auto groups, call.client.maintenance().State(0, brief));
  for (const auto& group : groups) {
    absl::c_copy(group.maintenance.drains(), std::back_inserter(evidence.drains));
  }
  for (const v1::ServerStatus& disk : client::ServersOfNode(node, evidence.servers)) {
    if (disk.liveness() == v1::LIVENESS_ALIVE) continue;
    ASSIGN_OR_RETURN(evidence.costs[disk.server_id()],
                     call.client.maintenance().CheckRemoval(disk.server_id(), brief));
    if (evidence.costs[disk.server_id()].chunks_lost() > 0) {
      ASSIGN_OR_RETURN(evidence.forced_cost, CostOfNode(call, node, evidence.servers, brief));
    }
    break;  // each check reads all metadata, and the disks are removed in this order
  }
  ASSIGN_OR_RETURN(const auto shards, call.QueryShards());
  evidence.shards_migrate = !shards.moving().empty();
  evidence.has_seat = absl::c_linear_search(shards.controllers(), node.address());
  for (const uint32_t group : client::NodeGroups(cluster.layout())) {
    evidence.has_seat |= client::BelongsTo(cluster.layout(), shards, group, node.node_id());
  }
  return RemovalWaitsFor(node, evidence);
}

absl::Status WatchNodeRemoval(Call& call, const api::WatchNodeRemovalRequest& request,
                              Stream<api::NodeRemoval> stream) {
  std::string waits_for;
  SteadyTime explain_at = RealClock().SteadyNow() + kRemovalReportInterval;
  while (true) {
    v1::ListNodesResponse cluster;
    RETURN_IF_ERROR(call.Await(call.timeout, [&]() -> absl::Status {
      ASSIGN_OR_RETURN(cluster, call.ReadNodes());
      return absl::OkStatus();
    }));
    const v1::Node* const node = client::FindNode(cluster, request.id());
    if (node == nullptr)
      return absl::NotFoundError(absl::StrCat("there is no machine ", request.id()));
    if (node->state() == v1::NODE_STATE_ACTIVE)
      return absl::FailedPreconditionError(absl::StrCat(node->name(), " is not leaving"));
    api::NodeRemoval removal = RemovalOf(*node, node->state());
    if (node->state() == v1::NODE_STATE_REMOVED) return stream(removal);
    if (RealClock().SteadyNow() >= explain_at) {
      const absl::StatusOr<std::string> reason = ExplainRemoval(call, cluster, *node);
      if (IsRevokedError(reason.status())) return reason.status();
      waits_for = reason.value_or(absl::StrCat("the masters: ", reason.status().message()));
      explain_at = RealClock().SteadyNow() + kRemovalReportInterval;
    }
    if (!waits_for.empty()) removal.set_waits_for(waits_for);
    RETURN_IF_ERROR(stream(removal));
    if (call.cancel.WaitFor(kRemovalPoll)) return absl::CancelledError("cancelled");
  }
}

}  // namespace

void AddNodeMethods(Handlers& handlers) {
  handlers.Add(Invite, ListNodes, MayStop, RemoveNode, WatchNodeRemoval);
}

absl::Status AddMasterGroups(Call& call, api::GetStatusResponse& response) {
  ShardctlClient& controller = call.client.controller();
  ASSIGN_OR_RETURN(const auto cluster, controller.Call<v1::ListNodesResponse>(
                                           v1::ListNodesRequest(), kLayoutReadLimit));
  ASSIGN_OR_RETURN(const auto shards, controller.Query(v1::QueryRequest(), kLayoutReadLimit));
  *response.mutable_master_groups() = ReportMasterGroups(
      cluster, shards, response.settings().master_groups(), AskGroupLeaders(call, cluster, shards));
  return absl::OkStatus();
}

}  // namespace ballast::admin
