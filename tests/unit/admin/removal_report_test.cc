// SPDX-License-Identifier: Apache-2.0
#include "admin/reports/cluster_reports.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
namespace {

TEST(RemovalReportTest, NamesTheObstacleThatNeedsTheOperatorMost) {
  using ::testing::HasSubstr;
  v1::Node node;
  RemovalEvidence evidence;
  const auto add_disk = [&](const std::string& id, v1::Liveness liveness, bool own) {
    v1::ServerStatus& disk = *evidence.servers.add_servers();
    disk.set_server_id(id);
    disk.set_name("/" + id);
    disk.set_address("host:7402");
    disk.set_liveness(liveness);
    disk.set_admin_state(own ? v1::SERVER_STATE_DRAINING : v1::SERVER_STATE_ACTIVE);
    if (own) node.add_server_ids(id);
  };
  const auto text = [&] { return RemovalWaitsFor(node, evidence); };
  EXPECT_EQ(text(), "its running requests to finish");
  evidence.shards_migrate = true;
  EXPECT_EQ(text(), "metadata to move between groups");
  evidence.has_seat = true;
  EXPECT_THAT(text(), HasSubstr("its votes"));

  add_disk("good", v1::LIVENESS_ALIVE, /*own=*/true);
  v1::DrainState& drain = evidence.drains.emplace_back();
  drain.set_server_id("good");
  drain.set_bytes_left(4096);
  EXPECT_THAT(text(), HasSubstr("KiB to move"));
  drain.set_blocked("no space");
  add_disk("bad", v1::LIVENESS_DEAD, /*own=*/true);
  EXPECT_EQ(text(), "the data on /good, which cannot move: no space");
  evidence.costs["bad"].set_chunks_lost(1);
  EXPECT_THAT(text(), HasSubstr("its disk /bad, which is down"));
  evidence.forced_cost.set_objects_lost(13);
  EXPECT_THAT(text(), HasSubstr("the loss of 13 objects"));
  evidence.forced_cost.set_shards_unsettled(1);
  EXPECT_THAT(text(), HasSubstr("the loss of at least 13 objects"));
  node.set_forced(true);
  EXPECT_THAT(text(), HasSubstr("its votes"));
  add_disk("other", v1::LIVENESS_DEAD, /*own=*/false);
  EXPECT_THAT(text(), HasSubstr(": /other on host"));
}

TEST(RemovalReportTest, ARunningMachineStaysWhileTheOthersHaveNoneToSpare) {
  const auto may_remove_first = [](uint32_t machines, const std::set<uint32_t>& down) {
    std::vector<v1::Node> nodes(machines);
    for (uint32_t i = 0; i < machines; ++i) nodes[i].set_node_id(i + 1);
    return CheckOthersSuffice(nodes, nodes.front(), down).ok();
  };
  for (uint32_t machines = 2; machines <= 7; ++machines) {
    EXPECT_TRUE(may_remove_first(machines, {})) << machines;
    EXPECT_TRUE(may_remove_first(machines, {1, 2})) << machines;
    EXPECT_EQ(may_remove_first(machines, {2}), machines >= 5) << machines;
  }
  EXPECT_FALSE(may_remove_first(6, {2, 3}));
  EXPECT_TRUE(may_remove_first(7, {2, 3}));
}

}  // namespace
}  // namespace ballast::admin
