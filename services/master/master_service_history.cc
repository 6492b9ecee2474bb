// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "common/types/error.h"
#include "common/types/history.h"
#include "services/master/leader/object_reads.h"
#include "services/master/leader/propose_all.h"
#include "services/master/master_service_calls.h"
#include "services/master/metadata/history_calls.h"
#include "services/master/metadata/replication_calls.h"
#include "services/master/metadata/requests.h"

// Deleted entries, snapshots, and replication to other stores.

namespace ballast::master {

grpc::ServerUnaryReactor* MasterService::ListDeleted(Context* context,
                                                     const v1::ListDeletedRequest* request,
                                                     v1::ListDeletedResponse* response) {
  return AsLeader(context, Check(*request), [this, request, response](UnaryAnswer answer) {
    ScanBehindBarrier(std::move(answer), [this, request, response] {
      response->set_shards(ListedShards(machine_));
      return PlanDeletedPage(machine_, *request, *response);
    });
  });
}

grpc::ServerUnaryReactor* MasterService::RestoreDeleted(Context* context,
                                                        const v1::RestoreDeletedRequest* request,
                                                        v1::RestoreDeletedResponse* response) {
  absl::Status checked = Check(*request, machine_.shard_count());
  checked.Update(CheckSettingsKnown());
  return Mutate(
      context, checked,
      [&] { return ToCommand(machine_.ShardOf(request->key()), *request, ContextNow()); },
      [response](const mlog::Result& result) {
        response->set_generation(result.generation());
        response->set_version_id(result.version_id());
        return absl::OkStatus();
      });
}

grpc::ServerUnaryReactor* MasterService::GetHistory(Context* context,
                                                    const v1::GetHistoryRequest* request,
                                                    v1::GetHistoryResponse* response) {
  absl::Status checked = Check(*request);
  checked.Update(CheckSettingsKnown());
  return AsLeader(context, checked, [this, request, response](UnaryAnswer answer) {
    ReadBehindBarrier(std::move(answer), [this, request, response] {
      const CommandContext now = ContextNow();
      ReadHistory(machine_, *request, now.wall_unix_ms, now.grace_ms, *response);
      response->set_shards(ListedShards(machine_));
      return absl::OkStatus();
    });
  });
}

grpc::ServerUnaryReactor* MasterService::GetReplicationBacklog(
    Context* context, const v1::GetReplicationBacklogRequest* request,
    v1::GetReplicationBacklogResponse* response) {
  return AsLeader(context, Check(*request), [this, request, response](UnaryAnswer answer) {
    const auto read = [this, request, response] {
      ReadReplicationBacklog(machine_, *request, *response);
      response->set_shards(ListedShards(machine_));
      return absl::OkStatus();
    };
    if (request->may_be_stale()) {
      const absl::Status status = read();
      const bool awaits_scan = absl::c_any_of(response->backlogs(), [](const auto& backlog) {
        return backlog.first_copy() && backlog.keys() == 0;
      });
      if (awaits_scan) leader().history.RunRound();
      return answer.Finish(status);
    }
    // Before the barrier, which covers only what was acknowledged when it began.
    response->set_unix_ms(ContextNow().wall_unix_ms);
    ReadBehindBarrier(std::move(answer), read);
  });
}

// Behind a barrier, because a deposed leader could return a deletion that a later write has cancelled, or
// renew a reservation.
grpc::ServerUnaryReactor* MasterService::FetchPendingKeys(
    Context* context, const v1::FetchPendingKeysRequest* request,
    v1::FetchPendingKeysResponse* response) {
  const auto read = [this, request, response] {
    if (!request->only_key().empty()) {
      absl::Status serving = machine_.Serving(machine_.ShardOf(request->only_key())).status();
      if (!serving.ok()) return serving;
    }
    leader().reservations.Fetch(*request, clock_.SteadyNow(), ContextNow().wall_unix_ms, *response);
    return absl::OkStatus();
  };
  return AsLeader(context, Check(*request), [this, request, read](UnaryAnswer answer) {
    AfterPrefetch(PlanPendingPrefetch(machine_, *request), std::move(answer),
                  [this, read](UnaryAnswer loaded) { ReadBehindBarrier(std::move(loaded), read); });
  });
}

grpc::ServerUnaryReactor* MasterService::AcknowledgePendingKeys(
    Context* context, const v1::AcknowledgePendingKeysRequest* request,
    v1::AcknowledgePendingKeysResponse* /*response*/) {
  return AsLeader(context, Check(*request), [this, request](UnaryAnswer answer) {
    const absl::Status applicable = CheckApplicable(machine_, *request);
    if (!applicable.ok()) return answer.Finish(applicable);
    ProposeAll(proposer_, PlanAcknowledgement(machine_, *request, ContextNow().wall_unix_ms),
               [this, must_apply = MustBeApplied(*request),
                answer = std::move(answer)](const ProposedResults& results) mutable {
                 for (const absl::StatusOr<mlog::Result>& result : results) {
                   if (!result.ok()) return answer.Finish(rpcs_.WithHint(result.status()));
                   if (must_apply && result->code() != 0) return answer.Finish(ToStatus(*result));
                 }
                 answer.Finish(absl::OkStatus());
               });
  });
}

}  // namespace ballast::master
