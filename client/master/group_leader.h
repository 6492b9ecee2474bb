// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/master/routing_cache.h"
#include "common/env/periodic_job.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/shardctl_client.h"
#include "protos/membership_service.pb.h"

namespace ballast::client {

// Finds the leader of a replicated group, and remembers it for the next time. Not thread-safe.
class GroupLeader {
 public:
  // With `group_id`, members of other groups are passed over.
  GroupLeader(ChannelPool& channels, std::string cluster_id,
              std::optional<uint32_t> group_id = std::nullopt)
      : channels_(channels), cluster_id_(std::move(cluster_id)), group_id_(group_id) {}

  // The members as the leader reports them. Asks each of `addresses`, and those that they name, at
  // most once. UNAVAILABLE: none of them leads.
  absl::StatusOr<v1::GetMembersResponse> Members(const std::vector<std::string>& addresses);
  // One attempt at the leader that Members has found.
  absl::Status Change(const v1::ChangeMembersRequest& request);

 private:
  ChannelPool& channels_;
  const std::string cluster_id_;
  const std::optional<uint32_t> group_id_;
  std::string leader_;
};

// Keeps a client's configuration and the process's known controllers up to date in the background.
// Otherwise a client would learn of new members only from a failure, when all that it knows may be
// gone. It makes no call in its first second, which is longer than most commands run.
//
// Ownership: owns a thread and a connection. `routing` must outlive it.
class ClusterFollower {
 public:
  ClusterFollower(std::vector<std::string> controllers, std::string cluster_id,
                  RoutingCache& routing);
  ~ClusterFollower();

 private:
  absl::Status Follow();

  ShardctlClient controller_;
  RoutingCache& routing_;
  v1::WatchRequest watch_;  // used by the job
  PeriodicJob job_;
};

}  // namespace ballast::client
