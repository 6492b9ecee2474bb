// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "common/types/ids.h"
#include "protos/internal/migration_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::master {

// Other groups and the shard controller, as whoever receives shards needs them. One try a call, at the
// member that answered last or was named as the leader; the next call goes on to another one if it fails.
//
// Concurrency: called on the master's executor; `done` runs there, once, never inside the call.
class ShardPeers {
 public:
  template <typename Response>
  using Done = absl::AnyInvocable<void(absl::StatusOr<Response>)>;

  virtual ~ShardPeers() = default;
  virtual void FetchShard(GroupId from, const v1::FetchShardRequest& request,
                          Done<v1::FetchShardResponse> done) = 0;
  virtual void FetchCommands(GroupId from, const v1::FetchCommandsRequest& request,
                             Done<v1::FetchCommandsResponse> done) = 0;
  virtual void ReleaseShard(GroupId from, const v1::ReleaseShardRequest& request,
                            Done<v1::ReleaseShardResponse> done) = 0;
  virtual void FinishMigrations(const v1::FinishMigrationsRequest& request,
                                Done<v1::FinishMigrationsResponse> done) = 0;
};

}  // namespace ballast::master
