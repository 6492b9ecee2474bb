// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/master/master_api.h"
#include "common/env/executor.h"
#include "common/env/files/file_system.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/server/direct_call.h"
#include "common/rpc/server/grpc_server.h"
#include "common/types/ids.h"
#include "gateway/cluster_backend.h"
#include "gateway/embedded/config_history.h"
#include "protos/gateway_service.grpc.pb.h"
#include "protos/shardctl_service.grpc.pb.h"
#include "services/master/server.h"

namespace ballast::gateway {

// The shard controller of the groups behind set_config and config_update, of one gateway or of several:
// ShardOwners with an RPC port. Nothing is durable, since the groups end with their processes.
//
// It serves NodeGroups, and of ShardControl what masters and readers need: GetCluster, Query, Watch and
// FinishMigrations. All other calls are UNIMPLEMENTED.
//
// Concurrency: thread-safe.
class GroupController {
 public:
  // Makes a cluster and serves it on `address` when it returns. UNAVAILABLE: somebody else has that port.
  static absl::StatusOr<std::unique_ptr<GroupController>> Start(const std::string& address,
                                                                uint32_t shard_count);
  // Ends waiting calls.
  ~GroupController();
  GroupController(const GroupController&) = delete;
  GroupController& operator=(const GroupController&) = delete;

  const std::string& address() const { return port_->address(); }

 private:
  class Control;
  class Groups;
  struct WatchCall {
    v1::WatchRequest request;
    v1::WatchResponse* response = nullptr;
    UnaryAnswer answer;  // UNAVAILABLE if it is dropped
  };

  explicit GroupController(uint32_t shard_count);
  // Has `handle()` answer the call on the executor; refuses callers of other clusters.
  template <typename Handle>
  grpc::ServerUnaryReactor* Run(grpc::CallbackServerContext* context, Handle handle);

  // --- on the executor ---
  void OnWatch(WatchCall call);
  // Does nothing if the call is answered already.
  void Answer(uint64_t call_id);
  void AnswerAll();

  const std::string cluster_id_;
  const uint32_t shard_count_;
  // Used on the executor.
  bool stopping_ = false;
  ShardOwners owners_;
  uint64_t last_call_id_ = 0;
  std::map<uint64_t, WatchCall> waiting_;

  std::unique_ptr<Control> control_;
  std::unique_ptr<Groups> groups_;
  std::unique_ptr<Executor> executor_;
  std::unique_ptr<GrpcServer> port_;
};

struct ConfigGroupOptions {
  std::string folder;  // is made; its parent exists
  std::string node;    // names the group among those of one port
  // Gateways of one machine that have the same port here move shards to each other; 0: with nobody.
  uint32_t port = 0;
};

// The replica group behind set_config and config_update: a real master of one voter. Its configurations
// come from a GroupController: from its own or, with a port, from the one of whichever gateway began first.
//
// Guarantees: OK and `applied` mean that the group has applied the configuration; a shard that comes from
// another group is fetched afterwards. Concurrency: one thread at a time; calls block. Ownership: `fs`
// outlives it.
class ConfigGroup {
 public:
  static absl::StatusOr<std::unique_ptr<ConfigGroup>> Start(FileSystem& fs,
                                                            const ConfigGroupOptions& options);

  // As ClusterBackend says. INVALID_ARGUMENT: a shard beyond kShardsMax. UNAVAILABLE: the group has
  // not applied it in time, or a shard was on its way for too long; a second call does no harm.
  absl::Status Set(const GroupConfiguration& config);
  absl::StatusOr<UpdateOutcome> Update(const GroupConfiguration& config);

  // Where the group's master answers, and the cluster that its calls name.
  const std::string& master_address() const { return master_->address(); }
  const std::string& cluster_id() const { return master_->identity().cluster_id; }
  absl::StatusOr<v1::GetGroupStatusResponse> Status();

 private:
  ConfigGroup() = default;
  absl::Status Apply(ConfigHistory::Verdict verdict, const GroupConfiguration& config);
  absl::Status WaitApplied();

  ConfigHistory history_;
  ConfigVersion wanted_;                         // the group's, of the last configuration
  std::unique_ptr<GroupController> controller_;  // null: another gateway has it
  std::unique_ptr<ShardctlClient> control_;
  std::unique_ptr<client::MasterApi> api_;
  std::unique_ptr<master::Server> master_;  // calls controller_: ends first
};

}  // namespace ballast::gateway
