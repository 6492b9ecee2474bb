// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "services/master/leader/objects/object_reads.h"
#include "services/master/leader/proposer.h"
#include "services/master/metadata/events/event_calls.h"
#include "services/master/metadata/history/as_of_reads.h"
#include "services/master/metadata/objects/rule_table.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/requests.h"
#include "services/master/rpc/master_service_calls.h"
#include "services/master/rpc/reserved_access.h"

namespace ballast::master {

// Versions, locks, bucket rules and usage.

Reactor* MasterService::ListVersions(Context* context, const v1::ListVersionsRequest* request,
                                     v1::ListVersionsResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request), CheckMayRead(*context, request->prefix())});
  const absl::string_view hidden = HiddenPrefix(*context, request->prefix());
  const auto list = [this, request, response, hidden](UnaryAnswer loaded) {
    ScanBehindBarrier(std::move(loaded), [=, this]() -> Prefetch {
      const auto fork =
          request->own_entries() ? std::nullopt : ForkSourceOf(machine_, request->prefix());
      if (fork.has_value()) return [status = InheritedError(*fork)] { return status; };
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

Reactor* MasterService::GetUsage(Context* context, const v1::GetUsageRequest* request,
                                 v1::GetUsageResponse* response) {
  return ReadAsLeader(context, Check(*request),
                      [this, request, response] { ReadUsage(machine_, *request, *response); });
}

Reactor* MasterService::SetObjectLock(Context* context, const v1::SetObjectLockRequest* request,
                                      v1::SetObjectLockResponse* response) {
  return Mutate(
      context, Check(*request, machine_.shard_count()),
      [&] { return ToCommand(machine_.ShardOf(request->key()), *request, ContextNow()); },
      [response](const mlog::Result& result) { response->set_version_id(result.version_id()); });
}

Reactor* MasterService::SetBucketRules(Context* context, const v1::SetBucketRulesRequest* request,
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
      if (member_.leader() != nullptr) leader().conversions.OnBucketRulesChanged();
      *response->mutable_shards() = result->shards();
      answer.Finish(ToStatus(*result));
    });
  };
  return AsLeader(context, CheckBucketRules(ToRules(*request)), work);
}

// Metadata updates and write epochs.

Reactor* MasterService::UpdateMetadata(Context* context, const v1::UpdateMetadataRequest* request,
                                       v1::UpdateMetadataResponse* response) {
  return MutateKey(context, *request, CheckMayChange(*context, request->key()),
                   [response](const mlog::Result& result) {
                     response->set_generation(result.generation());
                     response->set_version_id(result.version_id());
                   });
}

Reactor* MasterService::RaiseWriteEpoch(Context* context, const v1::RaiseWriteEpochRequest* request,
                                        v1::RaiseWriteEpochResponse* response) {
  return AsLeader(context, Check(*request), [this, request, response](UnaryAnswer answer) {
    std::vector<mlog::Command> commands;
    std::vector<uint32_t> shards;
    machine_.ForEachServedShard([&](const Shard& shard) {
      shards.push_back(shard.id().value());
      mlog::Command& command = commands.emplace_back(CommandFor(shard.id()));
      command.mutable_raise_write_epoch()->set_epoch(request->epoch());
    });
    ProposeAll(proposer_, std::move(commands),
               [this, response, shards = std::move(shards),
                answer = std::move(answer)](const ProposedResults& results) mutable {
                 for (size_t i = 0; i < results.size(); ++i) {
                   if (!results[i].ok()) return answer.Finish(rpcs_.WithHint(results[i].status()));
                   if (results[i]->code() != 0) continue;  // the shard has just left this group
                   response->add_shards(shards[i]);
                   response->set_previous_epoch_max(
                       std::max(response->previous_epoch_max(), results[i]->write_epoch()));
                 }
                 answer.Finish(absl::OkStatus());
               });
  });
}

// Deleted entries, snapshots, and replication to other stores.

Reactor* MasterService::ListDeleted(Context* context, const v1::ListDeletedRequest* request,
                                    v1::ListDeletedResponse* response) {
  return AsLeader(context, Check(*request), [this, request, response](UnaryAnswer answer) {
    ScanBehindBarrier(std::move(answer), [this, request, response] {
      response->set_shards(ListedShards(machine_));
      return PlanDeletedPage(machine_, *request, *response);
    });
  });
}

Reactor* MasterService::RestoreDeleted(Context* context, const v1::RestoreDeletedRequest* request,
                                       v1::RestoreDeletedResponse* response) {
  return MutateKey(context, *request, absl::OkStatus(), [response](const mlog::Result& result) {
    response->set_generation(result.generation());
    response->set_version_id(result.version_id());
  });
}

Reactor* MasterService::GetHistory(Context* context, const v1::GetHistoryRequest* request,
                                   v1::GetHistoryResponse* response) {
  const absl::Status checked = FirstError({Check(*request), CheckSettingsKnown()});
  return ReadAsLeader(context, checked, [this, request, response] {
    const CommandContext now = ContextNow();
    ReadHistory(machine_, *request, now.wall_unix_ms, now.grace_ms, *response);
    response->set_shards(ListedShards(machine_));
  });
}

