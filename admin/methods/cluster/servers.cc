// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/cluster/methods.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "admin/methods/call.h"
#include "admin/methods/identity/identity_plan.h"
#include "admin/reports/cluster_reports.h"
#include "admin/views.h"
#include "catalog/buckets/bucket.h"
#include "catalog/documents/undo_window_text.h"
#include "client/admin/disk_states.h"
#include "client/admin/server_names.h"
#include "client/credentials.h"
#include "client/health/classes.h"
#include "client/health/findings.h"
#include "client/health/new_objects.h"
#include "client/public/cluster_status.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/unary_call.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "protos/admin_cluster.pb.h"
#include "protos/cluster_service.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/master_status.pb.h"
#include "protos/node_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
namespace {

constexpr absl::Duration kErasureLimitMin = absl::Seconds(30);

std::string WithoutFinalSlash(const v1::Registry& registry, const std::string& what) {
  const std::string bare(absl::StripSuffix(what, "/"));
  return client::MatchServers(registry, what).empty() &&
                 !client::MatchServers(registry, bare).empty()
             ? bare
             : what;
}

// For NODE:/path where the node's name is not its zone: the same with the node's host.
std::string WithHostOfNode(Call& call, const std::string& what) {
  const size_t colon = what.find(":/");
  if (colon == std::string::npos) return what;
  const auto listed = call.ReadNodes();
  if (!listed.ok()) return what;
  for (const v1::Node& node : listed->nodes()) {
    if (node.state() != v1::NODE_STATE_REMOVED && node.name() == what.substr(0, colon)) {
      return absl::StrCat(HostOfAddress(node.address()), what.substr(colon));
    }
  }
  return what;
}

// The chunk server that `what` names, with its predecessors. NOT_FOUND for no match or an ambiguous one.
absl::StatusOr<client::NamedServers> LookUpServers(Call& call, const v1::Registry& registry,
                                                   const std::string& what) {
  if (what.empty()) {
    return absl::NotFoundError(
        "no chunk server matches ''; 'ballast disk list' lists ids and addresses");
  }
  std::string name = WithoutFinalSlash(registry, what);
  if (client::MatchServers(registry, name).empty())
    name = WithoutFinalSlash(registry, WithHostOfNode(call, what));
  std::set<std::string> running_ids;
  if (client::MatchServers(registry, name).size() > 1) {
    ASSIGN_OR_RETURN(const client::ClusterStatus status, call.client.Status(&call.cancel));
    // One that has not reported yet may be running.
    for (const client::DiskState& disk : client::DiskStates(status)) {
      if (!disk.lost()) running_ids.insert(disk.server_id);
    }
  }
  return client::ChooseServers(registry, running_ids, name);
}

// A node lists a removed disk until it has moved the metadata away and erased the keys.
absl::Status CheckDiskIsReleased(Call& call, const std::string& node,
                                 const v1::NodeStorageStatus::Disk& removed) {
  ASSIGN_OR_RETURN(const client::ClusterStatus status, call.client.Status(&call.cancel));
  const auto is_removed = [&](const v1::NodeStorageStatus::Disk& disk) {
    return disk.path() == removed.path() &&
           (disk.server_id().empty() || disk.server_id() == removed.server_id());
  };
  for (const client::MemberStatus& member : status.members) {
    if (member.address == node && member.status.ok() &&
        absl::c_none_of(member.status->node_storage().disks(), is_removed)) {
      return absl::OkStatus();
    }
  }
  return absl::UnavailableError("the disk is still in use");
}

// Waits until each of the removed servers that was a working disk of a ballastd in the status `before`
// has lost its keys and backups. FAILED_PRECONDITION: that did not happen in time.
absl::Status AwaitKeysErased(Call& call, const client::ClusterStatus& before,
                             const std::vector<v1::RegisteredServer>& removed) {
  for (const client::MemberStatus& member : before.members) {
    if (!member.status.ok()) continue;
    for (const v1::NodeStorageStatus::Disk& disk : member.status->node_storage().disks()) {
      const auto server = absl::c_find_if(
          removed, [&](const auto& one) { return one.server_id() == disk.server_id(); });
      if (server == removed.end() || !disk.problem().empty()) continue;
      const auto check = [&] { return CheckDiskIsReleased(call, member.address, disk); };
      if (call.Await(std::max(call.timeout, kErasureLimitMin), check).ok()) continue;
      return absl::FailedPreconditionError(absl::StrCat(
          client::QualifiedName(before.registry, *server),
          " is removed, but still holds the store's keys; see the log of its machine, and if the "
          "disk leaves before 'security' is gone from it, run 'ballast secure --rotate'"));
    }
  }
  return absl::OkStatus();
}

absl::Status RefuseForLoss(const std::vector<std::string>& names,
                           const v1::CheckRemovalResponse& cost) {
  return absl::FailedPreconditionError(
      absl::StrCat(absl::StrJoin(names, ", "), names.size() == 1 ? " holds" : " hold",
                   " the last copy of ", client::Quantity(cost.chunks_lost(), "chunk", "chunks"),
                   " of ", LostObjectsText(cost), " (", client::LostKeysText(cost), "): start ",
                   names.size() == 1 ? "it" : "them", ", or use --force to accept their loss"));
}

// Fails unless the server can go without --force.
absl::Status CheckCost(const std::string& name, const v1::CheckRemovalResponse& cost, bool lives) {
  if (cost.chunks_lost() > 0) return RefuseForLoss({name}, cost);
  if (cost.shards_unsettled() > 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("the contents of ", name,
                     " are not known yet: some disks have not reported; try again soon"));
  }
  if (lives && cost.chunks_short() > 0) {
    return absl::FailedPreconditionError(
        absl::StrCat(name, " is alive, and ", cost.chunks_short(),
                     " chunks would have fewer copies than configured: run 'ballast disk drain ",
                     name, "' first"));
  }
  return absl::OkStatus();
}

