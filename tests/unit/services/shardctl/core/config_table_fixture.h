// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/unit/services/shardctl/core/config_machine_fixture.h"

namespace ballast::shardctl {

inline v1::LeaveRequest Leave(uint32_t group) {
  v1::LeaveRequest request;
  request.set_group_id(group);
  return request;
}

inline v1::MoveRequest Move(uint32_t shard, uint32_t group) {
  v1::MoveRequest request;
  request.set_shard(shard);
  request.set_group_id(group);
  return request;
}

inline v1::SetGroupWeightRequest Weight(uint32_t group, uint32_t weight) {
  v1::SetGroupWeightRequest request;
  request.set_group_id(group);
  request.set_weight(weight);
  return request;
}

inline v1::CancelMoveRequest Cancel(uint32_t shard) {
  v1::CancelMoveRequest request;
  request.set_shard(shard);
  return request;
}

class ConfigTableTest : public ConfigMachineTest {
 protected:
  const ShardConfig& current() const { return *machine_.FindConfig(machine_.current_version()); }
  const auto& migrations() const { return machine_.configs().migrations(); }

  std::vector<uint32_t> Groups() const {
    std::vector<uint32_t> groups;
    for (const GroupMembers& member : current().groups) {
      groups.push_back(member.group.value());
    }
    return groups;
  }
  std::vector<uint32_t> Leaving() const {
    std::vector<uint32_t> groups;
    for (const GroupId group : machine_.configs().leaving()) {
      groups.push_back(group.value());
    }
    return groups;
  }
  int64_t ShardsOf(uint32_t group) const {
    return std::count(current().owners.begin(), current().owners.end(), GroupId(group));
  }

  // What `group` would report of all that is on its way to it, or of one shard.
  v1::FinishMigrationsRequest Arrived(uint32_t group, int64_t only = -1) const {
    v1::FinishMigrationsRequest request;
    request.set_group_id(group);
    for (const auto& [shard, migration] : migrations()) {
      if (migration.to_group() == group && (only < 0 || only == shard.value())) {
        v1::FinishMigrationsRequest::Migration* const finished = request.add_finished();
        finished->set_shard(shard.value());
        finished->set_config_version(migration.config_version());
      }
    }
    return request;
  }
  void FinishAll() {
    for (const uint32_t group : Groups()) {
      ASSERT_THAT(Do(Arrived(group)), IsOk());
    }
    ASSERT_THAT(migrations(), ::testing::IsEmpty());
  }
  // Members 1 to `count`, every shard where it belongs.
  void JoinAll(uint32_t count) {
    for (uint32_t group = 1; group <= count; ++group) {
      ASSERT_THAT(Do(Join(group)), IsOk());
      FinishAll();
    }
  }
  std::string Image() const { return machine_.TakeImage("controller"); }
};

}  // namespace ballast::shardctl