Reactor* MasterService::GetReplicationBacklog(Context* context,
                                              const v1::GetReplicationBacklogRequest* request,
                                              v1::GetReplicationBacklogResponse* response) {
  return AsLeader(context, Check(*request), [this, request, response](UnaryAnswer answer) {
    const auto read = [this, request, response] {
      ReadReplicationBacklog(machine_, *request, *response);
      response->set_shards(ListedShards(machine_));
    };
    if (request->may_be_stale()) {
      read();
      const bool awaits_scan = absl::c_any_of(response->backlogs(), [](const auto& backlog) {
        return backlog.first_copy() && backlog.keys() == 0;
      });
      if (awaits_scan) leader().history.RunRound();
      return answer.Finish(absl::OkStatus());
    }
    // Before the barrier, which covers only what was acknowledged when it began.
    response->set_unix_ms(ContextNow().wall_unix_ms);
    ReadBehindBarrier(std::move(answer), read);
  });
}

// Behind a barrier, because a deposed leader could return a deletion that a later write has cancelled, or
// renew a reservation.
Reactor* MasterService::FetchPendingKeys(Context* context,
                                         const v1::FetchPendingKeysRequest* request,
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

Reactor* MasterService::AcknowledgePendingKeys(Context* context,
                                               const v1::AcknowledgePendingKeysRequest* request,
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

// The queues of bucket notifications. Endpoints poll the two reads, so by default these skip the read
// barrier: a stale response can only delay or repeat an event.

Reactor* MasterService::GetEventBacklog(Context* context, const v1::GetEventBacklogRequest* request,
                                        v1::GetEventBacklogResponse* response) {
  const auto read = [this, request, response] {
    ReadEventBacklog(machine_, *response, proposer_.event_limit_bytes(), proposer_.NowMs());
    if (request->exact()) response->set_shards(ListedShards(machine_));
  };
  return request->exact() ? ReadAsLeader(context, absl::OkStatus(), read)
                          : AskLeader(context, absl::OkStatus(), read);
}

Reactor* MasterService::FetchEvents(Context* context, const v1::FetchEventsRequest* request,
                                    v1::FetchEventsResponse* response) {
  if (request->has_watch()) {
    return AskLeader(context, absl::OkStatus(), [this, request, response] {
      return leader().change_feed.Fetch(*request, clock_.SteadyNow(), *response);
    });
  }
  const auto read = [this, request, response](UnaryAnswer answer) {
    // Again, since the reservation counts from the response.
    if (event_reservations_.Reserve(*request, clock_.SteadyNow())) {
      ReadEvents(machine_, *request, proposer_.NowMs(), *response);
    }
    response->set_records_failures(true);  // endpoints of 1.1 read it
    if (response->events().empty()) event_reservations_.Release(*request);
    answer.Finish(absl::OkStatus());
  };
  return AsLeader(context, absl::OkStatus(), [this, request, read](UnaryAnswer answer) {
    if (request->releases()) event_reservations_.Release(*request);
    if (request->releases() || !event_reservations_.Reserve(*request, clock_.SteadyNow())) {
      return answer.Finish(absl::OkStatus());
    }
    AfterPrefetch(PlanEventPrefetch(machine_, *request, proposer_.NowMs()), std::move(answer),
                  read);
  });
}

Reactor* MasterService::AcknowledgeEvents(Context* context,
                                          const v1::AcknowledgeEventsRequest* request,
                                          v1::AcknowledgeEventsResponse* /*response*/) {
  return AsLeader(context, CheckAcknowledgement(*request), [this, request](UnaryAnswer answer) {
    ProposeAll(proposer_, PlanAcknowledgement(machine_, *request),
               [this, answer = std::move(answer)](const ProposedResults& results) mutable {
                 answer.Finish(rpcs_.WithHint(FirstLogFailure(results)));
               });
  });
}

Reactor* MasterService::AddEvents(Context* context, const v1::AddEventsRequest* request,
                                  v1::AddEventsResponse* response) {
  return AsLeader(context, CheckAddition(*request), [this, request, response](UnaryAnswer answer) {
    EventAddition plan = PlanAddition(machine_, *request);
    ProposeAll(proposer_, std::move(plan.commands),
               [this, response, indexes = std::move(plan.indexes),
                answer = std::move(answer)](const ProposedResults& results) mutable {
                 absl::Status failure;
                 for (size_t i = 0; i < results.size(); ++i) {
                   failure.Update(results[i].status());
                   if (!WasExecuted(results[i])) continue;
                   response->mutable_added()->Add(indexes[i].begin(), indexes[i].end());
                 }
                 const bool fails = response->added().empty() && !failure.ok();
                 answer.Finish(fails ? rpcs_.WithHint(failure) : absl::OkStatus());
               });
  });
}

}  // namespace ballast::master
