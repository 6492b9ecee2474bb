// SPDX-License-Identifier: Apache-2.0
#include "node/server_retirement.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "common/types/error.h"
#include "common/types/feature_level.h"
#include "gtest/gtest.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/core/command.h"
#include "services/shardctl/core/config_machine.h"
#include "tests/support/status_matchers.h"

namespace ballast::standalone {
namespace {

constexpr char kRetiredServer[] = "00000000-0000-4000-8000-000000000001";

struct ControllerFaults {
  FeatureLevel level = kFeatureLevelSupported;
  bool ignores_owner = false;       // as the leader of an older release does
  bool loses_responses = false;     // of the changes that it applies
  int listing_that_times_out = -1;  // by the number of the call
  int calls_until_crash = -1;       // of the supervisor
};

// The server belongs to node 1, which is leaving. Node 2 is the same machine after it has joined again.
class RejoinRace {
 public:
  explicit RejoinRace(ControllerFaults faults) : faults_(faults) {
    v1::RegisterChunkServerRequest server;
    server.set_server_id(kRetiredServer);
    server.set_address("host:7402");
    server.set_zone("host");
    server.set_boot_epoch(1);
    EXPECT_OK(Apply(shardctl::CommandOf(server).value()));
    SetOwner(1);
  }

  // The takeover comes before the supervisor's call of this number, or after its last one.
  v1::ServerState Run(v1::ServerState state, int takeover_at) {
    int calls = 0;
    const auto admit = [&] {
      if (calls == takeover_at) TakeOver();
      const bool crashed = faults_.calls_until_crash >= 0 && calls >= faults_.calls_until_crash;
      ++calls;
      return !crashed;
    };
    RetireServer(
        1, kRetiredServer, state,
        [&](const v1::SetServerStateRequest& request) {
          return admit() ? SetState(request) : absl::CancelledError("crashed");
        },
        [&]() -> absl::StatusOr<v1::ListNodesResponse> {
          if (!admit()) return absl::CancelledError("crashed");
          if (calls - 1 == faults_.listing_that_times_out) return absl::DeadlineExceededError("");
          v1::ListNodesResponse cluster;
          for (const auto& node : machine_.cluster().nodes()) {
            *cluster.add_nodes() = shardctl::ToWire(node);
          }
          return cluster;
        })
        .IgnoreError();
    if (takeover_at >= calls) TakeOver();
    return static_cast<v1::ServerState>(machine_.FindServer(kRetiredServer)->state());
  }

 private:
  absl::Status Apply(const v1::shardctl_log::Command& command) {
    const std::string bytes = command.SerializeAsString();
    if (machine_.RequiredLevel(bytes).value() > faults_.level) {
      return MakeError(v1::REASON_NOT_SUPPORTED_YET, "the level is too low");
    }
    v1::shardctl_log::Result result;
    EXPECT_TRUE(result.ParseFromString(machine_.Apply(RaftIndex(++index_), bytes)));
    return shardctl::StatusOf(result);
  }

  absl::Status SetState(v1::SetServerStateRequest request) {
    if (faults_.ignores_owner) request.clear_expected_node_id();
    const absl::Status status = Apply(shardctl::CommandOf(request).value());
    return status.ok() && faults_.loses_responses ? absl::DeadlineExceededError("lost") : status;
  }

  void SetOwner(uint32_t owner) {
    v1::shardctl_log::Command command;
    auto& record = *command.mutable_put_cluster();
    record.set_version(machine_.cluster().version() + 1);
    for (const uint32_t id : {1U, 2U}) {
      auto& node = *record.add_nodes();
      node.set_node_id(id);
      node.set_state(id == 1 ? v1::NODE_STATE_LEAVING : v1::NODE_STATE_ACTIVE);
      if (id == owner) node.add_server_ids(kRetiredServer);
    }
    EXPECT_OK(Apply(command));
  }

  void TakeOver() {
    SetOwner(2);
    v1::SetServerStateRequest request;
    request.set_server_id(kRetiredServer);
    request.set_state(v1::SERVER_STATE_ACTIVE);
    EXPECT_OK(Apply(shardctl::CommandOf(request).value()));
  }

  const ControllerFaults faults_;
  shardctl::ConfigMachine machine_{4};
  uint64_t index_ = 0;
};

void ExpectThatOnlyATakeoverKeepsTheServer(const ControllerFaults& faults) {
  for (const v1::ServerState state : {v1::SERVER_STATE_DRAINING, v1::SERVER_STATE_REMOVED}) {
    EXPECT_EQ(RejoinRace(faults).Run(state, -1), state);
    for (int call = 0; call <= 4; ++call) {
      EXPECT_EQ(RejoinRace(faults).Run(state, call), v1::SERVER_STATE_ACTIVE) << "call " << call;
    }
  }
}

TEST(ServerRetirementTest, AMachineThatJoinsAgainKeepsItsDiskAtAnyLevel) {
  for (const FeatureLevel level : {9U, 10U}) {
    SCOPED_TRACE(absl::StrCat("level ", level));
    ExpectThatOnlyATakeoverKeepsTheServer({.level = level});
    ExpectThatOnlyATakeoverKeepsTheServer({.level = level, .loses_responses = true});
  }
  ExpectThatOnlyATakeoverKeepsTheServer({.level = 9, .ignores_owner = true});
  ExpectThatOnlyATakeoverKeepsTheServer({.level = 9, .listing_that_times_out = 3});
}

TEST(ServerRetirementTest, FromLevelTenOnItAlsoDoesIfTheSupervisorCrashes) {
  ExpectThatOnlyATakeoverKeepsTheServer({.calls_until_crash = 1});
}

}  // namespace
}  // namespace ballast::standalone
