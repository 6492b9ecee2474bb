// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/shardctl_client.h"
#include "common/security/security_directory.h"
#include "node/cluster/master_host.h"
#include "node/cluster/port_rotation.h"
#include "protos/shardctl_service.pb.h"
#include "services/shardctl/server.h"

namespace ballast::standalone {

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
