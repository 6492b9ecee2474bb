// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/admin/cluster_nodes.h"
#include "client/admin/secure.h"
#include "client/admin/verbs.h"
#include "client/cli/text_output.h"
#include "client/master/group_leader.h"
#include "common/base/status_macros.h"
#include "common/rpc/own_address.h"
#include "common/rpc/process_security.h"
#include "common/security/crypto.h"
#include "common/security/join_token.h"
#include "common/types/node_addresses.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kMoveLimit = absl::Seconds(30);
constexpr absl::Duration kServerListLimit = absl::Seconds(5);

struct InviteFlags {
  std::string host;
  absl::Duration valid = absl::Hours(1);
};

absl::StatusOr<v1::ListNodesResponse> ListNodes(Command& command) {
  auto nodes = command.client->controller().Call<v1::ListNodesResponse>(v1::ListNodesRequest());
  if (!absl::IsUnimplemented(nodes.status())) return nodes;
  return absl::FailedPreconditionError("the cluster runs an older release; upgrade it first");
}

absl::StatusOr<v1::ListServersResponse> ListNodeServers(Command& command) {
  return command.client->metadata().AskAnyGroup<v1::ListServersResponse>(
      v1::ListServersRequest(), {&command.cancel, RetryLimits{.total = kServerListLimit}});
}

std::vector<v1::Node> ActiveNodes(const v1::ListNodesResponse& cluster) {
  std::vector<v1::Node> active;
  absl::c_copy_if(cluster.nodes(), std::back_inserter(active),
                  [](const v1::Node& node) { return node.state() == v1::NODE_STATE_ACTIVE; });
  return active;
}

// OK once the cluster names the node's controller, master and live disks by its address.
absl::Status CheckMoved(Command& command, const v1::Node& node) {
  ShardctlClient& controller = command.client->controller();
  ASSIGN_OR_RETURN(const v1::QueryResponse current, controller.Query(v1::QueryRequest()));
  ASSIGN_OR_RETURN(const v1::ListServersResponse servers, ListNodeServers(command));
  const auto moved = [&](const v1::ServerStatus& server) {
    return server.liveness() != v1::LIVENESS_ALIVE ||
           HostOfAddress(server.address()) == HostOfAddress(node.address());
  };
  if (absl::c_linear_search(current.controllers(), node.address()) &&
      absl::c_linear_search(NodeGroupAddresses(current.configuration()),
                            WithPortOffset(node.address(), kMasterPortOffset)) &&
      absl::c_all_of(ServersOfNode(node, servers), moved)) {
    return absl::OkStatus();
  }
  return absl::UnavailableError(
      absl::StrCat("the node has not moved to ", node.address(), "; check its log"));
}

// Secures a store that only its own machine could reach so far, and opens it to others.
absl::Status OpenPrivateStore(Command& command, const InviteFlags& flags, bool secured) {
  std::string host = flags.host;
  if (host.empty()) {
    host = DefaultHost().value_or("");
  } else if (!IsOwnHost(absl::StrCat(host, ":1")) || host == "0.0.0.0" || host == "[::]") {
    return absl::FailedPreconditionError(absl::StrCat(
        "--address: ", host, " is not an address of this machine; give a host without a port"));
  }
  if (!secured) RETURN_IF_ERROR(SecureCluster(command, {}));
  std::vector<v1::Node> nodes;
  RETURN_IF_ERROR(AwaitOk(command, kMoveLimit, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ListNodesResponse cluster, ListNodes(command));
    nodes = ActiveNodes(cluster);
    return nodes.empty() ? absl::UnavailableError("the node has not registered; check its log")
                         : absl::OkStatus();
  }));
  v1::Node node = nodes.front();
  const bool moves = !flags.host.empty() || (!host.empty() && IsLoopbackAddress(node.address()));
  if (moves && WithHost(node.address(), host) != node.address()) {
    if (!IsLoopbackAddress(node.address())) {
      return absl::FailedPreconditionError(
          absl::StrCat("this node is already reached at ", node.address(),
                       "; to change that, restart it with --cluster-address"));
    }
    v1::UpdateNodeRequest request;
    request.set_node_id(node.node_id());
    request.set_address(WithHost(node.address(), host));
    ASSIGN_OR_RETURN(const auto updated,
                     command.client->controller().Call<v1::UpdateNodeResponse>(request));
    node = updated.node();
  }
  return AwaitOk(command, kMoveLimit, [&] { return CheckMoved(command, node); });
}

