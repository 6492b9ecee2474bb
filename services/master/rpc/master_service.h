// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/env/clock.h"
#include "common/raft/log/log_rpcs.h"
#include "common/rpc/server/direct_call.h"
#include "common/types/cluster/nodes.h"
#include "common/types/ids.h"
#include "common/types/rpc_method.h"
#include "protos/master_service.grpc.pb.h"
#include "protos/shardctl_service.pb.h"
#include "services/master/leader/member.h"
#include "services/master/leader/objects/event_delivery.h"
#include "services/master/leader/objects/placement_view.h"
#include "services/master/leader/proposer.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/history/as_of_reads.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

struct MasterServiceFacts {
  std::string cluster_id;
  NodeId node;
  std::map<NodeId, std::string> addresses;   // of all members of the group, for NOT_LEADER hints
  uint64_t device_id = 0;                    // of its directory
  NodeStorageSource node_storage = nullptr;  // only in ballastd
  // Runs a task that reads the database on another thread. Null: the executor reads it.
  std::function<void(Task)> run_read = nullptr;
  // Called on the executor when such a read has found damage that could not be repaired. May rebuild
  // the database. Returns whether another member is taking over, where the request may succeed. May be null.
  std::function<bool(const absl::Status&)> on_damage = nullptr;
};

// The Master RPCs (protos/master_service.proto) on a machine that a replicated log drives.
//
// A call is checked on gRPC's thread, with all that needs no state: form, fingerprint, command. The
// executor does the rest: is this the leader, is the shard served here, read barrier or proposal.
// Mutations are answered when committed and applied, reads after a barrier. gRPC's threads never
// block; every call is finished exactly once, also when the log drops it.
//
// Concurrency: RPC methods on gRPC's threads; SetSettings on any.
// The machine is not touched before the proposer has a log.
// Ownership: all references outlive the service; `executor` must run until the gRPC server has shut
// down, and have ended before the service is destroyed.
class MasterService final : public v1::Master::CallbackService {
 public:
  // `view`: who chooses servers for chunks; usually `member`.
  MasterService(Member& member, PlacementView& view, Clock& clock, MasterServiceFacts facts);

