// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "admin/objects/services.h"
#include "catalog/identity/access_keys.h"
#include "client/client.h"
#include "common/env/periodic_job.h"
#include "common/rpc/trust/trust_agent.h"
#include "programs/ballastd/cluster/supervisor.h"
#include "programs/ballastd/disks/disk_keeper.h"
#include "protos/drain_service.grpc.pb.h"
#include "services/shardctl/server.h"

namespace ballast::standalone {

// This ballastd's part in its cluster, as periodic jobs. In a secured cluster it announces the
// node and follows changes of its address and zone. While the local controller leads, it also runs
// the supervisor and encrypts access keys that are stored in plain text. If another machine has taken
// the node's entry, it restarts the process, whose start decides between the two (clone_check.h).
//
// Everything passed in outlives it.
class NodeKeeper {
 public:
  struct Self {
    uint32_t node_id = 0;
    std::string name;
    std::string address;
    std::string zone;  // empty: as the cluster has it
    bool adapts_replicas = true;
    bool secures_itself = false;  // other machines reach it, so its leader secures the cluster
    std::string standing_secret;  // of --cluster-secret, stretched; empty: none
    // Until it returns true, a new cluster stays closed to its peers. Thread-safe; may be null.
    std::function<bool()> admits_peers = nullptr;
    // Once it returns true, no secret admits peers any more. Thread-safe; may be null.
    std::function<bool()> refuses_peers = nullptr;
  };

  NodeKeeper(Self self, TrustAgent& trust, const shardctl::Server& controller,
             client::Client& client, DiskKeeper& disks);

 private:
  JobResult Tick();
  JobResult SealKeys();
  // Returns whether the next step should follow soon.
  absl::StatusOr<bool> Step();
  absl::StatusOr<bool> AdvanceSecurityMode(uint32_t applied);
  absl::StatusOr<bool> OpenToPeers();
  absl::Status SetStandingSecret(const std::string& secret);
  absl::Status Announce();
  absl::Status Follow(const v1::Node& node);
  absl::Status FinishRecovery();

  Self self_;
  TrustAgent& trust_;
  const shardctl::Server& controller_;
  client::Client& client_;
  DiskKeeper& disks_;
  Supervisor supervisor_;
  client::AccessKeys keys_;

  bool announced_ = false;
  std::set<std::string> announced_servers_;
  bool open_to_peers_ = false;
  bool closed_to_peers_ = false;  // since this node last began to lead
  uint64_t followed_version_ = 0;
  std::string reported_;  // the last error that was logged

  PeriodicJob job_;
  PeriodicJob sealing_job_;
};

// The NodeDrain service. Thread-safe; must outlive its server.
class DrainService final : public v1::NodeDrain::CallbackService {
 public:
  struct Target {
    std::string cluster_id;
    uint32_t node_id = 0;
    gateway_rpc::GracefulStop* stop = nullptr;  // null: the node serves no clients
  };
  // When it returns, no call uses the previous target.
  void SetTarget(Target target);
  // Whether a drain was requested, which happens only after all data has left the node.
  bool requested() const { return requested_; }

  grpc::ServerUnaryReactor* DrainNode(grpc::CallbackServerContext* context,
                                      const v1::DrainNodeRequest* request,
                                      v1::DrainNodeResponse* response) override;

 private:
  absl::StatusOr<bool> Poll(grpc::CallbackServerContext& context, uint32_t node_id);

  std::atomic<bool> requested_ = false;
  absl::Mutex mu_;
  Target target_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::standalone
