// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include "absl/strings/str_split.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"
#include "services/master/leader/history/expiry_loop.h"
#include "services/master/leader/objects/object_reads.h"
#include "services/master/leader/old_copy.h"
#include "services/master/leader/repair/copy_driver.h"
#include "services/master/leader/repair/fsck.h"
#include "services/master/metadata/requests.h"
#include "services/master/rpc/master_service.h"
#include "services/master/rpc/master_service_calls.h"

// What people ask and say about repair, rebalancing, moves and single chunks.

namespace ballast::master {
namespace {

constexpr uint32_t kMovesShownMax = 1000;
constexpr uint32_t kChunksExplainedMax = 64;
constexpr uint32_t kCopiesShownMax = 1000;

auto FinishWithHint(const LogRpcs& rpcs, UnaryAnswer answer) {
  return [&rpcs, answer = std::move(answer)](const absl::Status& status) mutable {
    answer.Finish(rpcs.WithHint(status));
  };
}

absl::Status CheckMovesShown(uint32_t shown) {
  return shown <= kMovesShownMax ? absl::OkStatus()
                                 : InvalidArgument("moves_shown is at most 1000");
}

absl::Status Check(const v1::ExplainRequest& request) {
  switch (request.what_case()) {
    case v1::ExplainRequest::kKey:
      return ValidateKey(request.key());
    case v1::ExplainRequest::kHandle:
    case v1::ExplainRequest::kServerId:
    case v1::ExplainRequest::kShard:
      return absl::OkStatus();
    case v1::ExplainRequest::WHAT_NOT_SET:
      break;
  }
  return InvalidArgument("name a key, a handle, a server_id or a shard");
}

}  // namespace

Reactor* MasterService::GetMaintenance(Context* context, const v1::GetMaintenanceRequest* request,
                                       v1::GetMaintenanceResponse* response) {
  return AskLeader(context, CheckMovesShown(request->moves_shown()), [this, request, response] {
    *response = leader().report.State(request->moves_shown());
    if (node_storage_) HoldDrainsForMetadata(DescribeNodeStorage(), *response);
    const MasterMachine::Doomed doomed = machine_.SumDoomed();
    const uint64_t now_ms = proposer_.NowMs();
    const auto from_now = [&](uint64_t due_ms) {
      return doomed.handles == 0 ? int64_t{-1}
                                 : static_cast<int64_t>(due_ms - std::min(due_ms, now_ms));
    };
    response->set_doomed_bytes(doomed.disk_bytes);
    response->set_doomed_first_ms(from_now(doomed.first_due_ms));
    response->set_doomed_last_ms(from_now(doomed.last_due_ms));
  });
}

Reactor* MasterService::PlanRebalance(Context* context, const v1::PlanRebalanceRequest* request,
                                      v1::PlanRebalanceResponse* response) {
  return AsLeader(context, CheckMovesShown(request->moves_shown()),
                  [this, request, response](UnaryAnswer answer) mutable {
                    leader().report.PlanRebalance(
                        request->moves_shown(),
                        [this, response, answer = std::move(answer)](
                            absl::StatusOr<v1::RebalanceState> plan) mutable {
                          if (plan.ok()) *response->mutable_plan() = *std::move(plan);
                          answer.Finish(rpcs_.WithHint(plan.status()));
                        });
                  });
}

Reactor* MasterService::StartRebalance(Context* context, const v1::StartRebalanceRequest*,
                                       v1::StartRebalanceResponse* response) {
  return AskLeader(context, absl::OkStatus(), [this, response] {
    leader().rebalance.Start();
    *response->mutable_state() = leader().report.Rebalance(0);
  });
}

Reactor* MasterService::StopRebalance(Context* context, const v1::StopRebalanceRequest*,
                                      v1::StopRebalanceResponse* response) {
  return AskLeader(context, absl::OkStatus(), [this, response] {
    leader().rebalance.Stop();
    *response->mutable_state() = leader().report.Rebalance(0);
  });
}

Reactor* MasterService::ReleaseLossBreaker(Context* context, const v1::ReleaseLossBreakerRequest*,
                                           v1::ReleaseLossBreakerResponse*) {
  return AskLeader(context, absl::OkStatus(), [this] { leader().repair.ReleaseBreaker(); });
}

Reactor* MasterService::Explain(Context* context, const v1::ExplainRequest* request,
                                v1::ExplainResponse* response) {
  const auto read = [this, request, response]() -> absl::Status {
    if (request->what_case() == v1::ExplainRequest::kServerId) {
      ASSIGN_OR_RETURN(*response, leader().report.ExplainServer(request->server_id()));
      return absl::OkStatus();
    }
    if (request->what_case() == v1::ExplainRequest::kShard) {
      ASSIGN_OR_RETURN(const Shard* shard, machine_.Serving(ShardId(request->shard())));
      v1::ShardExplanation& explained = *response->mutable_shard();
      explained.set_shard(request->shard());
      explained.set_serving_group(machine_.group().value());
      explained.set_since_version(shard->acquired_version().value());
      explained.set_object_count(shard->objects().size());
      explained.set_chunk_count(shard->chunks().chunk_count());
      return absl::OkStatus();
    }
    std::vector<uint64_t> handles = {request->handle()};
    if (request->what_case() == v1::ExplainRequest::kKey) {
      ASSIGN_OR_RETURN(const ObjectRecord* object, machine_.FindObject(request->key()));
      FillInfo(*object, *response->mutable_object());
      v1::GetChunksRequest page;
      page.set_key(request->key());
      page.set_generation(response->object().generation());
      page.set_first_position(request->first_position());
      page.set_count(kChunksExplainedMax);
      page.set_with_content(true);
      v1::GetChunksResponse chunks;
      if (response->object().chunk_count() > 0) {
        RETURN_IF_ERROR(ReadChunks(machine_, view_, page, chunks));
      }
      handles.clear();
      for (const v1::ChunkInfo& chunk : chunks.chunks()) handles.push_back(chunk.handle());
    }
    for (const uint64_t handle : handles) {
      ASSIGN_OR_RETURN(*response->add_chunks(), leader().report.ExplainChunk(ChunkHandle(handle)));
    }
    return absl::OkStatus();
  };
  return AsLeader(context, Check(*request), [this, request, response, read](UnaryAnswer answer) {
    if (request->what_case() != v1::ExplainRequest::kHandle) {
      return ReadBehindBarrier(std::move(answer), read);
    }
    leader().fsck.FindOwners(
        ChunkOwnerSearch({ChunkHandle(request->handle())}),
        [this, response, read, answer = std::move(answer)](const ChunkOwners& owners) mutable {
          for (const auto& [handle, owner] : owners) {
            response->add_notes("belongs to " + PrintableKey(owner.key));
          }
          ReadBehindBarrier(std::move(answer), read);
        });
  });
}

Reactor* MasterService::Fsck(Context* context, const v1::FsckRequest* request,
                             v1::FsckResponse* response) {
  return AsLeader(context, absl::OkStatus(), [this, request, response](UnaryAnswer answer) {
    const ChunkHandle after(request->after_handle());
    const auto respond = [response](UnaryAnswer to) {
      return [response, to = std::move(to)](v1::FsckResponse page) mutable {
        *response = std::move(page);
        to.Finish(absl::OkStatus());
      };
    };
    if (request->deep()) return leader().fsck.DeepPage(after, respond(std::move(answer)));
    LeadBehindBarrier(std::move(answer), [this, after, respond](UnaryAnswer behind) {
      leader().fsck.NameObjects(leader().fsck.Page(after), respond(std::move(behind)));
    });
  });
}

Reactor* MasterService::PurgeQuarantined(Context* context,
                                         const v1::PurgeQuarantinedRequest* request,
                                         v1::PurgeQuarantinedResponse*) {
  if (request->interrupted_writes()) {
    return AsLeader(context, absl::OkStatus(), [this](UnaryAnswer answer) {
      leader().inherited_spares.Purge(FinishWithHint(rpcs_, std::move(answer)));
    });
  }
  return ReadAsLeader(context, absl::OkStatus(), [this, request] {
    return leader().fsck.PurgeQuarantined(ChunkHandle(request->handle()), request->server_id());
  });
}

Reactor* MasterService::FreeDoomed(Context* context, const v1::FreeDoomedRequest* request,
                                   v1::FreeDoomedResponse* response) {
  if (request->has_retained_age_ms()) {
    return AsLeader(
        context, ValidatePrefix(request->retained_bucket()), [this, request](UnaryAnswer answer) {
          leader().history.EndRetained(request->retained_age_ms(), request->retained_bucket(),
                                       FinishWithHint(rpcs_, std::move(answer)));
        });
  }
  return AsLeader(context, absl::OkStatus(), [this, response](UnaryAnswer answer) {
    response->set_chunks(machine_.SumDoomed().handles);
    machine_.ForEachServedShard([&](const Shard& shard) {
      for (const auto& [position, entry] : shard.doomed().entries())
        response->set_bytes(response->bytes() + DoomedList::DiskBytes(entry));
    });
    ShortenGrace(machine_, proposer_, 0,
                 [this, answer = std::move(answer)](absl::Status status) mutable {
                   if (status.ok()) status = CheckLeading();
                   if (!status.ok()) return answer.Finish(rpcs_.WithHint(status));
                   leader().history.EndAll(FinishWithHint(rpcs_, std::move(answer)));
                 });
  });
}

Reactor* MasterService::GetGroupClock(Context* context, const v1::GetGroupClockRequest*,
                                      v1::GetGroupClockResponse* response) {
  return AskLeader(context, absl::OkStatus(), [this, response] {
    if (starts_on_old_copy) return NotReadyError("the node is starting", absl::Milliseconds(100));
    *response = leader().wall_clock.Describe(member_.directory().settings().grace_ms());
    return absl::OkStatus();
  });
}

Reactor* MasterService::ConfirmGroupClock(Context* context,
                                          const v1::ConfirmGroupClockRequest* request,
                                          v1::ConfirmGroupClockResponse*) {
  return AsLeader(context, absl::OkStatus(), [this, request](UnaryAnswer answer) {
    leader().wall_clock.Confirm(request->unix_ms(), FinishWithHint(rpcs_, std::move(answer)));
  });
}

Reactor* MasterService::ReclaimSpace(Context* context, const v1::ReclaimSpaceRequest*,
                                     v1::ReclaimSpaceResponse* response) {
  return AskLeader(context, absl::OkStatus(), [this, response] {
    leader().space.OnRequest();
    response->set_in_progress(leader().space.InProgress());
  });
}

Reactor* MasterService::CountCopies(Context* context, const v1::CountCopiesRequest* request,
                                    v1::CountCopiesResponse* response) {
  return AsLeader(context, absl::OkStatus(), [this, request, response](UnaryAnswer answer) {
    if (const absl::Status& salvage = machine_.salvage_status(); !salvage.ok()) {
      return answer.Finish(absl::DataLossError(absl::StrCat(
          "the metadata database is damaged and could not be rebuilt: ", salvage.message())));
    }
    ForgetRepairedDamage();
    if (!damage_.ok()) return answer.Finish(damage_);
    // Only ballastd has reports.
    if (const auto lost = node_storage_ ? std::nullopt : ReportOf(machine_.FindLostObjects())) {
      return answer.Finish(absl::DataLossError(absl::StrCat(lost->text, "; ", lost->remedy)));
    }
    leader().census.Count(*request,
                          [response, answer = std::move(answer)](
                              const absl::StatusOr<v1::CountCopiesResponse>& counts) mutable {
                            if (counts.ok()) *response = *counts;
                            answer.Finish(counts.status());
                          });
  });
}

Reactor* MasterService::CheckRemoval(Context* context, const v1::CheckRemovalRequest* request,
                                     v1::CheckRemovalResponse* response) {
  return AsLeader(context, absl::OkStatus(), [this, request, response](UnaryAnswer answer) {
    const std::vector<std::string> ids = absl::StrSplit(request->server_id(), ',');
    leader().fsck.CheckRemoval(ids, [this, response, answer = std::move(answer)](
                                        absl::StatusOr<v1::CheckRemovalResponse> check) mutable {
      if (check.ok()) *response = *std::move(check);
      answer.Finish(rpcs_.WithHint(check.status()));
    });
  });
}

Reactor* MasterService::MoveReplicas(Context* context, const v1::MoveReplicasRequest* request,
                                     v1::MoveReplicasResponse* response) {
  return AsLeader(context, Check(*request), [this, request, response](UnaryAnswer answer) mutable {
    // Behind a barrier, so that a leader that was deposed unknowingly denies no replica's
    // existence.
    LeadBehindBarrier(std::move(answer), [this, request, response](UnaryAnswer behind) mutable {
      RunMoves(leader().copies, *request, *response, FinishWithHint(rpcs_, std::move(behind)));
    });
  });
}

Reactor* MasterService::CheckBalance(Context* context, const v1::CheckBalanceRequest*,
                                     v1::CheckBalanceResponse* response) {
  return AskLeader(context, absl::OkStatus(),
                   [this, response] { *response = leader().report.Balance(); });
}

Reactor* MasterService::ListMigrations(Context* context, const v1::ListMigrationsRequest*,
                                       v1::ListMigrationsResponse* response) {
  return AskLeader(context, absl::OkStatus(),
                   [this, response] { *response = leader().receiver.Report(); });
}

Reactor* MasterService::ListCopies(Context* context, const v1::ListCopiesRequest* request,
                                   v1::ListCopiesResponse* response) {
  const absl::Status checked = request->ended_max() <= kCopiesShownMax
                                   ? absl::OkStatus()
                                   : InvalidArgument("ended_max is at most 1000");
  return AskLeader(context, checked, [this, request, response] {
    const CopyScheduler& copies = leader().copies.scheduler;
    const auto add = [&](const CopyTask& task, v1::CopyInfo::State state, SteadyTime since,
                         ServerIndex source) -> v1::CopyInfo& {
      v1::CopyInfo& info = *response->add_copies();
      info.set_handle(task.handle.value());
      info.set_state(state);
      info.set_purpose(std::string(CopyPurposeName(task.purpose)));
      info.set_age_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(leader().Now() - since)));
      const auto name = [this](ServerIndex server, auto mutable_server) {
        if (const auto* const entry = member_.directory().Find(server)) {
          mutable_server()->set_server_id(entry->server_id());
          mutable_server()->set_name(entry->name());
        }
      };
      name(source, [&] { return info.mutable_source(); });
      name(task.target, [&] { return info.mutable_target(); });
      name(task.trim_from, [&] { return info.mutable_trimmed(); });
      return info;
    };
    const std::deque<CopyHistory::Entry>& ended = copies.history().entries();
    const size_t shown = std::min<size_t>(request->ended_max(), ended.size());
    for (auto entry = ended.end() - static_cast<ptrdiff_t>(shown); entry != ended.end(); ++entry) {
      const bool done = entry->status.ok();
      add(entry->task, done ? v1::CopyInfo::STATE_DONE : v1::CopyInfo::STATE_FAILED, entry->at,
          ServerIndex(0))
          .set_error(std::string(entry->status.message()));
    }
    copies.ForEach([&](const CopyTask& task, CopyScheduler::State state, SteadyTime since,
                       ServerIndex source) {
      using State = CopyScheduler::State;
      add(task,
          state == State::kWaiting     ? v1::CopyInfo::STATE_WAITING
          : state == State::kOrdered   ? v1::CopyInfo::STATE_COPYING
          : state == State::kReporting ? v1::CopyInfo::STATE_CHECKING
                                       : v1::CopyInfo::STATE_LOGGING,
          since, source);
    });
  });
}

}  // namespace ballast::master
