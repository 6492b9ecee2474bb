// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/master/routing_cache.h"
#include "common/env/steady_condition.h"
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
  void Run();
  // False if the follower was stopped meanwhile.
  bool Pause(absl::Duration pause);

  ShardctlClient controller_;
  RoutingCache& routing_;
  absl::Mutex mu_;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  SteadyCondition stopping_;
  std::thread thread_;
};

}  // namespace ballast::client
