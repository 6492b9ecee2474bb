// SPDX-License-Identifier: Apache-2.0
#include <set>
#include <string>
#include <vector>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/admin/maintenance_client.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "gateway/admin/methods/call.h"
#include "protos/admin_cluster.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
namespace {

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

void AddMaintenanceMethods(Handlers& handlers) {
  handlers.Add(CheckBalance);
  handlers.Add(PlanRebalance);
  handlers.Add(StartRebalance);
  handlers.Add(StopRebalance);
  handlers.Add(WatchMaintenance);
  handlers.Add(ListCopies);
  handlers.Add(RepairAll);
}

}  // namespace ballast::admin
