// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "admin/methods/call.h"
#include "admin/views.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "client/admin/maintenance_client.h"
#include "client/health/cluster_nodes.h"
#include "client/health/protection.h"
#include "client/master/group_leader.h"
#include "client/public/cancellation.h"
#include "client/public/cluster_status.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/unary_call.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "protos/admin_machines.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/pool_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
namespace {

using MemberChange = v1::ChangeMembersRequest;

// A group without a leader, or a process that is starting, responds within seconds.
constexpr absl::Duration kMemberWait = absl::Seconds(10);
constexpr absl::Duration kSpareCallTimeout = absl::Seconds(2);

// Calls to the leader of one group, repeated while the errors are transient.
class MemberCalls {
 public:
  MemberCalls(Call& call, uint32_t group)
      : call_(call), group_(group), leader_(channels_, call.cluster_id()) {}

  absl::Status Change(MemberChange::Change change, const api::ChangeMemberRequest& member) {
    MemberChange request;
    request.set_change(change);
    request.set_node_id(member.node_id());
    request.set_address(member.address());
    return call_.Await(call_.timeout, [&] {
      const absl::Status found = Members().status();
      return found.ok() ? leader_.Change(request) : found;
    });
  }

  // Whether the process at the address is the node that is to be added.
  absl::Status CheckSpare(const api::ChangeMemberRequest& member) {
    return call_.Await(std::min(call_.timeout, kMemberWait), [&]() -> absl::Status {
      const auto spare = Ask<v1::GetMembersResponse>(member.address(), v1::GetMembersRequest());
      if (!spare.ok()) {
        return absl::Status(spare.status().code(), absl::StrCat("cannot add ", member.address(),
                                                                ": ", spare.status().message()));
      }
      if (spare->node_id() != member.node_id() || spare->group_id() != group_) {
        return InvalidArgument(absl::StrCat(member.address(), " is node ", spare->node_id(), " of ",
                                            spare->group_id() == 0
                                                ? std::string("the shard controllers")
                                                : absl::StrCat("group ", spare->group_id())));
      }
      return CheckShardCount(member.address());
    });
  }

  absl::StatusOr<v1::GetMembersResponse> List() {
    v1::GetMembersResponse group;
    RETURN_IF_ERROR(call_.Await(std::min(call_.timeout, kMemberWait), [&] {
      const auto members = Members();
      if (members.ok()) group = *members;
      return members.status();
    }));
    return group;
  }

 private:
  template <typename Response, typename Request>
  absl::StatusOr<Response> Ask(const std::string& address, const Request& request) {
    return CallServer<Response>(*channels_.Get(address), call_.cluster_id(), request,
                                kSpareCallTimeout);
  }

  // A controller with another count would compute other configurations from the same log.
  absl::Status CheckShardCount(const std::string& address) {
    if (group_ != 0) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto spare,
                     Ask<v1::GetClusterResponse>(address, v1::GetClusterRequest()));
    const uint32_t shards = call_.client.cluster().shard_count();
    if (spare.shard_count() == shards) return absl::OkStatus();
    return InvalidArgument(absl::StrCat(address, " must be formatted with --shards ", shards));
  }

  absl::StatusOr<v1::GetMembersResponse> Members() {
    ASSIGN_OR_RETURN(const auto cluster, call_.QueryShards());
    std::vector<std::string> addresses;
    if (group_ == 0) {
      addresses = call_.controllers;
      addresses.insert(addresses.end(), cluster.controllers().begin(), cluster.controllers().end());
    } else {
      addresses = client::GroupAddresses(cluster.configuration(), group_);
    }
    if (addresses.empty()) return absl::NotFoundError(absl::StrCat("there is no group ", group_));
    return leader_.Members(addresses);
  }

  Call& call_;
  const uint32_t group_;
  ChannelPool channels_;
  client::GroupLeader leader_;
};

absl::StatusOr<v1::GetMembersResponse> ListMembers(Call& call,
                                                   const api::ListMembersRequest& request) {
  return MemberCalls(call, request.group()).List();
}

