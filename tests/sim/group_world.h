// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/rng.h"
#include "programs/ballastd/cluster/group_plan.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/core/config_table.h"

namespace ballast::standalone {

// A cluster of ballastd with the real plans, and the real rules of the shard controller. Consensus and
// migration are models: they take a random time, and need a majority.
//
// The supervisor crashes before any request with some probability. The request is then lost, or
// arrives after those of its successors. Violations are reported as failures of the running test.
class GroupWorld {
 public:
  explicit GroupWorld(uint64_t seed, const std::string& first_zone = "");

  // Without a zone, the machine has one of its own.
  uint32_t Join(const std::string& zone = "");
  void Remove(uint32_t node_id);
  // These two do nothing if a group with shards would lose its majority.
  void Kill(uint32_t node_id);
  void LoseMetadata(uint32_t node_id);
  void Restart(uint32_t node_id) { machines_.at(node_id).up = true; }
  void RestartAll();

  void Run(int ticks);
  // Until nothing has been requested for longer than any timeout.
  void Settle();
  // What must hold then, if all machines are up.
  void CheckSettled();

  std::vector<uint32_t> ActiveNodes() const;
  std::string ZoneOf(uint32_t node_id) const {
    return cluster_.nodes(static_cast<int>(node_id) - 1).zone();
  }
  std::vector<uint32_t> Voters(uint32_t group_id) const;
  size_t groups() const { return Config().groups.size(); }
  const v1::GroupLayout& layout() const { return cluster_.layout(); }
  // The most voters that any group has in one zone.
  size_t Crowding() const;

  Rng rng;
  uint32_t fixed = 0;
  // While it is set, no machine fails, and no step may lower what the metadata survives.
  bool checks_survival = true;
  std::set<uint32_t> stuck;              // machines that run, but cannot change their group
  std::map<GroupStep::Kind, int> steps;  // that took effect

 private:
  struct Machine {
    bool up = true;
    uint32_t group = 1;    // of its master's directory
    uint64_t version = 0;  // of the members in that directory; 0: it is empty
  };
  struct Member {
    bool voter = false;
    bool caught_up = false;
    uint64_t heard_ms = 0;
  };
  struct Group {
    std::map<uint32_t, Member> members;
    uint64_t version = 1;
    uint32_t leader = 0;
    size_t seats_per_zone = 0;  // of its five voters when it last had that many
  };

  v1::Node& NodeOf(uint32_t node_id) {
    return *cluster_.mutable_nodes(static_cast<int>(node_id) - 1);
  }
  const ShardConfig& Config() const { return *configs_.Find(configs_.current_version()); }
  v1::QueryResponse Query() const;
  bool Follows(uint32_t node_id, uint32_t group_id) const;
  bool HasMajority(uint32_t group_id, const Group& group, uint32_t without) const;
  bool IsDispensable(uint32_t node_id) const;
  client::ZoneCounts ZonesOfVoters(uint32_t group_id) const;
  GroupLeaders Leaders() const;

  void Tick();
  void RunGroups();
  void RunMigrations();
  void RunNodes();
  void RunSupervisor();
  void Send(std::function<void()> request);
  void ChangeMembers(uint32_t group_id, const v1::ChangeMembersRequest& change);
  void Apply(const GroupStep& step);
  bool ApplyJoin(const v1::JoinRequest& request);
  void CheckSurvival();

  uint64_t now_ms_ = 0;
  uint64_t led_ms_ = 0;    // when the supervisor last saw no forming group without a leader
  size_t placed_for_ = 0;  // the highest seats_per_zone of the layout since the last rest
  bool busy_ = false;      // something happened in this tick
  v1::shardctl_log::ClusterRecord record_;
  v1::ListNodesResponse cluster_;
  shardctl::ConfigTable configs_;
  std::map<uint32_t, Machine> machines_;
  std::map<uint32_t, Group> groups_;
  std::set<uint32_t> joined_;  // groups, at any time
  std::multimap<uint64_t, std::function<void()>> delayed_;
};

}  // namespace ballast::standalone
