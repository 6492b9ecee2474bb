// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/shardctl_service.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/env/memory_budget.h"
#include "common/routing/shard_router.h"
#include "common/rpc/trust/process_security.h"
#include "protos/pool_service.grpc.pb.h"
#include "protos/shardctl_service.grpc.pb.h"
#include "services/shardctl/core/command.h"
#include "services/shardctl/core/pool_table.h"

namespace ballast::shardctl {
namespace {

constexpr size_t kRouteKeyBytesMax = 65536;

class ShardctlService final : public v1::ShardControl::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  ShardctlService(LogCalls& calls, const ConfigMachine& machine, WatchCalls& watches,
                  const security::SecurityStore* security)
      : calls_(calls), machine_(machine), watches_(watches), security_(security) {}

  Reactor* GetCluster(Context* context, const v1::GetClusterRequest*,
                      v1::GetClusterResponse* response) override {
    response->set_cluster_id(calls_.cluster_id());
    response->set_shard_count(machine_.shard_count());
    calls_.AddControllers(*response);
    response->set_security_mode(security_ == nullptr ? 0 : security_->Get().mode);
    response->set_accepts_anyone(GetProcessSecurity().accepts_anyone);
    return FinishNow(context, absl::OkStatus());
  }

  Reactor* Join(Context* context, const v1::JoinRequest* request,
                v1::JoinResponse* response) override {
    return Reconfigure(context, *request, response);
  }

  Reactor* Leave(Context* context, const v1::LeaveRequest* request,
                 v1::LeaveResponse* response) override {
    return Reconfigure(context, *request, response);
  }

  Reactor* Move(Context* context, const v1::MoveRequest* request,
                v1::MoveResponse* response) override {
    return Reconfigure(context, *request, response);
  }

  Reactor* SetGroupWeight(Context* context, const v1::SetGroupWeightRequest* request,
                          v1::SetGroupWeightResponse* response) override {
    return Reconfigure(context, *request, response);
  }

  Reactor* CancelMove(Context* context, const v1::CancelMoveRequest* request,
                      v1::CancelMoveResponse* response) override {
    return Reconfigure(context, *request, response);
  }

  Reactor* FinishMigrations(Context* context, const v1::FinishMigrationsRequest* request,
                            v1::FinishMigrationsResponse*) override {
    return calls_.Mutate(context, *request, [](const log::Result&) {});
  }

  Reactor* Query(Context* context, const v1::QueryRequest* request,
                 v1::QueryResponse* response) override {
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

  Reactor* Watch(Context* context, const v1::WatchRequest* request,
                 v1::WatchResponse* response) override {
    return calls_.Poll(context, watches_, request, response);
  }

  Reactor* RegisterChunkServer(Context* context, const v1::RegisterChunkServerRequest* request,
                               v1::RegisterChunkServerResponse* response) override {
    return calls_.Mutate(context, *request, [response](const log::Result& result) {
      response->set_server_index(result.server_index());
    });
  }

  Reactor* SetServerState(Context* context, const v1::SetServerStateRequest* request,
                          v1::SetServerStateResponse* response) override {
    return calls_.Mutate(context, *request,
                         [this, response, server_id = request->server_id()](const log::Result&) {
                           *response->mutable_server() = ToWire(*machine_.FindServer(server_id));
                         });
  }

  Reactor* SetServerLabel(Context* context, const v1::SetServerLabelRequest* request,
                          v1::SetServerLabelResponse* response) override {
    return calls_.Mutate(context, *request,
                         [this, response, server_id = request->server_id()](const log::Result&) {
                           *response->mutable_server() = ToWire(*machine_.FindServer(server_id));
                         });
  }

  Reactor* UpdateSettings(Context* context, const v1::UpdateSettingsRequest* request,
                          v1::UpdateSettingsResponse* response) override {
    return calls_.Mutate(context, *request, [this, response](const log::Result&) {
      *response->mutable_settings() = ToWire(machine_.settings());
    });
  }

  Reactor* GetControllerStatus(Context* context, const v1::GetControllerStatusRequest*,
                               v1::GetControllerStatusResponse* response) override {
    return calls_.Describe(context, response);
  }

 private:
  // Answers with the configuration that the request has led to.
  template <typename Request, typename Response>
  Reactor* Reconfigure(Context* context, const Request& request, Response* response) {
    return calls_.Mutate(context, request, [this, response](const log::Result& result) {
      *response->mutable_configuration() = ConfigurationOf(result.config_version());
    });
  }

  v1::Configuration ConfigurationOf(uint64_t version) const {
    const ShardConfig* config = machine_.FindConfig(ConfigVersion(version));
    CHECK(config != nullptr) << "configuration " << version;
    return config->ToProto();
  }

  LogCalls& calls_;
  const ConfigMachine& machine_;
  WatchCalls& watches_;
  const security::SecurityStore* const security_;
};

class PoolService final : public v1::Pools::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  PoolService(LogCalls& calls, const ConfigMachine& machine, PoolWatches& watches)
      : calls_(calls), machine_(machine), watches_(watches) {}

