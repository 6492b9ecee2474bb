// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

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

}  // namespace ballast::client