absl::StatusOr<v1::GetMembersResponse> ChangeMember(Call& call,
                                                    const api::ChangeMemberRequest& request) {
  if (request.change() == MemberChange::CHANGE_UNSPECIFIED || request.node_id() == 0)
    return InvalidArgument("'change' and 'node_id' are required");
  MemberCalls calls(call, request.group());
  const bool adds = request.change() == MemberChange::CHANGE_ADD_LEARNER;
  if (adds) {
    RETURN_IF_ERROR(ValidateAddress(request.address()));
    RETURN_IF_ERROR(calls.CheckSpare(request));
  }
  RETURN_IF_ERROR(calls.Change(request.change(), request));
  if (adds && !request.learner())
    RETURN_IF_ERROR(calls.Change(MemberChange::CHANGE_PROMOTE, request));
  return calls.List();
}

using ServerList = google::protobuf::RepeatedPtrField<std::string>;

absl::StatusOr<v1::Pool> ReadPool(Call& call, const std::string& name) {
  v1::GetPoolRequest request;
  request.set_name(name);
  ASSIGN_OR_RETURN(const auto response, call.AskController<v1::GetPoolResponse>(request));
  return response.pool();
}

// The same change for each server; returns the pool as it is then.
absl::StatusOr<v1::Pool> PutEach(Call& call, v1::PutPoolServerRequest request,
                                 const ServerList& servers) {
  if (servers.empty()) return InvalidArgument("'servers' is empty");
  v1::PutPoolServerResponse response;
  for (const std::string& server : servers) {
    request.set_id(server);
    ASSIGN_OR_RETURN(response, call.client.controller().PutPoolServer(request));
  }
  return response.pool();
}

// A misspelled name must not add a server.
absl::StatusOr<v1::Pool> SetDraining(Call& call, const std::string& name, const ServerList& servers,
                                     bool draining) {
  ASSIGN_OR_RETURN(const v1::Pool pool, ReadPool(call, name));
  for (const std::string& id : servers) {
    if (absl::c_none_of(pool.servers(),
                        [&](const v1::PoolServer& server) { return server.id() == id; })) {
      return absl::NotFoundError(absl::StrCat("pool '", name, "' has no server '", id, "'"));
    }
  }
  v1::PutPoolServerRequest request;
  request.set_pool(name);
  request.set_draining(draining);
  return PutEach(call, request, servers);
}

absl::StatusOr<v1::Pool> CreatePool(Call& call, const api::CreatePoolRequest& wanted) {
  v1::CreatePoolRequest request;
  request.set_name(wanted.pool());
  request.set_points_per_weight(wanted.points_per_weight());
  ASSIGN_OR_RETURN(const auto response, call.client.controller().CreatePool(request));
  return response.pool();
}

absl::StatusOr<v1::DeletePoolResponse> DeletePool(Call& call,
                                                  const api::DeletePoolRequest& wanted) {
  v1::DeletePoolRequest request;
  request.set_name(wanted.pool());
  return call.client.controller().DeletePool(request);
}

absl::StatusOr<v1::ListPoolsResponse> ListPools(Call& call, const api::ListPoolsRequest&) {
  return call.AskController<v1::ListPoolsResponse>(v1::ListPoolsRequest());
}

absl::StatusOr<v1::Pool> GetPool(Call& call, const api::GetPoolRequest& request) {
  return ReadPool(call, request.pool());
}

absl::StatusOr<v1::Pool> AddPoolServers(Call& call, const api::AddPoolServersRequest& wanted) {
  v1::PutPoolServerRequest request;
  request.set_pool(wanted.pool());
  if (wanted.has_weight()) request.set_weight(wanted.weight());
  return PutEach(call, request, wanted.servers());
}

absl::StatusOr<v1::Pool> RemovePoolServers(Call& call,
                                           const api::RemovePoolServersRequest& wanted) {
  if (wanted.servers().empty()) return InvalidArgument("'servers' is empty");
  v1::RemovePoolServerRequest request;
  request.set_pool(wanted.pool());
  v1::RemovePoolServerResponse response;
  for (const std::string& server : wanted.servers()) {
    request.set_id(server);
    ASSIGN_OR_RETURN(response, call.client.controller().RemovePoolServer(request));
  }
  return response.pool();
}

absl::StatusOr<v1::Pool> DrainPoolServers(Call& call, const api::DrainPoolServersRequest& request) {
  return SetDraining(call, request.pool(), request.servers(), true);
}

