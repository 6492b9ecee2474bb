// SPDX-License-Identifier: Apache-2.0
#include "common/raft/rpc/backup_service.h"

#include <utility>

#include "common/base/uuid.h"

namespace ballast {
namespace {

constexpr size_t kExportsMax = 8;
constexpr absl::Duration kExportIdleMax = absl::Minutes(10);

}  // namespace

BackupService::BackupService(Executor& executor, const MemberIdentity& identity,
                             const StateMachine& machine, ReadPool pool)
    : identity_(identity),
      machine_(machine),
      pool_(std::move(pool)),
      rpcs_(executor, {identity.service, identity.cluster_id, identity.Addresses(), identity.node},
            [this] { return log_; }) {}

void BackupService::Attach(ReplicatedLog* log) {
  log_ = log;
  while (log == nullptr && !exports_.empty()) End(exports_.begin()->first);
}

grpc::ServerUnaryReactor* BackupService::BeginExport(grpc::CallbackServerContext* context,
                                                     const v1::BeginExportRequest*,
                                                     v1::BeginExportResponse* response) {
  return rpcs_.Start(context, [this, response](UnaryAnswer call) {
    rpcs_.BehindBarrier(std::move(call),
                        [this, response](UnaryAnswer ready) { ready.Finish(Begin(*response)); });
  });
}

grpc::ServerUnaryReactor* BackupService::ReadExport(grpc::CallbackServerContext* context,
                                                    const v1::ReadExportRequest* request,
                                                    v1::ReadExportResponse* response) {
  return rpcs_.Start(context, [this, request, response](UnaryAnswer call) {
    Read(*request, *response, std::move(call));
  });
}

grpc::ServerUnaryReactor* BackupService::EndExport(grpc::CallbackServerContext* context,
                                                   const v1::EndExportRequest* request,
                                                   v1::EndExportResponse*) {
  return rpcs_.Start(context, [this, request](UnaryAnswer call) {
    End(request->export_id());
    call.Finish(absl::OkStatus());
  });
}

absl::Status BackupService::Begin(v1::BeginExportResponse& response) {
  if (exports_.size() >= kExportsMax) {
    return MakeError(v1::REASON_OVERLOADED, "too many backups are in progress");
  }
  const uint64_t id = MakeSeed();
  exports_.emplace(id, Export{StateExport(machine_), ScheduleExpiry(id)});
  const ReplicatedLog::State state = log_->state();
  response.set_export_id(id);
  response.set_group_id(identity_.group.value());
  response.set_applied_index(state.applied.value());
  response.set_term(state.term.value());
  response.set_feature_level(state.feature_level);
  const LostObjects lost = machine_.FindLostObjects();
  response.set_lost_object_count(lost.count);
  response.mutable_lost_objects()->Assign(lost.names.begin(), lost.names.end());
  if (const auto voters = rpcs_.VoterAddresses(); !voters.empty()) {
    response.set_first_node_id(voters.begin()->first.value());
    response.set_first_address(voters.begin()->second);
  }
  return absl::OkStatus();
}

void BackupService::Read(const v1::ReadExportRequest& request, v1::ReadExportResponse& response,
                         UnaryAnswer call) {
  const auto found = exports_.find(request.export_id());
  if (found == exports_.end()) {
    return call.Finish(
        absl::NotFoundError("the export has ended: it timed out, or the server restarted"));
  }
  rpcs_.executor().Cancel(std::exchange(found->second.expiry, ScheduleExpiry(found->first)));
  store::BlockingRead pending;
  auto piece = found->second.state.Read(request.sequence(), &pending);
  if (pending) {
    return RunBlockingRead(pool_, rpcs_.executor(), std::move(pending),
                           [this, &request, &response, call = std::move(call)]() mutable {
                             Read(request, response, std::move(call));
                           });
  }
  if (piece.ok()) response.Swap(&*piece);
  call.Finish(piece.status());
}

void BackupService::End(uint64_t id) {
  if (const auto found = exports_.find(id); found != exports_.end()) {
    rpcs_.executor().Cancel(found->second.expiry);
    exports_.erase(found);
  }
}

Executor::TimerId BackupService::ScheduleExpiry(uint64_t id) {
  return rpcs_.executor().RunAfter(kExportIdleMax, [this, id] { exports_.erase(id); });
}

}  // namespace ballast
