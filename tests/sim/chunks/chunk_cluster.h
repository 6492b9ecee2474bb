// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/chunks/chunk_checkers.h"
#include "tests/sim/chunks/chunk_network.h"
#include "tests/sim/chunks/chunk_workload.h"
#include "tests/sim/chunks/chunk_world.h"
#include "tests/sim/chunks/order_checker.h"
#include "tests/sim/chunks/sim_chunk_server.h"
#include "tests/sim/chunks/sim_master.h"
#include "tests/sim/group_log.h"
#include "tests/sim/raft_group.h"

namespace ballast::testing {

// A whole cluster in virtual time: controllers, groups of masters, chunk servers on disks of their own,
// clients, a network, and checkers that look at the world after every step. All chance comes from
// one seed. The parts of masters and chunk servers are the real ones; see SimMaster and
// SimChunkServer for what is left out. The masters' log is a RaftGroup, or a GroupLog, which is
// quicker and lets elections and lost proposals go any way.
//
// Concurrency: one thread.
class ChunkCluster {
 public:
  struct Profile {
    size_t groups = 1;       // all but the first have not joined at the start
    size_t masters = 3;      // of each
    bool real_logs = false;  // a RaftGroup
    size_t servers = 5;
    size_t clients = 3;
    uint32_t shards = 4;
    uint64_t capacity_bytes = 8 << 20;
    uint32_t heartbeat_ms = 1000;
    uint32_t draft_expiry_ms = 45'000;
    uint32_t grace_ms = 6'000;
    uint32_t session_idle_ms = 60'000;
    int surplus_hold_intervals = 60;
    bool packs = false;     // small chunks, in most starts of a server
    size_t zones = 3;       // servers are dealt to them in turn
    bool stripes = false;   // clients also write chunks that are long enough to be coded
    uint32_t replicas = 3;  // a write requires one fewer
    bool bundles = false;   // with stripes: only small chunks instead, which live longer
    bool links = false;     // clients also copy objects by links; no replica rots
    bool classes = false;   // with stripes: operators also change storage classes and labels
  };

  ChunkCluster(uint64_t seed, const Profile& profile);
  ~ChunkCluster();

  // --- masters ----------------------------------------------------------------------------------
  size_t master_count() const { return masters_.size(); }
  SimMaster* master(size_t number) { return masters_[number].process.get(); }
  void StartMaster(size_t number);
  void KillMaster(size_t number);
  // From the master's next start.
  void SetSurplusHold(size_t number, int intervals) {
    masters_[number].place.repair.surplus_hold_intervals = intervals;
  }
  // Masters are numbered group by group. The log of this one's group, and its number there:
  SimGroup& group_of(size_t number) { return *groups_[masters_[number].place.group]; }
  size_t member_of(size_t number) const { return masters_[number].place.member; }
  // The same log, as what it is; null if it is the other one.
  GroupLog* group_log(size_t number = 0) { return dynamic_cast<GroupLog*>(&group_of(number)); }
  RaftGroup* raft_group(size_t number = 0) { return dynamic_cast<RaftGroup*>(&group_of(number)); }
  // The master that leads some group, or any of a group without a leader.
  size_t SomeLeader();

  // Only with one GroupLog: in place of master `number`, a process that believes in an old, empty or
  // foreign folder. Ends with EndImpostor, or when the master is started.
  enum class Folder { kOld, kEmpty, kForeign };
  void StartImpostor(size_t number, Folder folder);
  // The same with the first `entries` of the log.
  void StartImpostor(size_t number, Folder folder, uint64_t entries);
  void EndImpostor(size_t number);
  // Its process is killed, and another one started on the same folder.
  void RestartImpostor(size_t number) {
    MasterSlot& slot = masters_[number];
    const SimMaster::Place place = slot.process->place();
    Trace("restart " + place.name);
    slot.process.reset();
    orders_.OnMasterEnd(place.name);
    slot.process = std::make_unique<SimMaster>(world_, place, *slot.impostor_log,
                                               std::vector<std::string>{place.address});
  }

  // --- chunk servers ----------------------------------------------------------------------------
  size_t server_count() const { return servers_.size(); }
  SimChunkServer* server(size_t number) { return servers_[number].process.get(); }
  MemFileSystem& disk(size_t number) { return *servers_[number].fs; }
  DiskId disk_id(size_t number) const { return servers_[number].place.disk; }
  const std::string& server_id(size_t number) const { return servers_[number].server_id; }
  const std::string& zone(size_t number) const { return servers_[number].place.zone; }
  // A new, empty server.
  size_t AddServer() { return AddServerIn(servers_.size() % profile_.zones); }
  size_t AddServerIn(size_t zone);
  void StartServer(size_t number);
  void KillServer(size_t number, bool power_loss);
  // It is gone for good with its disk; some time later an operator removes it from the registry.
  void LoseServer(size_t number);
  bool Lost(size_t number) const { return servers_[number].lost; }
  // An operator empties it, or takes that back.
  void SetDraining(size_t number, bool draining);
  // Its process lives and says that its disk gives nothing, or does so no more.
  void SetDiskGone(size_t number, bool gone) {
    streams_.SetDiskGone(servers_[number].place.node, gone);
  }
  // A process of an earlier boot, which stood still since then, speaks to the leader. False: there
  // is none.
  bool SayLate(size_t number);

