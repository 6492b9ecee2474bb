// SPDX-License-Identifier: Apache-2.0
#include "services/master/rpc/master_service.h"

#include <algorithm>
#include <vector>

#include "absl/strings/string_view.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/files/device_id.h"
#include "common/env/memory_budget.h"
#include "common/types/objects/key.h"
#include "services/master/fleet/write_safety.h"
#include "services/master/leader/objects/object_reads.h"
#include "services/master/leader/objects/write_replies.h"
#include "services/master/metadata/requests.h"
#include "services/master/rpc/master_service_calls.h"
#include "services/master/rpc/reserved_access.h"

// What all calls share, sessions, batches, reads, writes and status.
// Repair, rebalancing and moves: master_service_maintenance.cc.

namespace ballast::master {

MasterService::MasterService(Member& member, PlacementView& view, Clock& clock,
                             MasterServiceFacts facts)
    : member_(member),
      clock_(clock),
      machine_(member.machine()),
      proposer_(member.proposer()),
      view_(view),
      node_storage_(std::move(facts.node_storage)),
      run_read_(std::move(facts.run_read)),
      on_damage_(std::move(facts.on_damage)),
      rpcs_(member.executor(),
            {"the master", std::move(facts.cluster_id), std::move(facts.addresses), facts.node,
             facts.device_id},
            [this] { return proposer_.log(); }) {}

void MasterService::SetSettings(const v1::Settings& settings) {
  absl::MutexLock lock(&mu_);
  settings_ = settings;
  settings_->clear_protections();  // every request copies the rest
}

absl::Status MasterService::CheckSettingsKnown() const {
  absl::MutexLock lock(&mu_);
  return settings_.has_value()
             ? absl::OkStatus()
             : NotReadyError("the cluster's settings have not come from shardctl yet",
                             absl::Milliseconds(500));
}

v1::Settings MasterService::settings() const {
  absl::MutexLock lock(&mu_);
  return settings_.value_or(DefaultSettings());
}

CommandContext MasterService::ContextNow() const {
  const v1::Settings settings = this->settings();
  return {.wall_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(clock_.WallNow())),
          .grace_ms = settings.grace_ms(),
          .draft_expiry_ms = settings.draft_expiry_ms()};
}

absl::Status MasterService::CheckLeading() const {
  if (proposer_.leading()) return absl::OkStatus();
  if (proposer_.log() == nullptr || proposer_.log()->state().role == ReplicatedLog::Role::kLeader) {
    return rpcs_.NotServing();
  }
  return NotLeaderError(rpcs_.LeaderAddress());
}

void MasterService::ScanBehindBarrier(UnaryAnswer answer, absl::AnyInvocable<Prefetch()> plan) {
  auto then = [this, plan = std::move(plan)](UnaryAnswer behind) mutable {
    Prefetch work = plan();
    if (!work) return behind.Finish(absl::OkStatus());
    auto run = [this, work = std::move(work), behind = std::move(behind),
                recoveries = machine_.recoveries()]() mutable {
      const absl::Status status = work();
      status.ok() ? behind.Finish(status) : FailRead(std::move(behind), status, recoveries);
    };
    if (!run_read_ || !HasStoredTables(machine_)) return run();
    run_read_(std::move(run));
  };
  LeadBehindBarrier(std::move(answer), std::move(then));
}

void MasterService::RunPrefetch(std::vector<Prefetch> plan, UnaryAnswer answer,
                                absl::AnyInvocable<void(UnaryAnswer)> work) {
  run_read_([this, plan = std::move(plan), answer = std::move(answer), work = std::move(work),
             recoveries = machine_.recoveries()]() mutable {
    for (Prefetch& prefetch : plan) {
      if (const absl::Status status = prefetch(); !status.ok()) {
        return FailRead(std::move(answer), status, recoveries);
      }
    }
    member_.executor().Post([this, answer = std::move(answer), work = std::move(work)]() mutable {
      const absl::Status leading = CheckLeading();
      leading.ok() ? work(std::move(answer)) : answer.Finish(leading);
    });
  });
}

void MasterService::CountLoad(uint64_t weight) {
  if (weight > 0 && member_.leader() != nullptr) leader().bundles.OnClientRequest(weight);
}

