// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/env/executor.h"
#include "common/rpc/grpc_server.h"
#include "common/rpc/unary_answer.h"
#include "gateway/json/embedded/shard_owners.h"
#include "protos/gateway_service.grpc.pb.h"
#include "protos/shardctl_service.grpc.pb.h"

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

}  // namespace ballast::gateway
