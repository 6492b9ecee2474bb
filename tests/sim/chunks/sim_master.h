// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "services/master/leader/member.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/master_machine.h"
#include "tests/sim/chunks/chunk_world.h"
#include "tests/sim/sim_group.h"
#include "tests/sim/sim_peers.h"
#include "tests/sim/sim_process.h"

namespace ballast::testing {

// One master process: the parts of master::Server put together as there, without gRPC.
//
// Destroying it is kill -9. Concurrency: one thread; what the parts do happens on the process's
// executor. Ownership: world and group outlive it.
class SimMaster {
 public:
  struct Place {
    std::string name;
    std::string address;
    NetNode node = 0;
    size_t member = 0;
    std::string cluster_id;
    master::RepairLimits repair = {};
    size_t group = 0;  // its id is one more
  };

  SimMaster(ChunkWorld& world, Place place, SimGroup& group, std::vector<std::string> addresses);
  ~SimMaster();

  SimProcess& process() { return process_; }
  const Place& place() const { return place_; }
  master::MasterMachine& machine() { return machine_; }
  master::Member& member() { return member_; }
  bool leads() { return member_.leader() != nullptr; }

  // A client's call has arrived; `reply` runs in this process.
  void Handle(MasterRequest request, MasterReply reply);
  // Somebody wants a copy or a move, if this process believes that it leads. `done`: how it ended.
  void OfferCopy(const master::CopyTask& task, std::function<void(const absl::Status&)> done);
  // An operator starts or stops rebalancing, if this process believes that it leads.
  void AskRebalance(bool start);

 private:
  void OnRole(const ReplicatedLog::State& state);
  void WatchShardctl();
  SimPeers::Network PeerNetwork() const;
  using Complete = std::function<absl::Status(MasterAnswer&)>;
  void Mutate(master::mlog::Command command, MasterReply reply, Complete complete = nullptr);
  void HandleNow(const MasterRequest& request, MasterReply reply);
  void Begin(const v1::BeginWriteRequest& request, MasterReply reply);
  void Allocate(const v1::AllocateChunksRequest& request, MasterReply reply);
  void Get(const v1::GetObjectRequest& request, MasterReply reply);
  master::CommandContext ContextNow();

  ChunkWorld& world_;
  const Place place_;
  const std::vector<std::string> addresses_;  // of the group's members
  SimProcess process_;
  std::unique_ptr<Executor> executor_;
  SimPeers peers_;
  master::MasterMachine machine_;
  master::Member member_;
  std::unique_ptr<ReplicatedLog> log_;
  uint64_t registry_version_ = 0;
  ShardConfig config_;
};

}  // namespace ballast::testing