void MasterService::FailRead(UnaryAnswer answer, const absl::Status& status, uint64_t recoveries) {
  if (!absl::IsDataLoss(status) || !on_damage_) return answer.Finish(status);
  member_.executor().Post([this, status, recoveries, answer = std::move(answer)]() mutable {
    const bool handed_over = on_damage_(status);
    const bool repaired = machine_.HasRecoveredSince(recoveries);
    ForgetRepairedDamage();
    if (!repaired) {
      damage_.Update(status);
      damage_recoveries_ = machine_.recoveries();
    }
    answer.Finish(handed_over || repaired ? NotReadyError(status.message(), absl::Milliseconds(100))
                                          : status);
  });
}

void MasterService::ForgetRepairedDamage() {
  if (machine_.HasRecoveredSince(damage_recoveries_)) damage_ = absl::OkStatus();
}

// --- sessions ------------------------------------------------------------------------------------

Reactor* MasterService::OpenSessions(Context* context, const v1::OpenSessionsRequest* request,
                                     v1::OpenSessionsResponse* response) {
  const auto work = [this, request, response](UnaryAnswer answer) {
    std::vector<mlog::Command> commands;
    for (uint32_t shard : request->shards()) {
      if (const auto serving = machine_.Serving(ShardId(shard)); !serving.ok()) {
        answer.Finish(serving.status());
        return;
      }
      commands.emplace_back(CommandFor(ShardId(shard))).mutable_open_session();
    }
    ProposeAll(
        proposer_, std::move(commands),
        [this, response, answer = std::move(answer)](const ProposedResults& results) mutable {
          absl::Status status;
          for (const absl::StatusOr<mlog::Result>& result : results) {
            status.Update(result.ok() ? ToStatus(*result) : rpcs_.WithHint(result.status()));
            response->add_session_ids(result.ok() ? result->session_id() : 0);
          }
          answer.Finish(status);
        });
  };
  return AsLeader(context, Check(*request, machine_.shard_count()), work);
}

Reactor* MasterService::CloseSessions(Context* context, const v1::CloseSessionsRequest* request,
                                      v1::CloseSessionsResponse*) {
  const auto work = [this, request](UnaryAnswer answer) {
    std::vector<mlog::Command> commands;
    for (uint64_t id : request->session_ids()) {
      if (!machine_.Serving(ShardOfId(id)).ok()) continue;
      commands.emplace_back(CommandFor(ShardOfId(id))).mutable_close_session()->set_session_id(id);
    }
    ProposeAll(proposer_, std::move(commands),
               [this, answer = std::move(answer)](const ProposedResults& results) mutable {
                 answer.Finish(rpcs_.WithHint(FirstLogFailure(results)));
               });
  };
  return AsLeader(context, Check(*request), work);
}

// --- batches -------------------------------------------------------------------------------------

Reactor* MasterService::Batch(Context* context, const v1::BatchRequest* request,
                              v1::BatchResponse* response) {
  absl::Status checked = CheckSettingsKnown();
  if (checked.ok()) checked = Check(*request, machine_.shard_count(), settings());
  checked.Update(CheckMayRun(*context, *request));
  std::vector<mlog::Command> commands;
  if (checked.ok()) {
    const CommandContext now = ContextNow();
    const v1::Settings settings = this->settings();
    for (const v1::BatchRequest::Operation& one : request->operations()) {
      commands.push_back(ToCommand(one, machine_.shard_count(), settings, now));
    }
  }
  return AsLeader(
      context, checked,
      [this, request, response, commands = std::move(commands)](UnaryAnswer answer) mutable {
        std::vector<Prefetch> plan;
        PlanPrefetch(machine_, *request, plan);
        uint64_t weight = 0;  // a read has an empty command
        for (const mlog::Command& command : commands) {
          PlanPrefetch(machine_, command, plan);
          weight += RequestWeight(command);
        }
        CountLoad(weight);
        AfterPrefetch(
            std::move(plan), std::move(answer),
            [this, request, response, commands = std::move(commands)](UnaryAnswer loaded) mutable {
              const auto spares = [this] { return member_.leader() ? &leader().spares : nullptr; };
              RunBatch({&machine_, &view_, &proposer_, spares}, *request, std::move(commands),
                       *response, [this, response, loaded = std::move(loaded)]() mutable {
                         for (const auto& outcome : response->outcomes())
                           CountLoad(RequestWeight(outcome.get_object()) - 1);
                         loaded.Finish(absl::OkStatus());
                       });
            });
      });
}