absl::Status RunInvite(Command& command, const InviteFlags& flags) {
  ASSIGN_OR_RETURN(const v1::ListNodesResponse cluster, ListNodes(command));
  const bool secured = cluster.mode() == v1::SECURITY_MODE_ENFORCED;
  if (!secured && command.client->cluster().accepts_anyone()) {
    return absl::FailedPreconditionError("the cluster is not secured; run 'ballast secure' first");
  }
  const std::vector<v1::Node> nodes = ActiveNodes(cluster);
  if (!secured || (nodes.size() == 1 && IsOwnHost(nodes.front().address()))) {
    RETURN_IF_ERROR(OpenPrivateStore(command, flags, secured));
  } else if (command.notes_wanted() && !flags.host.empty()) {
    Note("--address is ignored: it applies only to a store on one machine");
  }
  v1::CreateInvitationRequest request;
  request.set_secret(security::RandomBytes(security::kInvitationSecretBytes));
  request.set_valid_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(flags.valid)));
  ASSIGN_OR_RETURN(const auto invitation,
                   command.client->controller().Call<v1::CreateInvitationResponse>(request));
  v1::JoinToken token;
  *token.mutable_addresses() = invitation.controllers();
  token.set_secret(request.secret());
  ASSIGN_OR_RETURN(*token.mutable_authority_sha256(),
                   security::FingerprintOf(invitation.authority()));
  const std::string text = security::EncodeJoinToken(token);
  const nlohmann::json json = {{"token", text}, {"expires_unix_ms", invitation.expires_unix_ms()}};
  RETURN_IF_ERROR(
      PrintEither(command, json.dump(), absl::StrCat("ballastd --join ", text, " /srv/disk1\n")));
  if (command.notes_wanted() && !token.addresses().empty()) {
    Note(absl::StrCat("run this on the new machine within ", absl::FormatDuration(flags.valid),
                      ", with its own directories; it admits one machine, which must reach ",
                      token.addresses(0), " and the next ports"));
  }
  return absl::OkStatus();
}

const char* NodeStateName(v1::NodeState state) {
  if (state == v1::NODE_STATE_ACTIVE) return "active";
  return state == v1::NODE_STATE_LEAVING ? "leaving" : "removed";
}

const char* SeatName(const absl::StatusOr<v1::GetMembersResponse>& group, uint32_t node_id) {
  if (!group.ok()) return "unknown";
  const v1::GroupMember* const member = FindMember(*group, node_id);
  if (member == nullptr) return "none";
  if (group->node_id() == node_id) return "leader";
  return member->voter() ? "voter" : "learner";
}

absl::Status RunNodeList(Command& command, bool with_removed) {
  ASSIGN_OR_RETURN(const v1::ListNodesResponse cluster, ListNodes(command));
  ASSIGN_OR_RETURN(const auto current, command.client->controller().Query(v1::QueryRequest()));
  const v1::ListServersResponse servers =
      ListNodeServers(command).value_or(v1::ListServersResponse());
  ChannelPool channels;
  const std::string& cluster_id = command.client->cluster().cluster_id();
  const auto controllers =
      GroupLeader(channels, cluster_id)
          .Members({current.controllers().begin(), current.controllers().end()});
  const auto masters =
      GroupLeader(channels, cluster_id).Members(NodeGroupAddresses(current.configuration()));

  Table table(std::vector(9, Table::Align::kLeft));
  table.Row({"id", "name", "address", "zone", "state", "alive", "controller", "master", "disks"});
  nlohmann::json all = nlohmann::json::array();
  for (const v1::Node& node : cluster.nodes()) {
    if (node.state() == v1::NODE_STATE_REMOVED && !with_removed) continue;
    // A group's leader notices silence sooner than the heartbeats do.
    const v1::GroupMember* const seat =
        controllers.ok() ? FindMember(*controllers, node.node_id()) : nullptr;
    const bool alive = seat != nullptr ? seat->responds() : HasLiveServer(node, servers);
    const size_t disks = ServersOfNode(node, servers).size();
    table.Row({absl::StrCat(node.node_id()), node.name(), node.address(), node.zone(),
               NodeStateName(node.state()), alive ? "yes" : "NO",
               SeatName(controllers, node.node_id()), SeatName(masters, node.node_id()),
               absl::StrCat(disks)});
    all.push_back({{"id", node.node_id()},
                   {"name", node.name()},
                   {"address", node.address()},
                   {"zone", node.zone()},
                   {"state", NodeStateName(node.state())},
                   {"alive", alive},
                   {"controller", SeatName(controllers, node.node_id())},
                   {"master", SeatName(masters, node.node_id())},
                   {"disks", disks}});
  }
  return PrintEither(
      command, nlohmann::json{{"nodes", all}}.dump(),
      all.empty() ? "no nodes are registered; 'ballast invite' makes a ballastd the first one\n"
                  : table.ToString());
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
      absl::StrCat("there is no node '", what, "'; see 'ballast node list'"));
}

