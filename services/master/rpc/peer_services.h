// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "common/env/executor.h"
#include "common/raft/log/log_rpcs.h"
#include "common/types/cluster/shard_config.h"
#include "services/master/leader/member.h"
#include "services/master/leader/shard_migration.h"

namespace ballast::master {

// The ChunkServerControl RPCs: hands every message to the leader on the master's executor and sends
// what comes back. One read and one write of a stream are under way at a time; a stream's next
// heartbeat is read when the last one is answered, so a flood of heartbeats waits in the network.
// Heartbeats without news may wait some milliseconds for others to be handed over together.
//
// Concurrency: methods on gRPC's threads.
// Ownership and lifetime: `member` outlives the service. Its executor must run until the gRPC server
// has shut down and end before the service; before that, the term's end closes all streams.
std::unique_ptr<grpc::Service> MakeHeartbeatService(Member& member, std::string cluster_id);

// The Migration RPCs: other groups fetch shards from the leader.
//
// Concurrency: methods on gRPC's threads. Lifetime: as MasterService.
std::unique_ptr<grpc::Service> MakeMigrationService(Member& member, LogRpcs::Facts facts);

// ShardPeers over gRPC, each group by connections of its own.
//
// Concurrency: SetGroups, too, on the executor. Construct and destroy elsewhere, while the executor runs;
// answers that come afterwards are dropped.
class GrpcShardPeers final : public ShardPeers {
 public:
  GrpcShardPeers(Executor& executor, std::string cluster_id, std::vector<std::string> shardctl);
  ~GrpcShardPeers() override;

  // Where the groups are, by the newest configuration.
  void SetGroups(const ShardConfig& config);

  void FetchShard(GroupId from, const v1::FetchShardRequest& request,
                  Done<v1::FetchShardResponse> done) override;
  void FetchCommands(GroupId from, const v1::FetchCommandsRequest& request,
                     Done<v1::FetchCommandsResponse> done) override;
  void ReleaseShard(GroupId from, const v1::ReleaseShardRequest& request,
                    Done<v1::ReleaseShardResponse> done) override;
  void FinishMigrations(const v1::FinishMigrationsRequest& request,
                        Done<v1::FinishMigrationsResponse> done) override;

 private:
  struct State;
  const std::shared_ptr<State> state_;
};

}  // namespace ballast::master