// --- reads ---------------------------------------------------------------------------------------

Reactor* MasterService::StatObject(Context* context, const v1::StatObjectRequest* request,
                                   v1::StatObjectResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request), CheckMayRead(*context, request->key())});
  return ReadKeyAsLeader(
      context, checked, [this, request](auto& plan) { PlanReadPrefetch(machine_, *request, plan); },
      [this, request, response] {
        CountLoad(IsReservedKey(request->key()) ? 0 : 1);
        return ReadInfo(machine_, view_, *request, *response);
      });
}

Reactor* MasterService::GetObject(Context* context, const v1::GetObjectRequest* request,
                                  v1::GetObjectResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request), CheckMayRead(*context, request->key())});
  return ReadKeyAsLeader(
      context, checked, [this, request](auto& plan) { PlanReadPrefetch(machine_, *request, plan); },
      [this, request, response] {
        absl::Status read = ReadObject(machine_, view_, *request, *response);
        CountLoad(IsReservedKey(request->key()) ? 0 : RequestWeight(*response));
        return read;
      });
}

Reactor* MasterService::GetChunks(Context* context, const v1::GetChunksRequest* request,
                                  v1::GetChunksResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request), CheckMayRead(*context, request->key())});
  return ReadKeyAsLeader(
      context, checked,
      [this, request](auto& plan) { machine_.PlanPrefetch(request->key(), 0, plan); },
      [this, request, response] { return ReadChunks(machine_, view_, *request, *response); });
}

Reactor* MasterService::ListObjects(Context* context, const v1::ListObjectsRequest* request,
                                    v1::ListObjectsResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request), CheckMayRead(*context, request->prefix())});
  const absl::string_view hidden = HiddenPrefix(*context, request->prefix());
  return AsLeader(context, checked, [this, request, response, hidden](UnaryAnswer answer) {
    CountLoad(ListingWeight(request->prefix()));
    ScanBehindBarrier(std::move(answer), [=, this] {
      if (request->has_as_of()) return PlanListAsOf(machine_, *request, *response);
      if (Prefetch work = PlanListOfFork(machine_, fork_listings_, *request, *response))
        return work;
      Prefetch work = run_read_ ? PlanList(machine_, *request, *response, hidden) : nullptr;
      if (!work) ReadList(machine_, *request, *response, hidden);
      return work;
    });
  });
}

// --- chunk servers and status --------------------------------------------------------------------

Reactor* MasterService::ReportBadReplica(Context* context,
                                         const v1::ReportBadReplicaRequest* request,
                                         v1::ReportBadReplicaResponse*) {
  return AskLeader(context, absl::OkStatus(), [this, request] {
    view_.ReportBadReplica(ChunkHandle(request->handle()), request->server_id());
  });
}

Reactor* MasterService::ListServers(Context* context, const v1::ListServersRequest* request,
                                    v1::ListServersResponse* response) {
  return AskLeader(context, absl::OkStatus(), [this, request, response] {
    for (v1::ServerStatus& server : leader().report.Servers()) {
      if (request->with_removed() || server.admin_state() != v1::SERVER_STATE_REMOVED) {
        *response->add_servers() = std::move(server);
      }
    }
  });
}

v1::NodeStorageStatus MasterService::DescribeNodeStorage() const {
  using Disk = v1::NodeStorageStatus::Disk;
  NodeStorage storage = node_storage_();
  if (const auto lost = ReportOf(machine_.FindLostObjects())) storage.reports.push_back(*lost);
  v1::NodeStorageStatus status;
  status.set_metadata_copies_wanted(storage.metadata_copies_wanted);
  status.set_backup_problem(PrintableText(storage.backup_problem));
  status.mutable_unreachable()->Assign(storage.unreachable.begin(), storage.unreachable.end());
  for (const NodeReport& report : storage.reports) {
    v1::NodeStorageStatus::Report& out = *status.add_reports();
    out.set_code(report.code);
    out.set_severity(report.severity);
    out.set_text(PrintableText(report.text));
    out.set_remedy(PrintableText(report.remedy));
    out.set_command(PrintableText(report.command));
  }
  for (const NodeDisk& disk : storage.disks) {
    Disk& out = *status.add_disks();
    out.set_path(IsValidUtf8(disk.path) ? disk.path : PrintableText(disk.path));
    out.set_server_id(disk.server_id);
    out.set_metadata_bytes(disk.metadata_bytes);
    for (const std::string& lack : disk.lacks) out.add_lacks(PrintableText(lack));
    out.set_device_id(DeviceId(disk.device, disk.path));
    out.set_metadata(disk.metadata == NodeDisk::Metadata::kCurrent   ? Disk::METADATA_CURRENT
                     : disk.metadata == NodeDisk::Metadata::kSyncing ? Disk::METADATA_SYNCING
                                                                     : Disk::METADATA_NONE);
    out.set_problem(PrintableText(disk.problem));
  }
  return status;
}

