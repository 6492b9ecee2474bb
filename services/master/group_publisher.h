// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "common/env/executor.h"
#include "common/rpc/peers/shardctl_client.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::master {

// While this master leads a group whose membership has been changed, keeps the group's list of
// masters in the configuration up to date (published_masters.h). Retries until it succeeds.
//
// Thread-safe; no method blocks. The calls run on a thread of its own, which starts when needed.
class GroupPublisher {
 public:
  GroupPublisher(std::string cluster_id, std::vector<std::string> controllers);
  ~GroupPublisher();

  void OnMembers(const v1::GetMembersResponse& members);
  // Somebody else may have changed the list.
  void OnConfiguration();

 private:
  void Schedule(absl::Duration delay) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Run();
  absl::Status Publish(const v1::GetMembersResponse& members);

  ShardctlClient controller_;
  absl::Mutex mu_;
  std::optional<v1::GetMembersResponse> members_ ABSL_GUARDED_BY(mu_);  // none: nothing to publish
  bool scheduled_ ABSL_GUARDED_BY(mu_) = false;
  std::unique_ptr<Executor> executor_ ABSL_GUARDED_BY(mu_);
};

// The Join that makes the configuration list the group's current voters, as its leader sees them.
// None if it does already, or if the group is not in the configuration or is leaving. Pure.
//
// Clients accept only lists of 1, 3 or 5 masters. An even number of voters is padded with a learner
// or a master that is listed now; failing that, a voter other than the leader is left out.
std::optional<v1::JoinRequest> PlanPublication(const v1::GetMembersResponse& members,
                                               const v1::QueryResponse& cluster);

}  // namespace ballast::master
