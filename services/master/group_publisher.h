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
#include "common/rpc/shardctl_client.h"
#include "protos/membership_service.pb.h"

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

}  // namespace ballast::master