Reactor* MasterService::GetGroupStatus(Context* context, const v1::GetGroupStatusRequest*,
                                       v1::GetGroupStatusResponse* response) {
  return rpcs_.Start(context, [this, response](UnaryAnswer answer) {
    // Until there is a log, the machine may be in the hands of its recovery.
    if (!rpcs_.DescribeMember(*response)) {
      answer.Finish(CheckLeading());
      return;
    }
    response->set_group_id(machine_.group().value());
    response->set_unix_ms(absl::ToUnixMillis(RealClock().WallNow()));
    response->set_is_leader(proposer_.leading());
    response->set_config_version(machine_.config_version().value());
    const MasterMachine::Counts counts = machine_.Count();
    response->set_shard_count(static_cast<uint32_t>(counts.shards));
    response->set_object_count(counts.objects);
    response->set_chunk_count(counts.chunks);
    response->set_draft_count(counts.drafts);
    response->set_doomed_count(counts.doomed);
    response->set_session_count(counts.sessions);
    response->set_resident_bytes(ProcessResidentBytes());
    if (node_storage_) *response->mutable_node_storage() = DescribeNodeStorage();
    if (member_.leader() != nullptr) {
      const LocationPlanner::Health& health = leader().locations.health();
      response->set_chunks_without_live_replica(health.without_live_replica);
      response->set_chunks_below_wanted(health.below_wanted);
      response->set_shards_unsettled(leader().fleet.CountUnsettled());
    }
    answer.Finish(absl::OkStatus());
  });
}

namespace {

template <typename Request, typename Response>
std::shared_ptr<DirectCall> Start(MasterService& service, const MethodCall& call,
                                  grpc::ServerUnaryReactor* (MasterService::*method)(
                                      grpc::CallbackServerContext*, const Request*, Response*)) {
  return DirectCallOf<Request, Response>::Start(
      call.request, [&](grpc::CallbackServerContext* context, const Request* request,
                        Response* response) { (service.*method)(context, request, response); });
}

}  // namespace

std::shared_ptr<DirectCall> StartDirectCall(MasterService& service, const MethodCall& call) {
  if (call.method.service()->full_name() != v1::Master::service_full_name()) {
    return nullptr;
  }
  const absl::string_view name = call.method.name();
  if (name == "Batch") return Start(service, call, &MasterService::Batch);
  if (name == "GetObject") return Start(service, call, &MasterService::GetObject);
  if (name == "StatObject") return Start(service, call, &MasterService::StatObject);
  if (name == "GetChunks") return Start(service, call, &MasterService::GetChunks);
  if (name == "ListObjects") return Start(service, call, &MasterService::ListObjects);
  if (name == "ListVersions") return Start(service, call, &MasterService::ListVersions);
  if (name == "PutInline") return Start(service, call, &MasterService::PutInline);
  if (name == "DeleteObject") return Start(service, call, &MasterService::DeleteObject);
  if (name == "BeginWrite") return Start(service, call, &MasterService::BeginWrite);
  if (name == "AllocateChunks") return Start(service, call, &MasterService::AllocateChunks);
  if (name == "SealChunks") return Start(service, call, &MasterService::SealChunks);
  if (name == "CommitObject") return Start(service, call, &MasterService::CommitObject);
  if (name == "UpdateMetadata") return Start(service, call, &MasterService::UpdateMetadata);
  if (name == "AbortWrite") return Start(service, call, &MasterService::AbortWrite);
  if (name == "BeginUpload") return Start(service, call, &MasterService::BeginUpload);
  if (name == "FinishPart") return Start(service, call, &MasterService::FinishPart);
  if (name == "SetObjectLock") return Start(service, call, &MasterService::SetObjectLock);
  if (name == "GetUsage") return Start(service, call, &MasterService::GetUsage);
  if (name == "GetHistory") return Start(service, call, &MasterService::GetHistory);
  if (name == "ListParts") return Start(service, call, &MasterService::ListParts);
  if (name == "GetEventBacklog") return Start(service, call, &MasterService::GetEventBacklog);
  if (name == "FetchEvents") return Start(service, call, &MasterService::FetchEvents);
  if (name == "AcknowledgeEvents") return Start(service, call, &MasterService::AcknowledgeEvents);
  if (name == "ListUploads") return Start(service, call, &MasterService::ListUploads);
  if (name == "SetBucketRules") return Start(service, call, &MasterService::SetBucketRules);
  if (name == "RaiseWriteEpoch") return Start(service, call, &MasterService::RaiseWriteEpoch);
  if (name == "ListServers") return Start(service, call, &MasterService::ListServers);
  if (name == "GetMaintenance") return Start(service, call, &MasterService::GetMaintenance);
  if (name == "CheckBalance") return Start(service, call, &MasterService::CheckBalance);
  if (name == "GetGroupClock") return Start(service, call, &MasterService::GetGroupClock);
  if (name == "GetReplicationBacklog")
    return Start(service, call, &MasterService::GetReplicationBacklog);
  return nullptr;
}

