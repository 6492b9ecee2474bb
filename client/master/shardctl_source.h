// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/master/routing_cache.h"
#include "client/public/options.h"
#include "common/rpc/peers/shardctl_client.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {

// What was known of a cluster when its shard controller last answered.
struct KnownCluster {
  v1::GetClusterResponse facts;
  v1::Configuration configuration;
};

// Keeps that in small files, one for each list of shard controllers, so that the next program finds
// the cluster's masters also while no controller answers. Good for finding them and for nothing
// else: every call to a master names the cluster, and one of another cluster refuses.
//
// Best effort: what cannot be read, is damaged or is another version's was never there; what cannot
// be written is not kept. Files appear whole. Thread-safe.
class ClusterMemory {
 public:
  // `folder` is made when it is first needed; empty: nothing is kept.
  explicit ClusterMemory(std::string folder) : folder_(std::move(folder)) {}

  std::optional<KnownCluster> Recall(const std::vector<std::string>& controllers) const;
  void Keep(const std::vector<std::string>& controllers, const KnownCluster& cluster) const;

  // Where programs of this user keep such things: ballast/ below $XDG_CACHE_HOME, else ~/.cache;
  // empty if there is neither.
  static std::string DefaultFolder();

 private:
  std::string PathOf(const std::vector<std::string>& controllers) const;

  const std::string folder_;
};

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
  std::vector<v1::MovingShard> MovingShards() override;
  // For callers that wait no longer than `limit`.
  absl::StatusOr<v1::Configuration> CurrentConfiguration(absl::Duration limit);
  absl::StatusOr<v1::Registry> CurrentRegistry(absl::Duration limit = absl::InfiniteDuration());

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
