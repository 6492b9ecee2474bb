// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "client/master/routing_cache.h"
#include "common/env/periodic_job.h"
#include "common/rpc/shardctl_client.h"

namespace ballast::client {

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