  NetNode node_of_master(size_t number) const { return masters_[number].place.node; }
  NetNode node_of_server(size_t number) const { return servers_[number].place.node; }

  // --- running ----------------------------------------------------------------------------------
  SimScheduler& sim() { return sim_; }
  Rng& rng() { return sim_.rng(); }
  ChunkNetwork& network() { return network_; }
  void StreamsBreak(NetNode node) { streams_.BreakStreamsOf(node); }
  ChunkChecker& checker() { return checker_; }
  SimShardctl& shardctl() { return shardctl_; }
  SimControllers& controllers() { return controllers_; }
  const Profile& profile() const { return profile_; }
  SimClient& client(size_t number) { return *clients_[number]; }
  void StartClients();
  // Until Converge somebody asks for copies and moves of chunks at random, of whoever believes to
  // lead.
  void StartMoving();
  // An operator starts or stops rebalancing.
  void AskRebalance(bool start);
  // Told of every trim that is logged.
  void SetOnTrim(std::function<void(ChunkHandle, size_t server)> on_trim) {
    on_trim_ = std::move(on_trim);
  }
  // Steps until the time is over, `done`, or a rule is broken.
  bool RunUntil(const std::function<bool()>& done, absl::Duration limit);
  void RunFor(absl::Duration span) {
    RunUntil([] { return false; }, span);
  }
  // Of a young cluster: waits until the leader knows from all servers what they hold.
  void AwaitReports();
  // Ends all faults and clients, restarts what is down, and waits until the world is as it should
  // be; then reads everything. `when_up` is called while it waits.
  void Converge(const std::function<void()>& when_up = nullptr);

  const std::string& violation() const { return checker_.violation(); }
  uint32_t trace_hash() const { return trace_; }
  uint64_t puts() const;
  uint64_t copies_done() const { return copies_done_; }
  void Trace(const std::string& event);

 private:
  struct MasterSlot {
    SimMaster::Place place;
    std::unique_ptr<GroupLog> impostor_log;
    std::unique_ptr<master::MasterMachine> impostor_machine;  // what that log says
    std::unique_ptr<SimMaster> process;
    bool impostor = false;
  };
  struct ServerSlot {
    std::unique_ptr<MemFileSystem> fs;
    SimChunkServer::Place place;
    std::string server_id;
    std::unique_ptr<SimChunkServer> process;
    bool lost = false;
  };
  std::vector<GroupMembers> PlaceMasters();
  v1::Settings MakeSettings() const;
  std::string NewUuid();
  uint64_t OldFolder();
  void MoveSomething();
  std::unique_ptr<SimGroup> MakeGroup(size_t group);
  void OnCommit(size_t group, RaftIndex index, absl::string_view command);
  // A machine that was made from a snapshot is what the log makes of it.
  void CheckRestored(uint64_t applied, const master::MasterMachine& restored);
  // Tells the checker which heartbeats a master accepted.
  StreamHub::Taps MakeTaps();
  // Every master's state is what the log makes of it, byte for byte.
  void CheckMembersEqual();
  void ReadEverything();
  bool AllQuiet() const;

  const uint64_t seed_;
  const Profile profile_;
  SimScheduler sim_;
  ChunkChecker checker_;
  OrderChecker orders_;
  ChunkNetwork network_;
  StreamHub streams_;
  std::vector<MasterSlot> masters_;  // before controllers_, whose configurations name them
  std::vector<std::vector<std::string>> master_addresses_;  // by group
  SimControllers controllers_;
  SimShardctl shardctl_;
  ChunkWorld world_;
  std::vector<std::unique_ptr<SimGroup>> groups_;
  std::vector<ServerSlot> servers_;
  std::vector<std::unique_ptr<SimClient>> clients_;
  uint64_t heartbeats_before_ = 0;  // accepted from the sender of the one being handled
  RaftTerm impostor_term_;          // highest that an impostor has led in
  std::function<void(ChunkHandle, size_t)> on_trim_;
  // The first heartbeat of each boot, by server id.
  std::map<std::string, std::map<uint64_t, v1::Heartbeat>> spoken_;
  bool moving_ = false;
  uint64_t copies_done_ = 0;
  uint32_t trace_ = 0;
};

}  // namespace ballast::testing
