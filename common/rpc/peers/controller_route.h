// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/rpc/retry_policy.h"

namespace ballast {

// Which shard controller to ask: the given addresses first, then those in KnownControllers, and
// whichever a NOT_LEADER hint names. The known ones are read again after every failure.
//
// An address that was not given may be unreachable from here or belong to another cluster, for
// example behind a port mapping. The caller therefore probes it with GetCluster and a short timeout
// before it sends a request. Not thread-safe.
class ControllerRoute {
 public:
  // Requires: `given` is not empty.
  explicit ControllerRoute(std::vector<std::string> given)
      : given_(std::move(given)), route_(given_) {}

  const std::string& current() const { return route_.current(); }
  bool IsGiven(const std::string& address) const;

  bool needs_probe() const { return !IsGiven(current()) && probed_ != current(); }
  // Grows while no controller responds, so that a slow network is not mistaken for none.
  absl::Duration probe_timeout() const;
  void OnProbed(const std::string& address) { probed_ = address; }

  void OnSuccess();
  // As LeaderRoute::OnFailure. `cluster_id` is empty while it is unknown.
  bool OnFailure(const absl::Status& failure, const std::string& cluster_id);

 private:
  const std::vector<std::string> given_;
  LeaderRoute route_;
  std::string probed_;
  int failed_rounds_ = 0;  // since the last success
};

// `given`, followed by the cluster's other known controllers.
std::vector<std::string> WithKnownControllers(std::vector<std::string> given,
                                              const std::string& cluster_id);

// True for the response of a spare or of a member that knows no leader. Its GetCluster may name
// controllers that the caller does not know.
bool IsNotLeaderWithoutHint(const absl::Status& status);

// Adds to the cluster's known controllers and removes none. For lists from a process that may not
// be the leader, and so may be out of date.
void AddKnownControllers(const std::string& cluster_id, std::vector<std::string> addresses);

// The shard controllers that this process has learned of, by cluster. Every ShardctlClient and
// ShardctlWatcher tries them in addition to the addresses that it was given. Thread-safe.

// Replaces the cluster's list. An empty list, or one with an invalid address, is ignored.
void RememberControllers(const std::string& cluster_id, const std::vector<std::string>& addresses);
std::vector<std::string> KnownControllers(const std::string& cluster_id);

}  // namespace ballast