  // The cluster's settings as shardctl tells them. Until then calls whose log entries depend on
  // them get NOT_READY: a default in the log would stay there.
  void SetSettings(const v1::Settings& settings);

  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  Reactor* OpenSessions(Context* context, const v1::OpenSessionsRequest* request,
                        v1::OpenSessionsResponse* response) override;
  Reactor* CloseSessions(Context* context, const v1::CloseSessionsRequest* request,
                         v1::CloseSessionsResponse* response) override;
  Reactor* Batch(Context* context, const v1::BatchRequest* request,
                 v1::BatchResponse* response) override;
  Reactor* StatObject(Context* context, const v1::StatObjectRequest* request,
                      v1::StatObjectResponse* response) override;
  Reactor* GetObject(Context* context, const v1::GetObjectRequest* request,
                     v1::GetObjectResponse* response) override;
  Reactor* GetChunks(Context* context, const v1::GetChunksRequest* request,
                     v1::GetChunksResponse* response) override;
  Reactor* ListObjects(Context* context, const v1::ListObjectsRequest* request,
                       v1::ListObjectsResponse* response) override;
  Reactor* PutInline(Context* context, const v1::PutInlineRequest* request,
                     v1::PutInlineResponse* response) override;
  Reactor* DeleteObject(Context* context, const v1::DeleteObjectRequest* request,
                        v1::DeleteObjectResponse* response) override;
  Reactor* BeginWrite(Context* context, const v1::BeginWriteRequest* request,
                      v1::BeginWriteResponse* response) override;
  Reactor* AllocateChunks(Context* context, const v1::AllocateChunksRequest* request,
                          v1::AllocateChunksResponse* response) override;
  Reactor* SealChunks(Context* context, const v1::SealChunksRequest* request,
                      v1::SealChunksResponse* response) override;
  Reactor* CommitObject(Context* context, const v1::CommitObjectRequest* request,
                        v1::CommitObjectResponse* response) override;
  Reactor* AbortWrite(Context* context, const v1::AbortWriteRequest* request,
                      v1::AbortWriteResponse* response) override;
  Reactor* BeginUpload(Context* context, const v1::BeginUploadRequest* request,
                       v1::BeginUploadResponse* response) override;
  Reactor* FinishPart(Context* context, const v1::FinishPartRequest* request,
                      v1::FinishPartResponse* response) override;
  Reactor* ListParts(Context* context, const v1::ListPartsRequest* request,
                     v1::ListPartsResponse* response) override;
  Reactor* ListUploads(Context* context, const v1::ListUploadsRequest* request,
                       v1::ListUploadsResponse* response) override;
  Reactor* SetReplication(Context* context, const v1::SetReplicationRequest* request,
                          v1::SetReplicationResponse* response) override;
  Reactor* UpdateMetadata(Context* context, const v1::UpdateMetadataRequest* request,
                          v1::UpdateMetadataResponse* response) override;
  Reactor* RaiseWriteEpoch(Context* context, const v1::RaiseWriteEpochRequest* request,
                           v1::RaiseWriteEpochResponse* response) override;
  Reactor* ListVersions(Context* context, const v1::ListVersionsRequest* request,
                        v1::ListVersionsResponse* response) override;
  Reactor* SetObjectLock(Context* context, const v1::SetObjectLockRequest* request,
                         v1::SetObjectLockResponse* response) override;
  Reactor* SetBucketRules(Context* context, const v1::SetBucketRulesRequest* request,
                          v1::SetBucketRulesResponse* response) override;
  Reactor* GetUsage(Context* context, const v1::GetUsageRequest* request,
                    v1::GetUsageResponse* response) override;
  Reactor* GetEventBacklog(Context* context, const v1::GetEventBacklogRequest* request,
                           v1::GetEventBacklogResponse* response) override;
  Reactor* FetchEvents(Context* context, const v1::FetchEventsRequest* request,
                       v1::FetchEventsResponse* response) override;
  Reactor* AcknowledgeEvents(Context* context, const v1::AcknowledgeEventsRequest* request,
                             v1::AcknowledgeEventsResponse* response) override;
  Reactor* AddEvents(Context* context, const v1::AddEventsRequest* request,
                     v1::AddEventsResponse* response) override;
  Reactor* ListDeleted(Context* context, const v1::ListDeletedRequest* request,
                       v1::ListDeletedResponse* response) override;
  Reactor* RestoreDeleted(Context* context, const v1::RestoreDeletedRequest* request,
                          v1::RestoreDeletedResponse* response) override;
  Reactor* GetHistory(Context* context, const v1::GetHistoryRequest* request,
                      v1::GetHistoryResponse* response) override;
  Reactor* GetReplicationBacklog(Context* context, const v1::GetReplicationBacklogRequest* request,
                                 v1::GetReplicationBacklogResponse* response) override;
  Reactor* FetchPendingKeys(Context* context, const v1::FetchPendingKeysRequest* request,
                            v1::FetchPendingKeysResponse* response) override;
  Reactor* AcknowledgePendingKeys(Context* context,
                                  const v1::AcknowledgePendingKeysRequest* request,
                                  v1::AcknowledgePendingKeysResponse* response) override;
  Reactor* MoveReplicas(Context* context, const v1::MoveReplicasRequest* request,
                        v1::MoveReplicasResponse* response) override;
  Reactor* CheckBalance(Context* context, const v1::CheckBalanceRequest* request,
                        v1::CheckBalanceResponse* response) override;
  Reactor* GetMaintenance(Context* context, const v1::GetMaintenanceRequest* request,
                          v1::GetMaintenanceResponse* response) override;
  Reactor* PlanRebalance(Context* context, const v1::PlanRebalanceRequest* request,
                         v1::PlanRebalanceResponse* response) override;
  Reactor* StartRebalance(Context* context, const v1::StartRebalanceRequest* request,
                          v1::StartRebalanceResponse* response) override;
  Reactor* StopRebalance(Context* context, const v1::StopRebalanceRequest* request,
                         v1::StopRebalanceResponse* response) override;
  Reactor* ReleaseLossBreaker(Context* context, const v1::ReleaseLossBreakerRequest* request,
                              v1::ReleaseLossBreakerResponse* response) override;
  Reactor* Explain(Context* context, const v1::ExplainRequest* request,
                   v1::ExplainResponse* response) override;
  Reactor* Fsck(Context* context, const v1::FsckRequest* request,
                v1::FsckResponse* response) override;
  Reactor* PurgeQuarantined(Context* context, const v1::PurgeQuarantinedRequest* request,
                            v1::PurgeQuarantinedResponse* response) override;
  Reactor* GetGroupClock(Context* context, const v1::GetGroupClockRequest* request,
                         v1::GetGroupClockResponse* response) override;
  Reactor* ConfirmGroupClock(Context* context, const v1::ConfirmGroupClockRequest* request,
                             v1::ConfirmGroupClockResponse* response) override;
  Reactor* FreeDoomed(Context* context, const v1::FreeDoomedRequest* request,
                      v1::FreeDoomedResponse* response) override;
  Reactor* ReclaimSpace(Context* context, const v1::ReclaimSpaceRequest* request,
                        v1::ReclaimSpaceResponse* response) override;
  Reactor* CountCopies(Context* context, const v1::CountCopiesRequest* request,
                       v1::CountCopiesResponse* response) override;
  Reactor* ListMigrations(Context* context, const v1::ListMigrationsRequest* request,
                          v1::ListMigrationsResponse* response) override;
  Reactor* ListCopies(Context* context, const v1::ListCopiesRequest* request,
                      v1::ListCopiesResponse* response) override;
  Reactor* CheckRemoval(Context* context, const v1::CheckRemovalRequest* request,
                        v1::CheckRemovalResponse* response) override;
  Reactor* ReportBadReplica(Context* context, const v1::ReportBadReplicaRequest* request,
                            v1::ReportBadReplicaResponse* response) override;
  Reactor* ListServers(Context* context, const v1::ListServersRequest* request,
                       v1::ListServersResponse* response) override;
  Reactor* GetGroupStatus(Context* context, const v1::GetGroupStatusRequest* request,
                          v1::GetGroupStatusResponse* response) override;

