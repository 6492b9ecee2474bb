// SPDX-License-Identifier: Apache-2.0
// A stored log and snapshot of a shard controller with two groups of masters open whole.
#include <cstdint>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "protos/cluster_service.pb.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/core/config_machine.h"
#include "tests/support/status_matchers.h"

namespace ballast::shardctl {
namespace {

using ::testing::ElementsAre;

std::vector<std::string> ReadLevelTenRecords(absl::string_view kind) {
  std::vector<std::string> records;
  std::ifstream file("tests/unit/upgrade/level_10_controller.txt");
  for (std::string line; std::getline(file, line);) {
    absl::string_view hex = line;
    if (absl::ConsumePrefix(&hex, kind)) records.push_back(absl::HexStringToBytes(hex));
  }
  return records;
}

void ExpectTwoServingGroups(const ConfigMachine& machine) {
  const v1::GroupLayout layout = ToWire(machine.cluster().layout());
  EXPECT_EQ(layout.version(), 4U);
  EXPECT_EQ(layout.last_group_id(), 2U);
  EXPECT_EQ(layout.seats_per_zone(), 1U);
  ASSERT_EQ(layout.groups_size(), 2);
  for (uint32_t id = 1; id <= 2; ++id) {
    const v1::GroupLayout::Group& group = layout.groups(static_cast<int>(id) - 1);
    EXPECT_EQ(group.group_id(), id);
    EXPECT_EQ(group.state(), v1::GroupLayout::STATE_SERVING);
    EXPECT_THAT(group.seats(), ElementsAre(5 * id - 4, 5 * id - 3, 5 * id - 2, 5 * id - 1, 5 * id));
  }
  EXPECT_EQ(machine.FindConfig(machine.current_version())->groups.size(), 2U);
  EXPECT_EQ(machine.configs().migrations().size(), 2U);
  const v1::Registry registry = machine.RegistryProto();
  EXPECT_EQ(registry.settings().master_groups(), 2U);
  ASSERT_EQ(registry.servers_size(), 1);
  EXPECT_EQ(registry.servers(0).state(), v1::SERVER_STATE_DRAINING);
}

TEST(StoredLayoutTest, TheLogOfLevelTenIsReplayed) {
  ConfigMachine machine(4);
  uint64_t index = 0;
  for (const std::string& command : ReadLevelTenRecords("command ")) {
    ASSERT_OK(machine.RequiredLevel(command));
    machine.Apply(RaftIndex(++index), command);
  }
  ExpectTwoServingGroups(machine);
  EXPECT_FALSE(ReadLevelTenRecords("image ").empty())
      << "add the line: image " << absl::BytesToHexString(machine.TakeImage("controller"));
}

TEST(StoredLayoutTest, TheSnapshotOfLevelTenIsRestoredWithoutUnknownFields) {
  const std::vector<std::string> images = ReadLevelTenRecords("image ");
  ASSERT_EQ(images.size(), 1U);
  ConfigMachine machine(4);
  ASSERT_OK(machine.RestoreImage("controller", images.front()));
  ExpectTwoServingGroups(machine);
  v1::shardctl_log::Image image;
  ASSERT_TRUE(image.ParseFromString(images.front()));
  image.DiscardUnknownFields();
  EXPECT_EQ(image.ByteSizeLong(), images.front().size());
}

}  // namespace
}  // namespace ballast::shardctl
