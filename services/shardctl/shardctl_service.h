// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/env/memory_budget.h"
#include "common/security/security_directory.h"
#include "protos/pool_service.grpc.pb.h"
#include "protos/shardctl_service.grpc.pb.h"
#include "services/shardctl/control/watch_calls.h"
#include "services/shardctl/core/config_machine.h"
#include "services/shardctl/core/pool_table.h"
#include "services/shardctl/log_calls.h"

namespace ballast::shardctl {

// The ShardControl RPCs over the replicated log, as LogCalls does it.
//
// Concurrency: RPC methods on gRPC's threads; machine and watch calls on the executor.
// Ownership: all references must outlive the service.
class ShardctlService final : public v1::ShardControl::CallbackService {
 public:
  ShardctlService(LogCalls& calls, const ConfigMachine& machine, WatchCalls& watches,
                  const security::SecurityStore* security = nullptr)
      : calls_(calls), machine_(machine), watches_(watches), security_(security) {}

  grpc::ServerUnaryReactor* GetCluster(grpc::CallbackServerContext* context,
                                       const v1::GetClusterRequest* request,
                                       v1::GetClusterResponse* response) override;
  grpc::ServerUnaryReactor* Join(grpc::CallbackServerContext* context,
                                 const v1::JoinRequest* request,
                                 v1::JoinResponse* response) override;
  grpc::ServerUnaryReactor* Leave(grpc::CallbackServerContext* context,
                                  const v1::LeaveRequest* request,
                                  v1::LeaveResponse* response) override;
  grpc::ServerUnaryReactor* Move(grpc::CallbackServerContext* context,
                                 const v1::MoveRequest* request,
                                 v1::MoveResponse* response) override;
  grpc::ServerUnaryReactor* SetGroupWeight(grpc::CallbackServerContext* context,
                                           const v1::SetGroupWeightRequest* request,
                                           v1::SetGroupWeightResponse* response) override;
  grpc::ServerUnaryReactor* CancelMove(grpc::CallbackServerContext* context,
                                       const v1::CancelMoveRequest* request,
                                       v1::CancelMoveResponse* response) override;
  grpc::ServerUnaryReactor* FinishMigrations(grpc::CallbackServerContext* context,
                                             const v1::FinishMigrationsRequest* request,
                                             v1::FinishMigrationsResponse* response) override;
  grpc::ServerUnaryReactor* Query(grpc::CallbackServerContext* context,
                                  const v1::QueryRequest* request,
                                  v1::QueryResponse* response) override;
  grpc::ServerUnaryReactor* Watch(grpc::CallbackServerContext* context,
                                  const v1::WatchRequest* request,
                                  v1::WatchResponse* response) override;
  grpc::ServerUnaryReactor* RegisterChunkServer(grpc::CallbackServerContext* context,
                                                const v1::RegisterChunkServerRequest* request,
                                                v1::RegisterChunkServerResponse* response) override;
  grpc::ServerUnaryReactor* SetServerState(grpc::CallbackServerContext* context,
                                           const v1::SetServerStateRequest* request,
                                           v1::SetServerStateResponse* response) override;
  grpc::ServerUnaryReactor* SetServerLabel(grpc::CallbackServerContext* context,
                                           const v1::SetServerLabelRequest* request,
                                           v1::SetServerLabelResponse* response) override;
  grpc::ServerUnaryReactor* UpdateSettings(grpc::CallbackServerContext* context,
                                           const v1::UpdateSettingsRequest* request,
                                           v1::UpdateSettingsResponse* response) override;
  grpc::ServerUnaryReactor* GetControllerStatus(grpc::CallbackServerContext* context,
                                                const v1::GetControllerStatusRequest* request,
                                                v1::GetControllerStatusResponse* response) override;

 private:
  v1::Configuration ConfigurationOf(uint64_t version) const;

  LogCalls& calls_;
  const ConfigMachine& machine_;
  WatchCalls& watches_;
  const security::SecurityStore* const security_;
};

// The Pools RPCs over the replicated log, as LogCalls does it.
//
// Concurrency: RPC methods on gRPC's threads; machine, rings and watches on the executor.
// Ownership: all references must outlive the service.
class PoolService final : public v1::Pools::CallbackService {
 public:
  PoolService(LogCalls& calls, const ConfigMachine& machine, PoolWatches& watches)
      : calls_(calls), machine_(machine), watches_(watches) {}

  grpc::ServerUnaryReactor* CreatePool(grpc::CallbackServerContext* context,
                                       const v1::CreatePoolRequest* request,
                                       v1::CreatePoolResponse* response) override;
  grpc::ServerUnaryReactor* DeletePool(grpc::CallbackServerContext* context,
                                       const v1::DeletePoolRequest* request,
                                       v1::DeletePoolResponse* response) override;
  grpc::ServerUnaryReactor* PutPoolServer(grpc::CallbackServerContext* context,
                                          const v1::PutPoolServerRequest* request,
                                          v1::PutPoolServerResponse* response) override;
  grpc::ServerUnaryReactor* RemovePoolServer(grpc::CallbackServerContext* context,
                                             const v1::RemovePoolServerRequest* request,
                                             v1::RemovePoolServerResponse* response) override;
  grpc::ServerUnaryReactor* GetPool(grpc::CallbackServerContext* context,
                                    const v1::GetPoolRequest* request,
                                    v1::GetPoolResponse* response) override;
  grpc::ServerUnaryReactor* ListPools(grpc::CallbackServerContext* context,
                                      const v1::ListPoolsRequest* request,
                                      v1::ListPoolsResponse* response) override;
  grpc::ServerUnaryReactor* Route(grpc::CallbackServerContext* context,
                                  const v1::RouteRequest* request,
                                  v1::RouteResponse* response) override;
  grpc::ServerUnaryReactor* WatchPool(grpc::CallbackServerContext* context,
                                      const v1::WatchPoolRequest* request,
                                      v1::WatchPoolResponse* response) override;

 private:
  template <typename Request, typename Response>
  grpc::ServerUnaryReactor* Change(grpc::CallbackServerContext* context, const Request& request,
                                   const std::string& pool, Response* response);

  LogCalls& calls_;
  const ConfigMachine& machine_;
  PoolWatches& watches_;
  PoolRings rings_{ProcessMemoryBudget().metadata_cache_bytes};  // used on the executor
};

}  // namespace ballast::shardctl