// Mutations: small values, deletion, and the steps of a large write.

Reactor* MasterService::PutInline(Context* context, const v1::PutInlineRequest* request,
                                  v1::PutInlineResponse* response) {
  absl::Status checked = CheckSettingsKnown();
  if (checked.ok()) checked = Check(*request, machine_.shard_count(), settings());
  checked.Update(CheckMayChange(*context, request->key()));
  return Mutate(
      context, checked,
      [&] { return ToCommand(machine_.ShardOf(request->key()), *request, ContextNow()); },
      [response](const mlog::Result& result) { FillStored(result, *response); });
}

Reactor* MasterService::DeleteObject(Context* context, const v1::DeleteObjectRequest* request,
                                     v1::DeleteObjectResponse* response) {
  return MutateKey(context, *request, CheckMayDelete(*context, *request),
                   [response](const mlog::Result& result) { FillDeleted(result, *response); });
}

Reactor* MasterService::BeginWrite(Context* context, const v1::BeginWriteRequest* request,
                                   v1::BeginWriteResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request, machine_.shard_count()), CheckSettingsKnown(),
                  CheckMayChange(*context, request->key())});
  mlog::Command command;
  if (checked.ok()) {
    const ReplicaCounts replicas = ReplicasOf(request->wanted_replicas(), settings());
    command = ToCommand(machine_.ShardOf(request->key()), *request, replicas.wanted,
                        replicas.required, ContextNow());
  }
  return AsLeader(
      context, checked,
      [this, request, response, command = std::move(command)](UnaryAnswer answer) mutable {
        if (const auto serving = machine_.Serving(ShardId(command.shard())); !serving.ok()) {
          answer.Finish(serving.status());
          return;
        }
        // Servers first: a write that cannot succeed now leaves no draft behind.
        auto placed = PlaceFirstChunks(machine_, view_, *request, command);
        if (!placed.ok()) {
          answer.Finish(placed.status());
          return;
        }
        auto fill = [this, request, response,
                     write = *std::move(placed)](const mlog::Result& result) mutable {
          FillBegun(machine_, view_, *request, result, std::move(write), *response);
        };
        if (const auto begun = leader().spares.TryBegin(*request, command)) {
          response->set_spare(true);
          answer.Finish(StatusOfStep(fill, *begun));
          return;
        }
        Propose(std::move(command), std::move(answer), std::move(fill));
      });
}

