// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "admin/methods/call.h"
#include "admin/methods/cluster/methods.h"
#include "client/admin/maintenance_client.h"
#include "client/admin/server_names.h"
#include "client/health/findings.h"
#include "client/master/metadata_client.h"
#include "client/master/routing_cache.h"
#include "client/public/cancellation.h"
#include "client/public/options.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/ids.h"
#include "protos/admin_cluster.pb.h"
#include "protos/errors.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/master_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
namespace {

constexpr size_t kHandleDigits = 16;
// Of each question about a shard: a group that is down must not hide what the others know.
constexpr absl::Duration kShardWait = absl::Seconds(3);

constexpr absl::Duration kPurgePause = absl::Milliseconds(500);
constexpr int kPurgeIdleRoundsMax = 120;

struct PurgeRound {
  uint64_t replicas = 0;
  uint64_t handle_sum = 0;  // shows progress while fsck truncates its findings
  uint64_t shards_unsettled = 0;
  friend bool operator==(const PurgeRound&, const PurgeRound&) = default;
};

// A master accepts a limited number of deletes at a time, so one round may not be enough.
absl::StatusOr<PurgeRound> RunPurgeRound(Call& call, const std::set<std::string>& servers) {
  client::MaintenanceClient& maintenance = call.client.maintenance();
  PurgeRound round;
  absl::Status failure;
  const auto purge = [&](const v1::FsckResponse& page) {
    round.shards_unsettled += page.shards_unsettled();
    for (const v1::FsckResponse::Finding& finding : page.findings()) {
      if (!failure.ok() || finding.kind() != v1::FsckResponse::Finding::KIND_QUARANTINED ||
          (!servers.empty() && !servers.contains(finding.server_id()))) {
        continue;
      }
      ++round.replicas;
      round.handle_sum += finding.handle();
      const absl::Status status =
          maintenance.PurgeQuarantined(finding.handle(), finding.server_id(), call.control());
      if (ReasonOf(status) != v1::REASON_CHUNK_NOT_FOUND) failure = status;
    }
  };
  RETURN_IF_ERROR(
      maintenance.Fsck(client::MaintenanceClient::FsckDepth::kMetadata, purge, call.control())
          .status());
  RETURN_IF_ERROR(client::ExplainRefusedPurge(failure));
  return round;
}

absl::Status PurgeInterruptedWrites(Call& call) {
  client::MetadataClient& metadata = call.client.metadata();
  v1::PurgeQuarantinedRequest request;
  request.set_interrupted_writes(true);
  return metadata.ForEachGroup([&](GroupId group) {
    const absl::Status status =
        metadata.Ask<v1::PurgeQuarantinedResponse>(group, request, call.control()).status();
    return ReasonOf(status) == v1::REASON_UNKNOWN_SERVER ? absl::OkStatus() : status;
  });
}

absl::Status PurgeAll(Call& call, const std::set<std::string>& servers) {
  if (servers.empty()) RETURN_IF_ERROR(PurgeInterruptedWrites(call));
  PurgeRound previous;
  for (int idle = 0; idle < kPurgeIdleRoundsMax;) {
    ASSIGN_OR_RETURN(const PurgeRound round, RunPurgeRound(call, servers));
    if (round == PurgeRound()) return absl::OkStatus();
    idle = std::exchange(previous, round) == round ? idle + 1 : 0;
    if (call.cancel.WaitFor(kPurgePause)) return absl::CancelledError("cancelled");
  }
  return absl::UnavailableError(
      absl::StrCat("the purge is unfinished, with ", previous.replicas,
                   " left in quarantine; 'ballast status' shows which disks do not respond"));
}

std::optional<uint64_t> ParseHandle(const std::string& text) {
  uint64_t handle = 0;
  if (text.size() == kHandleDigits && absl::SimpleHexAtoi(text, &handle)) return handle;
  return std::nullopt;
}

absl::StatusOr<api::PurgeQuarantinedResponse> PurgeQuarantined(
    Call& call, const api::PurgeQuarantinedRequest& request) {
  const std::optional<uint64_t> handle = ParseHandle(request.chunk());
  if (request.chunk() != "all" && (!handle.has_value() || request.servers().empty())) {
    return absl::InvalidArgumentError("--purge CHUNK needs 16 hexadecimal digits and --server");
  }
  ASSIGN_OR_RETURN(const v1::Registry registry, call.client.Registry(&call.cancel));
  std::vector<std::string> ids;
  for (const std::string& name : request.servers()) {
    ASSIGN_OR_RETURN(const v1::RegisteredServer server, LookUpServer(call, registry, name));
    ids.push_back(server.server_id());
  }
  RETURN_IF_ERROR(handle.has_value()
                      ? client::ExplainRefusedPurge(call.client.maintenance().PurgeQuarantined(
                            *handle, ids.front(), call.control()))
                      : PurgeAll(call, {ids.begin(), ids.end()}));
  return api::PurgeQuarantinedResponse();
}

absl::Status Fsck(Call& call, const api::FsckRequest& request, Stream<v1::FsckResponse> stream) {
  using Depth = client::MaintenanceClient::FsckDepth;
  client::Cancellation stop;
  const client::Cancellation::Hook hook(&call.cancel, [&stop] { stop.Cancel(); });
  uint64_t unsettled = 0;
  absl::Status sent;
  const auto send = [&](const v1::FsckResponse& page) {
    unsettled += page.shards_unsettled();
    if (sent.ok()) sent = stream(page);
    if (!sent.ok()) stop.Cancel();
  };
  const auto examined = call.client.maintenance().Fsck(
      request.deep() ? Depth::kDeep : Depth::kMetadata, send, {&stop, std::nullopt});
  RETURN_IF_ERROR(sent);
  RETURN_IF_ERROR(examined.status());
  // Of these nothing is known, and that must not look like nothing being wrong.
  return unsettled == 0 ? absl::OkStatus()
                        : absl::UnavailableError(
                              "some objects could not be examined, because disks have not reported "
                              "yet; 'ballast status' names them");
}

// What the controller knows is said also if no group answers.
absl::StatusOr<v1::ShardExplanation> ExplainShard(Call& call,
                                                  const api::ExplainShardRequest& wanted) {
  const uint32_t number = wanted.shard();
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, call.QueryShards());
  const auto& owners = cluster.configuration().shard_owner();
  if (number >= static_cast<uint32_t>(owners.size())) {
    return absl::InvalidArgumentError(absl::StrCat("the cluster has ", owners.size(), " shards"));
  }
  const absl::Duration patience = std::min(call.timeout, kShardWait);
  const client::CallControl control{&call.cancel, client::RetryLimits{.total = patience}, patience};
  v1::ExplainRequest request;
  request.set_shard(number);
  auto served = call.client.maintenance().Explain(request, control);
  const auto moving = std::find_if(cluster.moving().begin(), cluster.moving().end(),
                                   [&](const auto& one) { return one.shard() == number; });
  v1::MigrationInfo info;
  if (moving != cluster.moving().end()) {
    if (!served.ok()) {  // the owner is silent: it may still be served where it comes from
      served = call.client.metadata().Ask<v1::ExplainResponse>(
          client::Target(GroupId(moving->from_group())), request, control);
    }
    info.set_config_version(moving->config_version());
    info.set_from_group(moving->from_group());
    info.set_to_group(moving->to_group());
    info.set_phase(v1::MigrationInfo::PHASE_WAITING);
    const auto told = call.client.maintenance().Migrations(patience, &call.cancel);
    if (told.ok()) {
      for (const v1::MigrationInfo& one : told->shards.migrations()) {
        if (one.shard() == number && one.config_version() == info.config_version()) {
          info = one;
        }
      }
      const auto silent = told->silent.find(GroupId(info.to_group()));
      if (silent != told->silent.end()) {
        info.set_waiting_for(absl::StrCat("group ", info.to_group(), ", which does not answer"));
      }
    }
  }
  v1::ShardExplanation shard = served.ok() ? served->shard() : v1::ShardExplanation();
  shard.set_shard(number);
  shard.set_owner_group(owners[static_cast<int>(number)]);
  if (info.config_version() != 0) {
    *shard.mutable_moving() = std::move(info);
  }
  return shard;
}

