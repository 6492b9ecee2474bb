// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/mirror/mirror.h"
#include "common/rpc/shardctl_client.h"
#include "common/rpc/trust_agent.h"
#include "node/cluster/group_plan.h"
#include "services/master/server.h"

namespace ballast::standalone {

// Runs this node's master, and moves it to the group in which the node has a seat: it stops the
// master, replaces its directory and starts it again, while the rest of the process keeps serving.
//
// Thread-safe, except for Start and Follow. The references outlive it.
class MasterHost {
 public:
  using OnFailure = std::function<void(const absl::Status&)>;

  // `on_replaced` is called when the master has a new directory.
  MasterHost(mirror::Mirror& mirror, TrustAgent& trust, master::Options options,
             OnFailure on_failure, std::function<void()> on_replaced)
      : mirror_(mirror),
        trust_(trust),
        options_(std::move(options)),
        on_failure_(std::move(on_failure)),
        on_replaced_(std::move(on_replaced)) {}

  // Errors: as master::Server::Start.
  absl::Status Start();
  // To be called periodically, by the thread that maintains the mirror. Blocks, and logs what fails.
  void Follow(ShardctlClient& controller);

  // As the methods of master::Server. While no master runs, they return nothing.
  v1::GetMembersResponse members() const;
  void Introduce(NodeId member, const std::string& address);
  void TransferLeadership();
  std::shared_ptr<DirectCall> StartDirectCall(const std::string& address, const MethodCall& call);

 private:
  // Returns whether the master is in the right group now.
  absl::StatusOr<bool> FollowLayout(ShardctlClient& controller);
  absl::StatusOr<bool> MayDiscard(ShardctlClient& controller, const v1::ListNodesResponse& cluster);
  absl::Status Replace(MasterRole role);
  void Stop();

  mirror::Mirror& mirror_;
  TrustAgent& trust_;
  master::Options options_;
  const OnFailure on_failure_;
  const std::function<void()> on_replaced_;
  MemberIdentity identity_;  // of the master that was started last
  uint64_t followed_version_ = 0;
  std::string reported_;  // the last error that was logged

  mutable absl::Mutex mu_;
  std::unique_ptr<master::Server> server_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::standalone