Reactor* MasterService::AllocateChunks(Context* context, const v1::AllocateChunksRequest* request,
                                       v1::AllocateChunksResponse* response) {
  const ShardId shard = ShardOfId(request->draft_id());
  return AsLeader(context, Check(*request), [this, request, response, shard](UnaryAnswer answer) {
    mlog::Command command = ToCommand(shard, *request);
    StripePlacements stripes = PlaceNextStripes(machine_, view_, *request);
    if (request->with_stripes() && view_.policy().enabled()) {
      command.mutable_allocate_chunks()->set_fragment_count(stripes.fragment_count());
    }
    // The draft's replica counts come with the result, so servers are chosen after it. If there are
    // none, the handles stay unused; a retry gets the same ones and another choice.
    Propose(std::move(command), std::move(answer),
            [this, request, response, shard,
             stripes = std::move(stripes)](const mlog::Result& result) mutable -> absl::Status {
              if (result.allocated().count() == 0) return absl::OkStatus();
              PlacementRequest placement =
                  ToPlacement(*request, {{}, result.wanted_replicas()}, result.required_replicas());
              const Shard* const held = machine_.FindShard(shard);
              if (const Draft* draft = held ? held->drafts().Find(placement.draft) : nullptr) {
                placement.storage_class = draft->storage_class;
                placement.wanted_replicas =
                    std::max(placement.required_replicas,
                             ReplicasOfNextChunk(held->drafts(), *draft, view_.policy()).wanted);
              }
              placement.is_fallback = !stripes.stripes.empty();
              ASSIGN_OR_RETURN(auto placements, view_.PlaceChunks(placement));
              AddPlacements(shard, result.allocated(), std::move(placements), *response);
              AddStripes(shard, result.fragments(), std::move(stripes),
                         *response->mutable_chunks());
              return absl::OkStatus();
            });
  });
}

Reactor* MasterService::SealChunks(Context* context, const v1::SealChunksRequest* request,
                                   v1::SealChunksResponse*) {
  absl::Status checked = Check(*request);
  if (request->has_binding()) checked.Update(CheckSettingsKnown());
  checked.Update(CheckMayChange(*context, request->binding().key()));
  return Mutate(
      context, checked,
      [&] { return ToCommand(ShardOfId(request->draft_id()), *request, settings()); },
      [](const mlog::Result&) {});
}

Reactor* MasterService::CommitObject(Context* context, const v1::CommitObjectRequest* request,
                                     v1::CommitObjectResponse* response) {
  return MutateKey(context, *request, CheckMayChange(*context, request->key()),
                   [response](const mlog::Result& result) { FillCommitted(result, *response); });
}

Reactor* MasterService::AbortWrite(Context* context, const v1::AbortWriteRequest* request,
                                   v1::AbortWriteResponse*) {
  return Mutate(
      context, Check(*request), [&] { return ToCommand(ShardOfId(request->draft_id()), *request); },
      [](const mlog::Result&) {});
}

Reactor* MasterService::SetReplication(Context* context, const v1::SetReplicationRequest* request,
                                       v1::SetReplicationResponse*) {
  absl::Status checked = Check(*request, machine_.shard_count());
  if (request->follow_default()) checked.Update(CheckSettingsKnown());
  checked.Update(CheckMayChange(*context, request->key()));
  return Mutate(
      context, checked,
      [&] {
        mlog::Command command = ToCommand(machine_.ShardOf(request->key()), *request, settings());
        command.set_wall_unix_ms(ContextNow().wall_unix_ms);
        return command;
      },
      [](const mlog::Result&) {});
}

// Objects that are written part by part.

Reactor* MasterService::BeginUpload(Context* context, const v1::BeginUploadRequest* request,
                                    v1::BeginUploadResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request, machine_.shard_count()), CheckSettingsKnown(),
                  CheckMayChange(*context, request->key())});
  return Mutate(
      context, checked,
      [&] {
        const ReplicaCounts replicas = ReplicasOf(request->wanted_replicas(), settings());
        return ToCommand(machine_.ShardOf(request->key()), *request, replicas.wanted,
                         replicas.required, ContextNow());
      },
      [response](const mlog::Result& result) { response->set_upload_id(result.draft_id()); });
}

Reactor* MasterService::FinishPart(Context* context, const v1::FinishPartRequest* request,
                                   v1::FinishPartResponse*) {
  return Mutate(
      context, Check(*request),
      [&] { return ToCommand(ShardOfId(request->draft_id()), *request, ContextNow()); },
      [](const mlog::Result&) {});
}

Reactor* MasterService::ListParts(Context* context, const v1::ListPartsRequest* request,
                                  v1::ListPartsResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request), CheckMayRead(*context, request->key())});
  return ReadAsLeader(context, checked, [this, request, response] {
    return ReadParts(machine_, *request, *response);
  });
}

Reactor* MasterService::ListUploads(Context* context, const v1::ListUploadsRequest* request,
                                    v1::ListUploadsResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request), CheckMayRead(*context, request->prefix())});
  return ReadAsLeader(context, checked,
                      [this, request, response] { ReadUploads(machine_, *request, *response); });
}

}  // namespace ballast::master