absl::StatusOr<v1::Pool> UndrainPoolServers(Call& call,
                                            const api::UndrainPoolServersRequest& request) {
  return SetDraining(call, request.pool(), request.servers(), false);
}

absl::StatusOr<api::RouteKeysResponse> RouteKeys(Call& call, const api::RouteKeysRequest& wanted) {
  constexpr int kKeysMax = 1000;
  if (wanted.keys_size() > kKeysMax)
    return InvalidArgument("at most 1000 keys can be routed at once");
  v1::RouteRequest request;
  request.set_pool(wanted.pool());
  request.set_count(wanted.count());
  api::RouteKeysResponse response;
  for (const std::string& key : wanted.keys()) {
    request.set_key(key);
    ASSIGN_OR_RETURN(*response.add_routes(), call.AskController<v1::RouteResponse>(request));
  }
  return response;
}

// A group without a leader has one again within seconds.
constexpr absl::Duration kGroupWait = absl::Seconds(5);

constexpr int kJoiningMastersMax = 16;  // bounds the probes; the controller checks the exact number

// Shards that are given to a group which is not there would wait for it. New masters may take a moment.
absl::Status CheckAnswers(Call& call, const v1::GroupInfo& group) {
  constexpr absl::Duration kLookEvery = absl::Milliseconds(250);
  const SteadyTime begin = client::RealPacer().Now();
  while (true) {
    absl::Status silent;
    for (const client::MemberStatus& master : call.client.AskGroup(group, &call.cancel)) {
      if (!master.status.ok()) {
        silent = absl::UnavailableError(
            absl::StrCat("the master at ", master.address, " does not respond (",
                         master.status.status().message(), "): start it first, or use --force"));
      } else if (master.status->group_id() != group.group_id()) {
        return absl::FailedPreconditionError(absl::StrCat(
            "the master at ", master.address, " belongs to group ", master.status->group_id()));
      }
    }
    if (silent.ok() || call.cancel.cancelled() || client::RealPacer().Now() - begin >= kGroupWait) {
      return silent;
    }
    client::RealPacer().Wait(kLookEvery, &call.cancel);
  }
}

absl::StatusOr<api::ShardMap> GetShardMap(Call& call, const api::GetShardMapRequest& request) {
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, call.QueryShards());
  const auto count = static_cast<uint32_t>(cluster.configuration().shard_owner_size());
  for (const uint32_t shard : request.shards()) {
    if (shard >= count && count > 0)
      return InvalidArgument(absl::StrCat("shards are numbered 0 to ", count - 1, ", not ", shard));
  }
  return ShardMapOf(cluster, {request.shards().begin(), request.shards().end()});
}

template <typename Response, typename Request>
absl::StatusOr<api::ShardChange> ChangeShards(Call& call, const Request& request) {
  ASSIGN_OR_RETURN(const Response response, call.AskController<Response>(request));
  api::ShardChange change;
  change.set_config_version(response.configuration().version());
  return change;
}

absl::StatusOr<api::ShardChange> JoinGroup(Call& call, const api::JoinGroupRequest& wanted) {
  if (!wanted.force()) {
    ASSIGN_OR_RETURN(const v1::QueryResponse cluster, call.QueryShards());
    for (const v1::MasterAddress& master : wanted.group().masters())
      RETURN_IF_ERROR(ValidateAddress(master.address()));
    if (wanted.group().masters_size() > kJoiningMastersMax)
      return InvalidArgument("a group has 1, 3 or 5 masters");
    if (client::GroupAddresses(cluster.configuration(), wanted.group().group_id()).empty())
      RETURN_IF_ERROR(CheckAnswers(call, wanted.group()));
  }
  v1::JoinRequest request;
  *request.mutable_group() = wanted.group();
  RETURN_IF_ERROR(client::CompressIfNew(call.client));
  return ChangeShards<v1::JoinResponse>(call, request);
}

absl::StatusOr<api::ShardChange> RemoveGroup(Call& call, const api::RemoveGroupRequest& wanted) {
  v1::LeaveRequest request;
  request.set_group_id(wanted.group());
  return ChangeShards<v1::LeaveResponse>(call, request);
}