 private:
  // Runs `work` (absl::AnyInvocable<void(UnaryAnswer)>) on the executor if this node leads and the
  // call is of this cluster and `checked` is OK; otherwise answers why not.
  template <typename Work>
  Reactor* AsLeader(Context* context, const absl::Status& checked, Work work);
  // The same with ask(), which returns the call's status, or nothing for OK. So do read() and fill() below.
  template <typename Ask>
  Reactor* AskLeader(Context* context, const absl::Status& checked, Ask ask);
  // Answers with read(), called behind a read barrier.
  template <typename Read>
  Reactor* ReadAsLeader(Context* context, const absl::Status& checked, Read read);
  // The same for a read of one key, whose records plan(std::vector<Prefetch>&) names.
  template <typename Plan, typename Read>
  Reactor* ReadKeyAsLeader(Context* context, const absl::Status& checked, Plan plan, Read read);
  // Runs then(UnaryAnswer) behind a read barrier, if this node still leads.
  template <typename Then>
  void LeadBehindBarrier(UnaryAnswer answer, Then then);
  template <typename Read>
  void ReadBehindBarrier(UnaryAnswer answer, Read read);
  // Behind a read barrier, runs the Prefetch that plan() returns, unless it is null: on a reader thread if the records
  // are in a database.
  void ScanBehindBarrier(UnaryAnswer answer, absl::AnyInvocable<Prefetch()> plan);
  // Runs `work` on the executor once `plan` has run elsewhere, if this node still leads; immediately if
  // there is nothing to load.
  template <typename Work>
  void AfterPrefetch(std::vector<Prefetch> plan, UnaryAnswer answer, Work work);
  void RunPrefetch(std::vector<Prefetch> plan, UnaryAnswer answer,
                   absl::AnyInvocable<void(UnaryAnswer)> work);
  // Background work yields to this load.
  void CountLoad(uint64_t weight);
  // From any thread. `recoveries`: the machine's count when the read was planned.
  void FailRead(UnaryAnswer answer, const absl::Status& status, uint64_t recoveries);
  void ForgetRepairedDamage();
  // Proposes make_command() for a shard that is served here; answers with fill(result) once it was
  // executed with success.
  template <typename MakeCommand, typename Fill>
  Reactor* Mutate(Context* context, const absl::Status& checked, MakeCommand make_command,
                  Fill fill);
  // Mutate for a request about one key, whose command needs the settings. `allowed`: the caller's access.
  template <typename Request, typename Fill>
  Reactor* MutateKey(Context* context, const Request& request, const absl::Status& allowed,
                     Fill fill);
  template <typename Fill>
  void Propose(mlog::Command command, UnaryAnswer answer, Fill fill);

  // OK while this node leads and may serve.
  absl::Status CheckLeading() const;

  // NOT_READY before SetSettings.
  absl::Status CheckSettingsKnown() const;
  v1::Settings settings() const;
  CommandContext ContextNow() const;
  // Requires: node_storage_ is set.
  v1::NodeStorageStatus DescribeNodeStorage() const;

  // Requires: this node leads, which AsLeader and ReadAsLeader have made sure of.
  Leader& leader() { return *member_.leader(); }

  Member& member_;
  Clock& clock_;
  const MasterMachine& machine_;  // on the executor; group and shard count never change
  Proposer& proposer_;            // on the executor
  PlacementView& view_;           // on the executor
  const NodeStorageSource node_storage_;
  const std::function<void(Task)> run_read_;
  const std::function<bool(const absl::Status&)> on_damage_;
  absl::Status damage_;             // the first that a request has met; on the executor
  uint64_t damage_recoveries_ = 0;  // the machine's count at the last such request
  const LogRpcs rpcs_;
  EventReservations event_reservations_;  // on the executor
  ForkListings fork_listings_;            // likewise

  mutable absl::Mutex mu_;
  std::optional<v1::Settings> settings_ ABSL_GUARDED_BY(mu_);
};

// Begins a call of the service by its own process. Null: this is none of the methods that do small things
// often, and goes by gRPC.
std::shared_ptr<DirectCall> StartDirectCall(MasterService& service, const MethodCall& call);

}  // namespace ballast::master
