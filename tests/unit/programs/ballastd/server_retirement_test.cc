// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <deque>
#include <string>

#include "gtest/gtest.h"
#include "protos/cluster_service.pb.h"
#include "services/shardctl/core/command.h"
#include "services/shardctl/core/config_machine.h"

namespace ballast::standalone {
namespace {

constexpr char kRetiredServer[] = "00000000-0000-4000-8000-000000000001";

// The server belongs to node 1, which is leaving. Node 2 is the same machine after it has joined again.
class RejoinRace {
 public:
  // The takeover is proposed and applied, and then the activation.
  static constexpr int kSteps = 4;

  RejoinRace() {
    v1::RegisterChunkServerRequest server;
    server.set_server_id(kRetiredServer);
    server.set_address("host:7402");
    server.set_zone("host");
    server.set_boot_epoch(1);
    Propose(shardctl::CommandOf(server).value());
    ProposeOwner(1);
    ApplyProposed();
  }

  // The supervisor's only call. It may crash at any time afterwards.
  void Retire(v1::ServerState state) {
    v1::SetServerStateRequest request = RequestFor(state);
    request.set_expected_node_id(1);
    Propose(shardctl::CommandOf(request).value());
  }

  void Rejoin(int first_step, int end_step) {
    for (int step = first_step; step < end_step; ++step) {
      if (step == 0) {
        ProposeOwner(2);
      } else if (step == 2) {
        Propose(shardctl::CommandOf(RequestFor(v1::SERVER_STATE_ACTIVE)).value());
      } else {
        ApplyProposed();
      }
    }
  }

  v1::ServerState FinalState() {
    ApplyProposed();
    return static_cast<v1::ServerState>(machine_.FindServer(kRetiredServer)->state());
  }

 private:
  static v1::SetServerStateRequest RequestFor(v1::ServerState state) {
    v1::SetServerStateRequest request;
    request.set_server_id(kRetiredServer);
    request.set_state(state);
    return request;
  }

  void Propose(const v1::shardctl_log::Command& command) {
    proposed_.push_back(command.SerializeAsString());
  }

  void ApplyProposed() {
    for (; !proposed_.empty(); proposed_.pop_front()) {
      machine_.Apply(RaftIndex(++index_), proposed_.front());
    }
  }

  void ProposeOwner(uint32_t owner) {
    v1::shardctl_log::Command command;
    auto& record = *command.mutable_put_cluster();
    record.set_version(machine_.cluster().version() + 1);
    for (const uint32_t id : {1U, 2U}) {
      auto& node = *record.add_nodes();
      node.set_node_id(id);
      node.set_state(id == 1 ? v1::NODE_STATE_LEAVING : v1::NODE_STATE_ACTIVE);
      if (id == owner) node.add_server_ids(kRetiredServer);
    }
    Propose(command);
  }

  shardctl::ConfigMachine machine_{4};
  std::deque<std::string> proposed_;
  uint64_t index_ = 0;
};

TEST(ServerRetirementTest, TheDiskOfALeavingNodeIsRetired) {
  for (const v1::ServerState state : {v1::SERVER_STATE_DRAINING, v1::SERVER_STATE_REMOVED}) {
    RejoinRace race;
    race.Retire(state);
    EXPECT_EQ(race.FinalState(), state);
  }
}

TEST(ServerRetirementTest, AMachineThatJoinsAgainKeepsItsDiskWithoutARepair) {
  for (const v1::ServerState state : {v1::SERVER_STATE_DRAINING, v1::SERVER_STATE_REMOVED}) {
    for (int step = 0; step <= RejoinRace::kSteps; ++step) {
      RejoinRace race;
      race.Rejoin(0, step);
      race.Retire(state);
      race.Rejoin(step, RejoinRace::kSteps);
      EXPECT_EQ(race.FinalState(), v1::SERVER_STATE_ACTIVE) << "step " << step;
    }
  }
}

}  // namespace
}  // namespace ballast::standalone
