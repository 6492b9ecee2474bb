// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/admin/cluster_nodes.h"
#include "client/admin/compression.h"
#include "client/admin/shard_arrival.h"
#include "client/public/cancellation.h"
#include "client/public/cluster_status.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/types/error.h"
#include "common/types/shard_config.h"
#include "gateway/admin/methods/call.h"
#include "gateway/admin/views.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"
#include "protos/admin_machines.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
namespace {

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

absl::StatusOr<v1::QueryResponse> QueryShards(Call& call) {
  return call.AskController<v1::QueryResponse>(v1::QueryRequest());
}

absl::StatusOr<api::ShardMap> GetShardMap(Call& call, const api::GetShardMapRequest& request) {
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, QueryShards(call));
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
    ASSIGN_OR_RETURN(const v1::QueryResponse cluster, QueryShards(call));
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
  wait.query = [&] { return QueryShards(call); };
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

void AddShardMethods(Handlers& handlers) {
  handlers.Add(GetShardMap);
  handlers.Add(JoinGroup);
  handlers.Add(RemoveGroup);
  handlers.Add(SetGroupWeight);
  handlers.Add(MoveShard);
  handlers.Add(CancelShardMove);
  handlers.Add(ListMigrations);
  handlers.Add(WatchMigrations);
}

}  // namespace ballast::admin
