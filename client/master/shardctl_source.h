// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/master/cluster_memory.h"
#include "client/master/routing_cache.h"
#include "client/public/options.h"
#include "common/rpc/shardctl_client.h"

namespace ballast::client {

// How long a shard controller is waited for that did not answer the last time, by those who know from
// earlier what it would say.
constexpr absl::Duration kControllerWait = absl::Seconds(1);

// The shard controller, and what it said last. Ownership: `controller` outlives it.
class ShardctlSource final : public ClusterSource {
 public:
  ShardctlSource(ShardctlClient& controller, const ClientOptions& options, KnownCluster known)
      : controller_(controller),
        controllers_(options.cluster),
        memory_(options.memory_folder),
        refresh_limit_(std::max(options.retry.total, kControllerWait)),
        known_(std::move(known)) {}

  absl::StatusOr<v1::Configuration> CurrentConfiguration() override;
  absl::StatusOr<v1::Registry> CurrentRegistry() override {
    return CurrentRegistry(absl::InfiniteDuration());
  }
  std::vector<v1::MovingShard> MovingShards() override;
  // The same, for callers that wait no longer than `limit`.
  absl::StatusOr<v1::Configuration> CurrentConfiguration(absl::Duration limit);
  absl::StatusOr<v1::Registry> CurrentRegistry(absl::Duration limit);

 private:
  absl::Duration Limit();

  ShardctlClient& controller_;
  const std::vector<std::string> controllers_;
  const ClusterMemory memory_;
  const absl::Duration refresh_limit_;  // of a known configuration: as long as a call may take
  absl::Mutex mu_;
  std::vector<v1::MovingShard> moving_ ABSL_GUARDED_BY(mu_);
  KnownCluster known_ ABSL_GUARDED_BY(mu_);    // configuration 0: none yet
  bool answers_ ABSL_GUARDED_BY(mu_) = false;  // it did the last time
};

}  // namespace ballast::client
