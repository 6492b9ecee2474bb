// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"
#include "common/mirror/mirror.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/trust/trust_agent.h"
#include "common/security/security_directory.h"
#include "programs/ballastd/cluster/group_plan.h"
#include "programs/ballastd/cluster/port_rotation.h"
#include "protos/shardctl_service.pb.h"
#include "services/master/server.h"
#include "services/shardctl/server.h"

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

// A node's contact with the others, on a thread of its own. While a group has no leader, it finds
// out which members are at the addresses that the operator gave. It tests the ports of the other
// nodes, and calls those that are missing (former_member.h).
//
// Thread-safe. The references outlive it.
class PeerMonitor {
 public:
  struct Options {
    std::vector<std::string> disks;
    std::vector<std::string> controllers;  // this node's first; includes `given` if it is secured
    std::vector<std::string> given;        // by --peers or --join
  };

  PeerMonitor(Options options, const security::SecurityStore& security,
              shardctl::Server& controller, MasterHost& master);
  ~PeerMonitor();

  // host:port of other nodes' servers that accept no connection (PortRotation::Confirm).
  std::vector<std::string> unreachable() const;

 private:
  JobResult Tick();
  void ReportMajority(bool led);
  void IntroduceMembers();
  void IntroduceMovedMasters();
  absl::Status RefreshPorts();

  const Options options_;
  const security::SecurityStore& security_;
  shardctl::Server& controller_;
  MasterHost& master_;
  ShardctlClient cluster_;
  ChannelPool channels_;
  SteadyTime next_test_;
  SteadyTime next_look_up_;                // of the masters' addresses
  std::optional<SteadyTime> next_report_;  // of a missing majority
  v1::WatchRequest watch_;                 // names what has been read
  v1::Registry registry_;
  PortRotation ports_;
  absl::Status refreshed_;           // the outcome of the last attempt to update `ports_`
  std::vector<std::string> closed_;  // at the last test

  mutable absl::Mutex mu_;
  std::vector<std::string> unreachable_ ABSL_GUARDED_BY(mu_);
  PeriodicJob job_;
};

}  // namespace ballast::standalone
