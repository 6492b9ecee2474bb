// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "common/env/executor.h"
#include "common/types/cluster/shard_config.h"
#include "services/master/leader/shard_migration.h"

namespace ballast::master {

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