  Reactor* CreatePool(Context* context, const v1::CreatePoolRequest* request,
                      v1::CreatePoolResponse* response) override {
    return Change(context, *request, request->name(), response);
  }

  Reactor* DeletePool(Context* context, const v1::DeletePoolRequest* request,
                      v1::DeletePoolResponse*) override {
    return calls_.Mutate(context, *request, [](const log::Result&) {});
  }

  Reactor* PutPoolServer(Context* context, const v1::PutPoolServerRequest* request,
                         v1::PutPoolServerResponse* response) override {
    return Change(context, *request, request->pool(), response);
  }

  Reactor* RemovePoolServer(Context* context, const v1::RemovePoolServerRequest* request,
                            v1::RemovePoolServerResponse* response) override {
    return Change(context, *request, request->pool(), response);
  }

  Reactor* GetPool(Context* context, const v1::GetPoolRequest* request,
                   v1::GetPoolResponse* response) override {
    return calls_.Read(context, [this, name = request->name(), response]() -> absl::Status {
      const PoolTable::Pool* const pool = machine_.pools().Find(name);
      if (pool == nullptr) {
        return NoPool(name);
      }
      *response->mutable_pool() = ToWire(*pool);
      return absl::OkStatus();
    });
  }

  Reactor* ListPools(Context* context, const v1::ListPoolsRequest*,
                     v1::ListPoolsResponse* response) override {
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

  Reactor* Route(Context* context, const v1::RouteRequest* request,
                 v1::RouteResponse* response) override {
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

  Reactor* WatchPool(Context* context, const v1::WatchPoolRequest* request,
                     v1::WatchPoolResponse* response) override {
    return calls_.Poll(context, watches_, request, response);
  }

 private:
  // Answers with the pool as it is after the change. It may have been deleted since by somebody else,
  // between the log and here: then the answer names it without servers.
  template <typename Request, typename Response>
  Reactor* Change(Context* context, const Request& request, const std::string& pool,
                  Response* response) {
    return calls_.Mutate(context, request, [this, pool, response](const log::Result&) {
      if (const PoolTable::Pool* const known = machine_.pools().Find(pool)) {
        *response->mutable_pool() = ToWire(*known);
      } else {
        response->mutable_pool()->set_name(pool);
      }
    });
  }

  LogCalls& calls_;
  const ConfigMachine& machine_;
  PoolWatches& watches_;
  PoolRings rings_{ProcessMemoryBudget().metadata_cache_bytes};  // used on the executor
};

}  // namespace

std::unique_ptr<grpc::Service> MakeShardctlService(LogCalls& calls, const ConfigMachine& machine,
                                                   WatchCalls& watches,
                                                   const security::SecurityStore* security) {
  return std::make_unique<ShardctlService>(calls, machine, watches, security);
}

std::unique_ptr<grpc::Service> MakePoolService(LogCalls& calls, const ConfigMachine& machine,
                                               PoolWatches& watches) {
  return std::make_unique<PoolService>(calls, machine, watches);
}

}  // namespace ballast::shardctl
