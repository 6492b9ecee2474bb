// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/shardctl_service.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/rpc/trust/process_security.h"
#include "services/shardctl/core/command.h"
#include "services/shardctl/core/pool_table.h"

namespace ballast::shardctl {

v1::Configuration ShardctlService::ConfigurationOf(uint64_t version) const {
  const ShardConfig* config = machine_.FindConfig(ConfigVersion(version));
  CHECK(config != nullptr) << "configuration " << version;
  return config->ToProto();
}

// --- mutations -----------------------------------------------------------------------------------

grpc::ServerUnaryReactor* ShardctlService::Join(grpc::CallbackServerContext* context,
                                                const v1::JoinRequest* request,
                                                v1::JoinResponse* response) {
  return calls_.Mutate(context, *request, [this, response](const log::Result& result) {
    *response->mutable_configuration() = ConfigurationOf(result.config_version());
  });
}

grpc::ServerUnaryReactor* ShardctlService::Leave(grpc::CallbackServerContext* context,
                                                 const v1::LeaveRequest* request,
                                                 v1::LeaveResponse* response) {
  return calls_.Mutate(context, *request, [this, response](const log::Result& result) {
    *response->mutable_configuration() = ConfigurationOf(result.config_version());
  });
}

grpc::ServerUnaryReactor* ShardctlService::Move(grpc::CallbackServerContext* context,
                                                const v1::MoveRequest* request,
                                                v1::MoveResponse* response) {
  return calls_.Mutate(context, *request, [this, response](const log::Result& result) {
    *response->mutable_configuration() = ConfigurationOf(result.config_version());
  });
}

grpc::ServerUnaryReactor* ShardctlService::SetGroupWeight(grpc::CallbackServerContext* context,
                                                          const v1::SetGroupWeightRequest* request,
                                                          v1::SetGroupWeightResponse* response) {
  return calls_.Mutate(context, *request, [this, response](const log::Result& result) {
    *response->mutable_configuration() = ConfigurationOf(result.config_version());
  });
}

grpc::ServerUnaryReactor* ShardctlService::CancelMove(grpc::CallbackServerContext* context,
                                                      const v1::CancelMoveRequest* request,
                                                      v1::CancelMoveResponse* response) {
  return calls_.Mutate(context, *request, [this, response](const log::Result& result) {
    *response->mutable_configuration() = ConfigurationOf(result.config_version());
  });
}

grpc::ServerUnaryReactor* ShardctlService::FinishMigrations(
    grpc::CallbackServerContext* context, const v1::FinishMigrationsRequest* request,
    v1::FinishMigrationsResponse*) {
  return calls_.Mutate(context, *request, [](const log::Result&) {});
}

grpc::ServerUnaryReactor* ShardctlService::RegisterChunkServer(
    grpc::CallbackServerContext* context, const v1::RegisterChunkServerRequest* request,
    v1::RegisterChunkServerResponse* response) {
  return calls_.Mutate(context, *request, [response](const log::Result& result) {
    response->set_server_index(result.server_index());
  });
}

grpc::ServerUnaryReactor* ShardctlService::SetServerState(grpc::CallbackServerContext* context,
                                                          const v1::SetServerStateRequest* request,
                                                          v1::SetServerStateResponse* response) {
  return calls_.Mutate(context, *request,
                       [this, response, server_id = request->server_id()](const log::Result&) {
                         *response->mutable_server() = ToWire(*machine_.FindServer(server_id));
                       });
}

grpc::ServerUnaryReactor* ShardctlService::SetServerLabel(grpc::CallbackServerContext* context,
                                                          const v1::SetServerLabelRequest* request,
                                                          v1::SetServerLabelResponse* response) {
  return calls_.Mutate(context, *request,
                       [this, response, server_id = request->server_id()](const log::Result&) {
                         *response->mutable_server() = ToWire(*machine_.FindServer(server_id));
                       });
}

grpc::ServerUnaryReactor* ShardctlService::UpdateSettings(grpc::CallbackServerContext* context,
                                                          const v1::UpdateSettingsRequest* request,
                                                          v1::UpdateSettingsResponse* response) {
  return calls_.Mutate(context, *request, [this, response](const log::Result&) {
    *response->mutable_settings() = ToWire(machine_.settings());
  });
}

// --- reads ---------------------------------------------------------------------------------------

grpc::ServerUnaryReactor* ShardctlService::GetCluster(grpc::CallbackServerContext* context,
                                                      const v1::GetClusterRequest*,
                                                      v1::GetClusterResponse* response) {
  response->set_cluster_id(calls_.cluster_id());
  response->set_shard_count(machine_.shard_count());
  calls_.AddControllers(*response);
  response->set_security_mode(security_ == nullptr ? 0 : security_->Get().mode);
  response->set_accepts_anyone(GetProcessSecurity().accepts_anyone);
  return FinishNow(context, absl::OkStatus());
}

grpc::ServerUnaryReactor* ShardctlService::Query(grpc::CallbackServerContext* context,
                                                 const v1::QueryRequest* request,
                                                 v1::QueryResponse* response) {
  return calls_.Read(context, [this, version = request->version(), response]() -> absl::Status {
    const uint64_t current = machine_.current_version().value();
    if (version > current) {
      return MakeError(
          v1::REASON_UNKNOWN_VERSION,
          absl::StrCat("the current configuration is number ", current, ", not ", version));
    }
    if (current > 0) {
      *response->mutable_configuration() = ConfigurationOf(version == 0 ? current : version);
    }
    if (version == 0) {
      calls_.AddControllers(*response);
      for (const auto& [shard, migration] : machine_.configs().migrations()) {
        *response->add_moving() = ToWire(migration);
      }
      for (const GroupId group : machine_.configs().leaving()) {
        response->add_leaving_groups(group.value());
      }
    }
    return absl::OkStatus();
  });
}

grpc::ServerUnaryReactor* ShardctlService::Watch(grpc::CallbackServerContext* context,
                                                 const v1::WatchRequest* request,
                                                 v1::WatchResponse* response) {
  return calls_.Poll(context, watches_, request, response);
}

grpc::ServerUnaryReactor* ShardctlService::GetControllerStatus(
    grpc::CallbackServerContext* context, const v1::GetControllerStatusRequest*,
    v1::GetControllerStatusResponse* response) {
  return calls_.Describe(context, response);
}

namespace {

constexpr size_t kRouteKeyBytesMax = 65536;

}  // namespace

// Answers with the pool as it is after the change. It may have been deleted since by somebody else,
// between the log and here: then the answer names it without servers.
template <typename Request, typename Response>
grpc::ServerUnaryReactor* PoolService::Change(grpc::CallbackServerContext* context,
                                              const Request& request, const std::string& pool,
                                              Response* response) {
  return calls_.Mutate(context, request, [this, pool, response](const log::Result&) {
    if (const PoolTable::Pool* const known = machine_.pools().Find(pool)) {
      *response->mutable_pool() = ToWire(*known);
    } else {
      response->mutable_pool()->set_name(pool);
    }
  });
}

grpc::ServerUnaryReactor* PoolService::CreatePool(grpc::CallbackServerContext* context,
                                                  const v1::CreatePoolRequest* request,
                                                  v1::CreatePoolResponse* response) {
  return Change(context, *request, request->name(), response);
}

grpc::ServerUnaryReactor* PoolService::DeletePool(grpc::CallbackServerContext* context,
                                                  const v1::DeletePoolRequest* request,
                                                  v1::DeletePoolResponse*) {
  return calls_.Mutate(context, *request, [](const log::Result&) {});
}

grpc::ServerUnaryReactor* PoolService::PutPoolServer(grpc::CallbackServerContext* context,
                                                     const v1::PutPoolServerRequest* request,
                                                     v1::PutPoolServerResponse* response) {
  return Change(context, *request, request->pool(), response);
}

grpc::ServerUnaryReactor* PoolService::RemovePoolServer(grpc::CallbackServerContext* context,
                                                        const v1::RemovePoolServerRequest* request,
                                                        v1::RemovePoolServerResponse* response) {
  return Change(context, *request, request->pool(), response);
}

grpc::ServerUnaryReactor* PoolService::GetPool(grpc::CallbackServerContext* context,
                                               const v1::GetPoolRequest* request,
                                               v1::GetPoolResponse* response) {
  return calls_.Read(context, [this, name = request->name(), response]() -> absl::Status {
    const PoolTable::Pool* const pool = machine_.pools().Find(name);
    if (pool == nullptr) {
      return NoPool(name);
    }
    *response->mutable_pool() = ToWire(*pool);
    return absl::OkStatus();
  });
}

grpc::ServerUnaryReactor* PoolService::ListPools(grpc::CallbackServerContext* context,
                                                 const v1::ListPoolsRequest*,
                                                 v1::ListPoolsResponse* response) {
  return calls_.Read(context, [this, response]() -> absl::Status {
    for (const auto& [name, pool] : machine_.pools().pools()) {
      v1::ListPoolsResponse::Entry* const entry = response->add_pools();
      entry->set_name(name);
      entry->set_version(pool.version());
      entry->set_server_count(static_cast<uint32_t>(pool.servers_size()));
    }
    return absl::OkStatus();
  });
}

grpc::ServerUnaryReactor* PoolService::Route(grpc::CallbackServerContext* context,
                                             const v1::RouteRequest* request,
                                             v1::RouteResponse* response) {
  if (request->key().size() > kRouteKeyBytesMax) {
    return FinishNow(context, InvalidArgument(absl::StrCat("a routing key must have at most ",
                                                           kRouteKeyBytesMax, " bytes")));
  }
  return calls_.Read(context,
                     [this, name = request->pool(), hash = StableHash(request->key()),
                      count = std::max(request->count(), 1u), response]() -> absl::Status {
                       const PoolTable::Pool* const pool = machine_.pools().Find(name);
                       if (pool == nullptr) {
                         return NoPool(name);
                       }
                       const HashRing& ring = rings_.RingOf(*pool);
                       for (const uint32_t server : ring.Successors(hash, count)) {
                         response->add_servers(ring.servers()[server].id);
                       }
                       response->set_pool_version(pool->version());
                       return absl::OkStatus();
                     });
}

grpc::ServerUnaryReactor* PoolService::WatchPool(grpc::CallbackServerContext* context,
                                                 const v1::WatchPoolRequest* request,
                                                 v1::WatchPoolResponse* response) {
  return calls_.Poll(context, watches_, request, response);
}

}  // namespace ballast::shardctl
