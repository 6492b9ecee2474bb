// SPDX-License-Identifier: Apache-2.0
#include <utility>
#include <vector>

#include "services/master/leader/object_reads.h"
#include "services/master/master_service_calls.h"
#include "services/master/metadata/bucket_rules.h"
#include "services/master/metadata/requests.h"
#include "services/master/metadata/version_commands.h"
#include "services/master/reserved_access.h"

// Versions, locks, bucket rules and usage.

namespace ballast::master {

grpc::ServerUnaryReactor* MasterService::ListVersions(Context* context,
                                                      const v1::ListVersionsRequest* request,
                                                      v1::ListVersionsResponse* response) {
  absl::Status checked = Check(*request);
  checked.Update(CheckMayRead(*context, request->prefix()));
  const absl::string_view hidden = HiddenPrefix(*context, request->prefix());
  const auto list = [this, request, response, hidden](UnaryAnswer loaded) {
    ScanBehindBarrier(std::move(loaded), [=, this] {
      Prefetch work = run_read_ ? PlanList(machine_, *request, *response, hidden) : nullptr;
      if (!work) ReadVersions(machine_, *request, *response, hidden);
      return work;
    });
  };
  return AsLeader(context, checked, [this, request, list](UnaryAnswer answer) {
    CountLoad(ListingWeight(request->prefix()));
    std::vector<Prefetch> plan;
    if (!request->start_after().empty()) machine_.PlanPrefetch(request->start_after(), 0, plan);
    AfterPrefetch(std::move(plan), std::move(answer), list);
  });
}

grpc::ServerUnaryReactor* MasterService::GetUsage(Context* context,
                                                  const v1::GetUsageRequest* request,
                                                  v1::GetUsageResponse* response) {
  return ReadAsLeader(context, Check(*request), [this, request, response] {
    ReadUsage(machine_, *request, *response);
    return absl::OkStatus();
  });
}

grpc::ServerUnaryReactor* MasterService::SetObjectLock(Context* context,
                                                       const v1::SetObjectLockRequest* request,
                                                       v1::SetObjectLockResponse* response) {
  return Mutate(
      context, Check(*request, machine_.shard_count()),
      [&] { return ToCommand(machine_.ShardOf(request->key()), *request, ContextNow()); },
      [response](const mlog::Result& result) {
        response->set_version_id(result.version_id());
        return absl::OkStatus();
      });
}

grpc::ServerUnaryReactor* MasterService::SetBucketRules(Context* context,
                                                        const v1::SetBucketRulesRequest* request,
                                                        v1::SetBucketRulesResponse* response) {
  const auto work = [this, request, response](UnaryAnswer answer) {
    mlog::Command command;
    if (request->rules().has_undo()) {
      const CommandContext now = ContextNow();
      command.set_wall_unix_ms(now.wall_unix_ms);
      command.mutable_undo()->set_default_window_ms(now.grace_ms);
    }
    if (request->has_write_epoch()) command.set_write_epoch(request->write_epoch());
    *command.mutable_set_group_rules() = ToRules(*request);
    proposer_.Propose(std::move(command), [this, response, answer = std::move(answer)](
                                              const absl::StatusOr<mlog::Result>& result) mutable {
      if (!result.ok()) return answer.Finish(rpcs_.WithHint(result.status()));
      *response->mutable_shards() = result->shards();
      answer.Finish(ToStatus(*result));
    });
  };
  return AsLeader(context, CheckBucketRules(ToRules(*request)), work);
}

}  // namespace ballast::master
