// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "admin/objects/services.h"
#include "catalog/identity/access_keys.h"
#include "client/master/group_leader.h"
#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/trust/trust_agent.h"
#include "programs/ballastd/cluster/cluster_plan.h"
#include "programs/ballastd/cluster/group_plan.h"
#include "programs/ballastd/disks/disk_keeper.h"
#include "protos/drain_service.grpc.pb.h"
#include "services/shardctl/server.h"

namespace ballast::standalone {

// The supervisor's part for the groups of masters: it finds their leaders and carries out
// group_plan.h. What it remembers only saves calls or delays a step. Not thread-safe; blocks.
class GroupDriver {
 public:
  GroupDriver(ShardctlClient& controller, ChannelPool& channels)
      : controller_(controller), channels_(channels) {}

  GroupLeaders FindLeaders(const v1::ListNodesResponse& cluster, const v1::QueryResponse& shards);
  // Of a group that FindLeaders has returned.
  client::GroupLeader& leader(uint32_t group_id) { return leaders_.at(group_id); }

  // Fills in the view's last two fields. Returns whether it changed anything.
  absl::StatusOr<bool> Step(GroupsView view);

 private:
  uint64_t LeaderlessMs(const GroupsView& view);

  ShardctlClient& controller_;
  ChannelPool& channels_;
  std::map<uint32_t, client::GroupLeader> leaders_;
  uint64_t registry_version_ = 0;
  uint32_t fixed_ = 0;  // as of that version
  uint32_t leaderless_group_ = 0;
  SteadyTime leaderless_since_;
  SteadyTime last_step_;
};

// Carries out cluster_plan.h and group_plan.h. It runs on the node whose controller leads, and keeps no state that
// matters: every step starts from what the cluster reports, and every change is conditional or
// idempotent. Not thread-safe; blocks.
class Supervisor {
 public:
  // `adapts_replicas`: the operator has not fixed the number of copies.
  // `hand_over` transfers the leadership of this node's controller to another node.
  Supervisor(client::Client& client, uint32_t own_node_id, bool adapts_replicas,
             std::function<void(uint32_t)> hand_over);

  // Returns whether it changed anything, so that the next step should follow soon.
  absl::StatusOr<bool> Step(const std::string& own_address);

 private:
  absl::StatusOr<bool> Change(client::GroupLeader& leader, const GroupView& view);
  // Asks the members that respond, and `leaving` unless it is null, and fills in `incomplete`.
  GroupView WithIncomplete(GroupView view, const v1::Node* leaving = nullptr);
  absl::Status AdaptReplicas(size_t machines);
  void SpreadLeaders(const GroupsView& groups, const v1::GetMembersResponse& controllers);
  // `is_needed`: its disks still hold metadata or keys that count.
  absl::StatusOr<bool> AdvanceRemoval(const v1::Node& node, const v1::ListServersResponse& servers,
                                      bool is_needed, bool shards_migrate);
  // Has the node finish its requests. True once it has, or if it is down.
  bool DrainClients(const v1::Node& node);
  // VERSION_MISMATCH: the server no longer belongs to the node.
  absl::Status SetServerState(const v1::Node& node, const std::string& server_id,
                              v1::ServerState state);

  client::Client& client_;
  const uint32_t own_node_id_;
  const bool adapts_replicas_;
  const std::function<void(uint32_t)> hand_over_;
  ChannelPool channels_;
  client::GroupLeader controllers_;
  GroupDriver masters_;
  SteadyTime rests_until_;
  SteadyTime next_hand_over_;
  std::map<uint32_t, SteadyTime> seen_draining_;  // by node id
};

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