absl::StatusOr<api::ShardChange> SetGroupWeight(Call& call,
                                                const api::SetGroupWeightRequest& wanted) {
  v1::SetGroupWeightRequest request;
  request.set_group_id(wanted.group());
  request.set_weight(wanted.weight());
  return ChangeShards<v1::SetGroupWeightResponse>(call, request);
}

absl::StatusOr<api::ShardChange> MoveShard(Call& call, const api::MoveShardRequest& wanted) {
  v1::MoveRequest request;
  request.set_shard(wanted.shard());
  request.set_group_id(wanted.group());
  return ChangeShards<v1::MoveResponse>(call, request);
}

absl::StatusOr<api::ShardChange> CancelShardMove(Call& call,
                                                 const api::CancelShardMoveRequest& wanted) {
  v1::CancelMoveRequest request;
  request.set_shard(wanted.shard());
  return ChangeShards<v1::CancelMoveResponse>(call, request);
}

absl::StatusOr<api::ListMigrationsResponse> ListMigrations(Call& call,
                                                           const api::ListMigrationsRequest&) {
  ASSIGN_OR_RETURN(const auto found, call.client.maintenance().Migrations(
                                         std::min(call.timeout, kGroupWait), &call.cancel));
  api::ListMigrationsResponse response;
  *response.mutable_migrations() = found.shards.migrations();
  for (const auto& [group, why] : found.silent) {
    response.add_warnings(absl::StrCat(
        "group ", group.value(), " does not respond, so shards may be missing: ", why.message()));
    for (v1::MigrationInfo& shard : *response.mutable_migrations()) {
      if (shard.to_group() == group.value() && shard.waiting_for().empty()) {
        shard.set_waiting_for(absl::StrCat("group ", group.value(), ", which does not answer"));
      }
    }
  }
  return response;
}

bool IsWatched(const api::WatchMigrationsRequest& request, const v1::MovingShard& shard) {
  const bool all = !request.has_config_version() && !request.has_from_group() &&
                   !request.has_to_group() && !request.has_shard();
  return all ||
         (request.has_config_version() && shard.config_version() == request.config_version()) ||
         (request.has_from_group() && shard.from_group() == request.from_group()) ||
         (request.has_to_group() && shard.to_group() == request.to_group()) ||
         (request.has_shard() && shard.shard() == request.shard());
}

absl::Status WatchMigrations(Call& call, const api::WatchMigrationsRequest& request,
                             Stream<api::WatchMigrationsResponse> stream) {
  client::Cancellation stop;
  const client::Cancellation::Hook hook(&call.cancel, [&stop] { stop.Cancel(); });
  api::WatchMigrationsResponse response;
  absl::Status sent;
  client::ArrivalWait wait;
  wait.query = [&] { return call.QueryShards(); };
  wait.concerns = [&](const v1::MovingShard& shard) { return IsWatched(request, shard); };
  wait.on_progress = [&](const client::ArrivalProgress& progress) {
    response.set_shards(progress.shards);
    response.set_arrived(progress.arrived);
    response.mutable_migrations()->Assign(progress.under_way.begin(), progress.under_way.end());
    sent = stream(response);
    if (!sent.ok()) stop.Cancel();
  };
  if (request.has_timeout_ms())
    wait.timeout = absl::Milliseconds(1) * static_cast<double>(request.timeout_ms());
  const auto cluster = client::AwaitArrival(call.client.metadata(), wait, &stop);
  RETURN_IF_ERROR(sent);
  RETURN_IF_ERROR(cluster.status());
  response.set_arrived(response.shards());
  response.clear_migrations();
  *response.mutable_map() = ShardMapOf(*cluster);
  return stream(response);
}

}  // namespace

void AddMemberMethods(Handlers& handlers) {
  handlers.Add(ListMembers, ChangeMember, CreatePool, DeletePool, ListPools, GetPool,
               AddPoolServers, RemovePoolServers, DrainPoolServers, UndrainPoolServers, RouteKeys,
               GetShardMap, JoinGroup, RemoveGroup, SetGroupWeight, MoveShard, CancelShardMove,
               ListMigrations, WatchMigrations);
}

}  // namespace ballast::admin
