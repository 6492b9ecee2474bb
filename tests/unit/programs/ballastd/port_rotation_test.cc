// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/cluster/port_rotation.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"

namespace ballast::standalone {
namespace {

// As node 1 sees machines with one disk each. Node 2 is leaving, and the disk of node 3 is draining.
PortRotation RotationAmong(uint32_t machines) {
  v1::ListNodesResponse cluster;
  v1::Registry registry;
  for (uint32_t id = 1; id <= machines; ++id) {
    v1::Node& node = *cluster.add_nodes();
    node.set_node_id(id);
    node.set_address(absl::StrCat("host", id, ":7400"));
    node.set_state(id == 2 ? v1::NODE_STATE_LEAVING : v1::NODE_STATE_ACTIVE);
    node.add_server_ids(absl::StrCat("disk", id));
    v1::RegisteredServer& server = *registry.add_servers();
    server.set_server_id(node.server_ids(0));
    server.set_address(absl::StrCat("host", id, ":7402"));
    server.set_state(id == 3 ? v1::SERVER_STATE_DRAINING : v1::SERVER_STATE_ACTIVE);
  }
  PortRotation rotation;
  rotation.SetCluster(cluster, registry, 1);
  return rotation;
}

TEST(PortRotationTest, TestsAllActivePortsOfASmallClusterInEveryRound) {
  PortRotation rotation = RotationAmong(4);
  const std::vector<std::string> all = {"host3:7400", "host3:7401", "host4:7400", "host4:7401",
                                        "host4:7402"};
  EXPECT_EQ(rotation.Next({}), all);
  EXPECT_TRUE(rotation.ends_rotation());
  EXPECT_EQ(rotation.Next({}), all);
  EXPECT_TRUE(rotation.IsNode("host4:7400"));
  EXPECT_FALSE(rotation.IsNode("host4:7402"));
  EXPECT_FALSE(rotation.IsNode("host2:7400"));
}

TEST(PortRotationTest, CoversALargeClusterInRoundsOfBoundedSize) {
  PortRotation rotation = RotationAmong(500);
  std::multiset<std::string> tested;
  do {
    const std::vector<std::string> ports = rotation.Next({});
    EXPECT_LE(ports.size(), 3 * PortRotation::kNodesPerRound);
    tested.insert(ports.begin(), ports.end());
  } while (!rotation.ends_rotation());
  EXPECT_EQ(tested.size(), 498u * 3 - 1);
  EXPECT_EQ(std::set<std::string>(tested.begin(), tested.end()).size(), tested.size());
}

TEST(PortRotationTest, RepeatsANodeWhileOneOfItsPortsIsClosed) {
  PortRotation rotation = RotationAmong(24);
  for (int round = 0; round < 6; ++round) {
    EXPECT_TRUE(absl::c_linear_search(rotation.Next({"host9:7402"}), "host9:7400"));
  }
}

TEST(PortRotationTest, ReportsAPortOfARunningNodeOnlyIfItStaysClosed) {
  PortRotation rotation = RotationAmong(4);
  const std::vector<std::string> master = {"host4:7401"};
  const auto at = [](int seconds) { return SteadyTime() + absl::Seconds(seconds); };
  EXPECT_TRUE(rotation.Confirm(master, at(0)).empty());
  EXPECT_TRUE(rotation.Confirm(master, at(5)).empty());
  EXPECT_TRUE(rotation.Confirm({}, at(6)).empty());
  EXPECT_TRUE(rotation.Confirm(master, at(11)).empty()) << "it was open in between";
  EXPECT_TRUE(rotation.Confirm(master, at(16)).empty());
  EXPECT_EQ(rotation.Confirm(master, at(21)), master);
  EXPECT_TRUE(rotation.Confirm({}, at(22)).empty());
}

TEST(PortRotationTest, ReportsTheClosedPortsOfADeadNodeAtOnce) {
  PortRotation rotation = RotationAmong(4);
  const std::vector<std::string> dead = {"host4:7400", "host4:7401", "host4:7402"};
  std::vector<std::string> closed = dead;
  closed.emplace_back("host3:7401");
  EXPECT_EQ(rotation.Confirm(closed, SteadyTime()), dead);
}

TEST(PortRotationTest, HasNothingToTestAlone) {
  PortRotation rotation = RotationAmong(1);
  EXPECT_TRUE(rotation.empty());
  EXPECT_TRUE(rotation.Next({"gone:7400"}).empty());
}

}  // namespace
}  // namespace ballast::standalone