absl::StatusOr<v1::ExplainResponse> Explain(Call& call, const api::ExplainRequest& wanted) {
  const std::string& what = wanted.has_key() ? wanted.key() : wanted.subject();
  if (what.empty()) return InvalidArgument("either 'subject' or 'key' is required");
  v1::ExplainRequest request;
  request.set_key(what);
  if (wanted.has_subject()) {
    ASSIGN_OR_RETURN(const v1::Registry registry, call.client.Registry(&call.cancel));
    if (!client::MatchServers(registry, what).empty()) {
      ASSIGN_OR_RETURN(const v1::RegisteredServer server, LookUpServer(call, registry, what));
      request.Clear();
      request.set_server_id(server.server_id());
    } else if (const std::optional<uint64_t> handle = ParseHandle(what)) {
      request.Clear();
      request.set_handle(*handle);
    }
  }
  return call.client.maintenance().Explain(request, call.control());
}

constexpr absl::Duration kMaintenancePoll = absl::Seconds(1);
constexpr uint32_t kListedMovesMax = 1000;

absl::StatusOr<api::RebalanceReport> ReportOfGroups(
    const absl::StatusOr<std::vector<v1::RebalanceState>>& states) {
  RETURN_IF_ERROR(states.status());
  api::RebalanceReport report;
  report.mutable_groups()->Add(states->begin(), states->end());
  return report;
}