// Refuses a removal that could not finish, or would lose data.
absl::Status CheckNodeRemoval(Command& command, const v1::Node& node) {
  ASSIGN_OR_RETURN(const v1::ListServersResponse servers, ListNodeServers(command));
  ASSIGN_OR_RETURN(const v1::Registry registry, command.client->Registry(&command.cancel));
  if (HasLiveServer(node, servers)) {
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
  for (const v1::ServerStatus& server : ServersOfNode(node, servers)) {
    ASSIGN_OR_RETURN(
        const v1::CheckRemovalResponse cost,
        command.client->maintenance().CheckRemoval(server.server_id(), command.control()));
    if (cost.chunks_lost() > 0) {
      return absl::FailedPreconditionError(absl::StrCat(
          node.name(), " is down and holds the last copy of parts of ", cost.objects_lost(),
          " objects: start it, or use --force to accept their loss"));
    }
  }
  return absl::OkStatus();
}

absl::Status RunNodeRemove(Command& command, const std::string& what) {
  ASSIGN_OR_RETURN(const v1::ListNodesResponse cluster, ListNodes(command));
  ASSIGN_OR_RETURN(const v1::Node node, LookUpNode(cluster, what));
  if (node.state() == v1::NODE_STATE_ACTIVE && !command.options.force) {
    RETURN_IF_ERROR(CheckNodeRemoval(command, node));
  }
  v1::SetNodeStateRequest request;
  request.set_node_id(node.node_id());
  request.set_state(v1::NODE_STATE_LEAVING);
  request.set_force(command.options.force);
  RETURN_IF_ERROR(command.client->controller().Call<v1::SetNodeStateResponse>(request).status());
  if (!command.options.no_wait) {
    if (command.notes_wanted()) Note("moving its data and votes; this continues if you interrupt");
    RETURN_IF_ERROR(AwaitOk(command, command.options.timeout, [&]() -> absl::Status {
      const absl::StatusOr<v1::ListNodesResponse> now = ListNodes(command);
      if (IsRevokedError(now.status())) return absl::OkStatus();  // it was this machine
      RETURN_IF_ERROR(now.status());
      const v1::Node* const current = FindNode(*now, node.node_id());
      if (current == nullptr || current->state() == v1::NODE_STATE_REMOVED) return absl::OkStatus();
      return absl::UnavailableError(
          absl::StrCat(node.name(), " is still leaving; 'ballast status' shows what remains"));
    }));
  }
  const char* const state = command.options.no_wait ? "leaving" : "removed";
  return PrintEither(
      command,
      nlohmann::json{{"id", node.node_id()}, {"name", node.name()}, {"state", state}}.dump(),
      absl::StrCat(node.name(), ": ", state,
                   command.options.no_wait ? "; 'ballast node list' shows when it is gone\n"
                                           : " and locked out; erase its disks\n"));
}

}  // namespace

void AddNodeVerbs(Verbs& verbs) {
  const auto invite = std::make_shared<InviteFlags>();
  verbs
      .Add(
          "invite", "Print the command that adds a machine to the cluster",
          [invite](Command& command) { return RunInvite(command, *invite); },
          [invite](const std::set<std::string>&) {
            return invite->valid < absl::Seconds(1) || invite->valid > absl::Hours(24 * 7)
                       ? Misuse("--valid must be between 1s and 168h")
                       : absl::OkStatus();
          })
      .String("--address", &invite->host,
              "At the first invitation, the host name or IP address at which other machines reach "
              "this one (default: that of the default route)")
      .Environment("")
      .Duration("--valid", &invite->valid, "Time until the token expires, at most 168h")
      .Environment("")
      .Footer(
          "On a single-machine store, the first invitation enables mutual TLS and opens the "
          "cluster ports to the network, without downtime.\nExample: ballast invite");

  verbs.Add("node", "List and remove the machines of a cluster of ballastd");
  const auto all = std::make_shared<bool>(false);
  verbs
      .Add("node list", "List the machines, their state and their votes",
           [all](Command& command) { return RunNodeList(command, *all); })
      .Bool("--all", all.get(), "Include removed nodes")
      .Environment("")
      .Footer("Example: ballast node list");
  const auto what = std::make_shared<std::string>();
  verbs
      .Add("node remove", "Move a machine's data and votes to the others, and lock it out",
           [what](Command& command) { return RunNodeRemove(command, *what); })
      .Positional("NODE", what.get(), "Name or id, as shown by 'node list'")
      .Bool("--force", &verbs.options.force,
            "Do not wait for its data to move, even if some is lost")
      .Environment("")
      .Bool("--no-wait", &verbs.options.no_wait, "Return at once; the removal continues")
      .Environment("")
      .Footer(
          "The node may be running or dead. This cannot be undone.\nExample: ballast node remove "
          "storage2");
}

}  // namespace ballast::client
