// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/master/leader/member.h"
#include "services/master/metadata/master_machine.h"
#include "tests/sim/committed_logs.h"
#include "tests/sim/group_log.h"
#include "tests/sim/sim_peers.h"
#include "tests/support/sim_scheduler.h"

namespace ballast::testing {

// Groups of masters between which shards move while clients write and read, in virtual time: the real
// members with their leaders' senders and receivers of shards, SimControllers, and
// GroupLog for consensus. There are no chunk servers: values are inline. All chance comes from one seed.
//
// Oracles, the first broken rule goes to violation(); the state of a group is that of its committed log:
//   - those of CommittedLogs and SimControllers
//   - a request that succeeded was executed once: generations of a shard are given out once each, and there
//     are as many as requests
//   - a read returns the last value acknowledged before it began, or a later one
//   - with Profile::versions, those of VersionModel instead of these two
//   - when faults have ceased (Converge): every shard is served by its owner, nothing is left elsewhere,
//     every write has ended
class ShardCluster {
 public:
  struct Profile {
    size_t groups = 3;
    size_t members = 3;
    uint32_t shards = 8;
    size_t clients = 6;
    uint32_t loss_per_mille = 0;
    absl::Duration delay_max = absl::Milliseconds(5);
    bool versions = false;  // the clients follow a VersionModel for each shard, and never read
  };

  ShardCluster(uint64_t seed, const Profile& profile);
  ~ShardCluster();

  // Random clients, configurations and faults for that long.
  void RunFaults(absl::Duration span);
  // Instead: a second group joins while clients work. When either log has committed this step, all masters of one
  // group are killed; returns after `down`. False: the step did not come.
  bool CrashAt(master::mlog::Command::OpCase step, size_t group, absl::Duration down);
  void Converge();
  // Takes effect on all members of the group at once.
  void SetFeatureLevel(size_t group, FeatureLevel level);

  const std::string& violation() const { return violation_; }
  uint64_t writes() const { return writes_; }
  uint64_t reads() const { return reads_; }
  uint64_t lock_refusals() const { return lock_refusals_; }
  uint64_t moves() const { return logs_.migrations(); }

 private:
  class Node;
  struct Group;
  struct Client;

  // --- the network: `task` runs on the node's executor after a while, or never, or once more ---
  void Send(size_t group, size_t member, const std::function<void(Node&)>& task);
  absl::Duration Delay();
  bool Lost();
  SimPeers::Network PeerNetwork();

  void Start(size_t group, size_t member);
  void Stop(size_t group, size_t member);
  void OnCommit(size_t group, RaftIndex index, const std::string& command);

  void OneFault();

  void Begin(Client& client);
  // Whom the client asks for the shard.
  GroupId RouteOf(const Client& client, ShardId shard) const;
  void Try(Client& client);
  void Answered(Client& client, uint64_t attempt,
                const absl::StatusOr<master::mlog::Result>& result);
  void FollowHint(Client& client, ShardId shard, const absl::Status& status);
  void Read(Client& client);
  void CheckVersions(const Client& client);
  uint64_t NowMs() { return absl::ToInt64Milliseconds(sim_.SteadyNow().SinceOrigin()); }

  void Violate(const std::string& what);
  std::string States() const;

  const uint64_t seed_;
  const Profile profile_;
  SimScheduler sim_;
  CommittedLogs logs_;
  SimControllers controllers_;
  std::vector<std::unique_ptr<Group>> groups_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::set<master::mlog::Command::OpCase> committed_steps_;
  bool calm_ = false;  // faults have ceased

  // (shard, generation) -> value: what was acknowledged.
  std::map<std::pair<uint32_t, uint64_t>, std::string> given_out_;
  uint64_t next_value_ = 1;
  uint64_t writes_ = 0;
  uint64_t reads_ = 0;
  uint64_t lock_refusals_ = 0;
  std::string violation_;
};

}  // namespace ballast::testing