absl::StatusOr<v1::CheckBalanceResponse> CheckBalance(Call& call, const api::CheckBalanceRequest&) {
  return call.client.CheckBalance(&call.cancel);
}

absl::StatusOr<api::RebalanceReport> PlanRebalance(Call& call,
                                                   const api::PlanRebalanceRequest& request) {
  if (request.moves() > kListedMovesMax) return InvalidArgument("'moves' must be 0 to 1000");
  return ReportOfGroups(call.client.maintenance().Plan(request.moves(), call.control()));
}

absl::StatusOr<api::RebalanceReport> StartRebalance(Call& call, const api::StartRebalanceRequest&) {
  return ReportOfGroups(call.client.maintenance().Start(call.control()));
}

absl::StatusOr<api::RebalanceReport> StopRebalance(Call& call, const api::StopRebalanceRequest&) {
  return ReportOfGroups(call.client.maintenance().Stop(call.control()));
}

// `draining`: the ids of the servers that the controller has as draining, which a master learns later.
bool IsTaskDone(api::WatchMaintenanceRequest::Task task, const v1::GetMaintenanceResponse& state,
                std::set<std::string> draining) {
  const v1::RepairState& repair = state.repair();
  switch (task) {
    case api::WatchMaintenanceRequest::TASK_REBALANCE:
      return state.rebalance().phase() == v1::RebalanceState::PHASE_IDLE;
    case api::WatchMaintenanceRequest::TASK_DRAIN:
      for (const v1::DrainState& drain : state.drains()) {
        if (drain.done()) draining.erase(drain.server_id());
      }
      return draining.empty();
    case api::WatchMaintenanceRequest::TASK_REPAIR:
      return repair.chunks_one_left() + repair.chunks_two_left() + repair.chunks_more_left() +
                 repair.copies_under_way() + repair.shards_unsettled() ==
             0;
    default:
      return true;
  }
}

absl::Status WatchMaintenance(Call& call, const api::WatchMaintenanceRequest& request,
                              Stream<api::WatchMaintenanceResponse> stream) {
  while (true) {
    std::set<std::string> draining;
    if (request.task() == api::WatchMaintenanceRequest::TASK_DRAIN) {
      ASSIGN_OR_RETURN(const v1::Registry registry, call.client.Registry(&call.cancel));
      for (const v1::RegisteredServer& server : registry.servers()) {
        if (server.state() == v1::SERVER_STATE_DRAINING) draining.insert(server.server_id());
      }
    }
    ASSIGN_OR_RETURN(const auto groups, call.client.maintenance().State(0, call.control()));
    api::WatchMaintenanceResponse response;
    response.set_done(true);
    for (const client::MaintenanceClient::OfGroup& group : groups) {
      api::GroupMaintenance& out = *response.add_groups();
      out.set_group(group.group);
      *out.mutable_state() = group.maintenance;
      if (!IsTaskDone(request.task(), group.maintenance, draining)) response.set_done(false);
    }
    RETURN_IF_ERROR(stream(response));
    if (response.done()) return absl::OkStatus();
    if (call.cancel.WaitFor(kMaintenancePoll)) return absl::CancelledError("cancelled");
  }
}

absl::StatusOr<v1::ListCopiesResponse> ListCopies(Call& call,
                                                  const api::ListCopiesRequest& request) {
  if (request.ended() > kListedMovesMax) return InvalidArgument("'ended' must be 0 to 1000");
  return call.client.maintenance().Copies(request.ended(), call.control());
}

absl::StatusOr<api::RepairAllResponse> RepairAll(Call& call, const api::RepairAllRequest&) {
  RETURN_IF_ERROR(call.client.maintenance().RepairAll(call.control()));
  return api::RepairAllResponse();
}

}  // namespace

void AddCheckMethods(Handlers& handlers) {
  handlers.Add(PurgeQuarantined, Fsck, ExplainShard, Explain, CheckBalance, PlanRebalance,
               StartRebalance, StopRebalance, WatchMaintenance, ListCopies, RepairAll);
}

}  // namespace ballast::admin
