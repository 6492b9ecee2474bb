// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/str_format.h"
#include "gtest/gtest.h"
#include "services/shardctl/core/command.h"
#include "services/shardctl/core/config_machine.h"
#include "tests/support/status_matchers.h"

namespace ballast::shardctl {

using ::ballast::testing::HasReason;
using ::ballast::testing::IsOk;
using ::ballast::testing::StatusIs;

inline std::string Uuid(uint32_t n) { return absl::StrFormat("00000000-0000-4000-8000-%012x", n); }

inline v1::GroupInfo Group(uint32_t id, const std::string& address) {
  v1::GroupInfo group;
  group.set_group_id(id);
  group.add_masters()->set_node_id(1);
  group.mutable_masters(0)->set_address(address);
  return group;
}

inline v1::JoinRequest Join(uint32_t id, const std::string& address = "127.0.0.1:7500") {
  v1::JoinRequest request;
  *request.mutable_group() = Group(id, address);
  return request;
}

// A controller of 16 shards.
class ConfigMachineTest : public ::testing::Test {
 protected:
  // Validates, applies at the next index and keeps the result.
  template <typename Request>
  absl::Status Do(const Request& request) {
    const auto command = CommandOf(request);
    if (!command.ok()) {
      return command.status();
    }
    return Apply(*command);
  }

  absl::Status Apply(const log::Command& command) {
    last_ = log::Result();
    EXPECT_TRUE(
        last_.ParseFromString(machine_.Apply(RaftIndex(++index_), command.SerializeAsString())));
    EXPECT_EQ(last_.config_version(), machine_.current_version().value());
    EXPECT_EQ(last_.registry_version(), machine_.registry_version());
    return StatusOf(last_);
  }

  absl::Status SetState(uint32_t server, v1::ServerState state) {
    v1::SetServerStateRequest request;
    request.set_server_id(Uuid(server));
    request.set_state(state);
    return Do(request);
  }

  ConfigMachine machine_{16};
  log::Result last_;
  uint64_t index_ = 0;
};

}  // namespace ballast::shardctl