// Fails if removing `servers` leaves a ballastd without a disk that holds its metadata.
absl::Status CheckMetadataStays(const client::ClusterStatus& status,
                                const std::vector<v1::RegisteredServer>& servers) {
  std::set<std::string> removing;
  for (const v1::RegisteredServer& server : servers) removing.insert(server.server_id());
  std::set<std::string> removed;
  for (const v1::RegisteredServer& server : status.registry.servers()) {
    if (server.state() == v1::SERVER_STATE_REMOVED) removed.insert(server.server_id());
  }
  for (const client::MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    std::string leaving;
    bool stays = false;
    for (const v1::NodeStorageStatus::Disk& disk : member.status->node_storage().disks()) {
      if (removing.contains(disk.server_id()) && disk.problem().empty() &&
          HasOnlyIncompleteCopies(member.status->node_storage())) {
        return absl::FailedPreconditionError(
            absl::StrCat(client::Machines(status).NameOfDisk(member.address, disk),
                         " is still needed, because no other disk has both the metadata and the "
                         "keys; see 'ballast status'"));
      }
      if (!HoldsCurrentMetadata(disk) || removed.contains(disk.server_id())) continue;
      if (removing.contains(disk.server_id())) {
        leaving = client::Machines(status).NameOfDisk(member.address, disk);
      } else {
        stays = true;
      }
    }
    if (!leaving.empty() && !stays) {
      return absl::FailedPreconditionError(
          absl::StrCat(leaving,
                       " holds the last copy of the metadata; first move it to another disk: "
                       "ballast disk drain ",
                       ShellWord(leaving)));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<api::ListServersResponse> ListServers(Call& call,
                                                     const api::ListServersRequest& request) {
  client::ClusterStatus status;
  if (request.registered_only()) {
    ASSIGN_OR_RETURN(status.registry, call.client.Registry(&call.cancel));
    status.servers = std::vector<v1::ServerStatus>();
  } else {
    ASSIGN_OR_RETURN(status, call.client.Status(&call.cancel));
  }
  return ServersResponse(status, request.removed());
}

absl::StatusOr<v1::RegisteredServer> SetServerState(Call& call, const std::string& id,
                                                    v1::ServerState state) {
  v1::SetServerStateRequest request;
  request.set_server_id(id);
  request.set_state(state);
  ASSIGN_OR_RETURN(const auto response, call.client.controller().SetServerState(request));
  return response.server();
}

// A master that has just started waits three heartbeat intervals for a missing server, and cannot
// judge a removal before. Updates `status` until that is over for `server`.
absl::Status AwaitLiveness(Call& call, const v1::RegisteredServer& server,
                           client::ClusterStatus& status,
                           Stream<api::RemoveServersResponse> stream) {
  const auto is_unheard = [&](const v1::ServerStatus& other) {
    return other.server_id() == server.server_id() && other.liveness() == v1::LIVENESS_UNKNOWN;
  };
  if (absl::c_none_of(*status.servers, is_unheard)) return absl::OkStatus();
  api::RemoveServersResponse waiting;
  waiting.set_waiting("waiting for the master to declare the server dead");
  RETURN_IF_ERROR(stream(waiting));
  const absl::Duration interval =
      absl::Milliseconds(status.registry.settings().heartbeat_interval_ms());
  const SteadyTime deadline = RealClock().SteadyNow() + std::min(call.timeout, interval * 10);
  while (absl::c_any_of(*status.servers, is_unheard) && RealClock().SteadyNow() < deadline &&
         !call.cancel.WaitFor(interval / 10)) {
    ASSIGN_OR_RETURN(status, call.client.Status(&call.cancel));
    RETURN_IF_ERROR(status.servers.status());
  }
  return absl::OkStatus();
}

bool IsWorking(const client::ClusterStatus& status, const std::string& id) {
  const auto lives = [&](const v1::ServerStatus& server) {
    return server.server_id() == id && server.liveness() != v1::LIVENESS_DEAD;
  };
  const auto failed = [&](const client::DiskState& disk) {
    return disk.server_id == id && disk.lost();
  };
  return absl::c_any_of(*status.servers, lives) &&
         absl::c_none_of(client::DiskStates(status), failed);
}

absl::Status RemoveServers(Call& call, const api::RemoveServersRequest& request,
                           Stream<api::RemoveServersResponse> stream) {
  if (request.servers().empty()) return InvalidArgument("'servers' is empty");
  ASSIGN_OR_RETURN(client::ClusterStatus status, call.client.Status(&call.cancel));
  RETURN_IF_ERROR(status.servers.status());
  std::vector<v1::RegisteredServer> servers;  // all are known before any is removed
  for (const std::string& what : request.servers()) {
    ASSIGN_OR_RETURN(const client::NamedServers named, LookUpServers(call, status.registry, what));
    if (named.replaced.empty()) servers.push_back(named.current);
    servers.insert(servers.end(), named.replaced.begin(), named.replaced.end());
  }
  RETURN_IF_ERROR(CheckMetadataStays(status, servers));
  std::vector<std::string> ids;
  std::vector<std::string> names;
  for (const v1::RegisteredServer& server : servers) {
    if (!request.force()) RETURN_IF_ERROR(AwaitLiveness(call, server, status, stream));
    ids.push_back(server.server_id());
    names.push_back(client::QualifiedName(status.registry, server));
  }
  // The sum of their single losses would count an object several times, or not at all.
  client::MaintenanceClient& masters = call.client.maintenance();
  ASSIGN_OR_RETURN(const auto together,
                   masters.CheckRemoval(absl::StrJoin(ids, ","), call.control()));
  if (together.chunks_lost() > 0 && !request.force()) return RefuseForLoss(names, together);
  for (const v1::RegisteredServer& server : servers) {
    api::RemoveServersResponse removed;
    removed.set_server_id(server.server_id());
    removed.set_name(client::QualifiedName(status.registry, server));
    *removed.mutable_cost() = together;
    if (!request.force()) {
      if (servers.size() > 1) {
        ASSIGN_OR_RETURN(*removed.mutable_cost(),
                         masters.CheckRemoval(server.server_id(), call.control()));
      }
      RETURN_IF_ERROR(
          CheckCost(removed.name(), removed.cost(), IsWorking(status, server.server_id())));
    }
    RETURN_IF_ERROR(SetServerState(call, server.server_id(), v1::SERVER_STATE_REMOVED).status());
    RETURN_IF_ERROR(stream(removed));
  }
  return AwaitKeysErased(call, status, servers);
}

absl::StatusOr<api::ChangedServers> SetStates(
    Call& call, const google::protobuf::RepeatedPtrField<std::string>& names,
    v1::ServerState state) {
  if (names.empty()) return InvalidArgument("'servers' is empty");
  ASSIGN_OR_RETURN(const v1::Registry registry, call.client.Registry(&call.cancel));
  api::ChangedServers changed;  // all are known before any is changed
  for (const std::string& what : names) {
    ASSIGN_OR_RETURN(*changed.add_servers(), LookUpServer(call, registry, what));
  }
  for (v1::RegisteredServer& server : *changed.mutable_servers()) {
    ASSIGN_OR_RETURN(server, SetServerState(call, server.server_id(), state));
  }
  return changed;
}

// Empty if the remaining disks take all copies of new objects.
std::string DrainWarning(const absl::StatusOr<client::ClusterStatus>& status) {
  constexpr char kUnknown[] =
      "cannot tell whether new objects still get all their copies; see 'ballast status'";
  if (!status.ok() || !status->controller.ok() || !status->servers.ok()) return kUnknown;
  const std::vector<client::DiskState> disks = client::DiskStates(*status);
  const size_t copies = client::PredictNewObjects(*status, disks, {}).copies;
  const v1::Settings& settings = status->registry.settings();
  if (copies >= settings.default_replicas()) return "";
  if (!client::StartingText(disks).empty()) return kUnknown;
  return absl::StrCat(copies < settings.min_replicas()
                          ? "too few disks can now take new objects"
                          : absl::StrCat("new objects now get ", copies, " of ",
                                         settings.default_replicas(), " copies"),
                      "; add a disk, or end the drain with 'ballast disk undrain'");
}

absl::StatusOr<api::ChangedServers> DrainServers(Call& call,
                                                 const api::DrainServersRequest& request) {
  ASSIGN_OR_RETURN(api::ChangedServers changed,
                   SetStates(call, request.servers(), v1::SERVER_STATE_DRAINING));
  const absl::StatusOr<client::ClusterStatus> status = call.client.Status(&call.cancel);
  if (const std::string warning = DrainWarning(status); !warning.empty())
    changed.add_warnings(warning);
  if (!status.ok()) return changed;
  for (const v1::Finding& finding : client::AssessClasses(*status, {})) {
    changed.add_warnings(client::FindingLine(finding));
  }
  return changed;
}

absl::StatusOr<api::ChangedServers> UndrainServers(Call& call,
                                                   const api::UndrainServersRequest& request) {
  return SetStates(call, request.servers(), v1::SERVER_STATE_ACTIVE);
}

absl::StatusOr<v1::FreeDoomedResponse> ReclaimSpace(Call& call,
                                                    const api::ReclaimSpaceRequest& request) {
  if (!request.has_retained()) {
    if (request.has_bucket()) return absl::InvalidArgumentError("--bucket needs --retained");
    return call.client.maintenance().FreeDoomed(call.control());
  }
  if (call.reach != Reach::kStore) return StoreKeyDenied();
  const s3::UndoWindow age_ms = s3::ParseUndoWindow(request.retained()).value_or(s3::UndoWindow());
  if (!age_ms.has_value())
    return absl::InvalidArgumentError("--retained needs an age of up to 366d, such as 30d, or 0");
  if (request.has_bucket()) RETURN_IF_ERROR(s3::CheckBucketName(request.bucket()));
  v1::FreeDoomedRequest end;
  end.set_retained_age_ms(*age_ms);
  end.set_retained_bucket(request.bucket());
  RETURN_IF_ERROR(
      call.client.metadata().AskGroups<v1::FreeDoomedResponse>(end, call.control()).status());
  return v1::FreeDoomedResponse();
}

absl::StatusOr<v1::AddDiskResponse> AddDisk(Call& call, const api::AddDiskRequest& request) {
  const auto local = absl::c_find_if(call.controllers,
                                     [](const std::string& address) { return IsOwnHost(address); });
  if (local == call.controllers.end()) {
    return absl::FailedPreconditionError(
        "run this on the machine that has the disk, with that machine's address in --cluster");
  }
  v1::AddDiskRequest add;
  add.set_path(request.path());
  add.set_force(request.force());
  auto added = CallServer<v1::AddDiskResponse>(*client::MakeLocalChannel(*local), call.cluster_id(),
                                               add, call.timeout);
  if (absl::IsUnimplemented(added.status()))
    return absl::FailedPreconditionError(absl::StrCat(*local, " is not a ballastd"));
  if (absl::IsUnauthenticated(added.status()))
    return absl::PermissionDeniedError("only root and the user of ballastd can add a disk");
  return added;
}

}  // namespace

void AddServerMethods(Handlers& handlers) {
  handlers.Add(ListServers, RemoveServers, DrainServers, UndrainServers, ReclaimSpace, AddDisk);
}

absl::StatusOr<v1::RegisteredServer> LookUpServer(Call& call, const v1::Registry& registry,
                                                  const std::string& what) {
  ASSIGN_OR_RETURN(const client::NamedServers named, LookUpServers(call, registry, what));
  return named.current;
}

}  // namespace ballast::admin
