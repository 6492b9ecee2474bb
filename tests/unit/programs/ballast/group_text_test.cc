// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/output/text_output.h"

#include "admin/command_json.h"
#include "admin/views.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::client {
namespace {

using ::testing::HasSubstr;

void AddGroup(uint32_t id, const std::vector<std::string>& masters, v1::QueryResponse& cluster) {
  v1::GroupInfo* const group = cluster.mutable_configuration()->add_groups();
  group->set_group_id(id);
  for (const std::string& address : masters) {
    v1::MasterAddress* const master = group->add_masters();
    master->set_node_id(static_cast<uint32_t>(group->masters_size()));
    master->set_address(address);
  }
}

// Group 2 is leaving; of its shards 3 has not arrived at group 1 yet.
v1::QueryResponse Cluster() {
  v1::QueryResponse cluster;
  cluster.mutable_configuration()->set_version(5);
  for (const uint32_t owner : {1u, 1u, 13u, 1u, 13u, 1u, 1u, 1u}) {
    cluster.mutable_configuration()->add_shard_owner(owner);
  }
  AddGroup(1, {"a:1", "b:1", "c:1"}, cluster);
  AddGroup(2, {"d:1"}, cluster);
  AddGroup(13, {"e:1"}, cluster);
  cluster.mutable_configuration()->mutable_groups(2)->set_weight(3);
  cluster.add_leaving_groups(2);
  v1::MovingShard* const moving = cluster.add_moving();
  moving->set_shard(3);
  moving->set_config_version(4);
  moving->set_from_group(2);
  moving->set_to_group(1);
  return cluster;
}

TEST(GroupTextTest, GroupsAreListedWithTheirMastersShardsAndState) {
  EXPECT_EQ(GroupsText(Cluster()),
            "configuration 5\n"
            "GROUP  SHARDS  WEIGHT  MASTERS        STATE\n"
            "    1       6       1  a:1, b:1, c:1  member, 1 shard on the way to it\n"
            "    2       0       1  d:1            leaving, 1 shard on the way from it\n"
            "   13       2       3  e:1            member\n");
  EXPECT_THAT(GroupsText(v1::QueryResponse()), HasSubstr("ballast group join 1"));
}

TEST(GroupTextTest, OwnersAreToldInRanges) {
  EXPECT_EQ(ShardsText(Cluster(), {}),
            "group 1: 0-1, 3, 5-7\n"
            "group 13: 2, 4\n"
            "on the way from group 2 to group 1: 3\n");
  EXPECT_EQ(ShardsText(Cluster(), {4, 0}), "group 1: 0\ngroup 13: 4\n");
}

std::string GroupsJson(const v1::QueryResponse& cluster) {
  return admin::CommandJson(admin::ShardMapOf(cluster), "shards");
}

std::string ShardsJson(const v1::QueryResponse& cluster, const std::vector<uint32_t>& wanted) {
  return admin::CommandJson(admin::ShardMapOf(cluster, wanted), "groups");
}

TEST(GroupTextTest, JsonHasTheSameFacts) {
  EXPECT_THAT(
      GroupsJson(Cluster()),
      ::testing::StartsWith(
          R"({"config_version":5,"groups":[{"group_id":1,"shard_count":6,"weight":1,"masters":[)"
          R"({"node_id":1,"address":"a:1"},{"node_id":2,"address":"b:1"},)"
          R"({"node_id":3,"address":"c:1"}],"leaving":false,)"));
  EXPECT_THAT(GroupsJson(Cluster()),
              HasSubstr(R"("leaving":true,"shards_coming":0,"shards_going":1})"));
  EXPECT_EQ(GroupsJson(v1::QueryResponse()), R"({"config_version":0,"groups":[]})");
  EXPECT_EQ(ShardsJson(Cluster(), {3, 4}),
            R"({"config_version":5,"shards":[{"shard":3,"group_id":1,"from_group":2},)"
            R"({"shard":4,"group_id":13}]})");
  EXPECT_THAT(ShardsJson(Cluster(), {}), HasSubstr(R"({"shard":7,"group_id":1}]})"));
}

v1::MigrationInfo Migration() {
  v1::MigrationInfo migration;
  migration.set_shard(3);
  migration.set_config_version(4);
  migration.set_from_group(2);
  migration.set_to_group(1);
  migration.set_phase(v1::MigrationInfo::PHASE_COPYING);
  migration.set_bytes(1 << 20);
  migration.set_image_bytes(4 << 20);
  migration.set_since_ms(2500);
  return migration;
}

TEST(GroupTextTest, MigrationsAreATable) {
  v1::ListMigrationsResponse list;
  EXPECT_EQ(MigrationsText(list), "no shards are on their way\n");
  *list.add_migrations() = Migration();
  *list.add_migrations() = Migration();
  list.mutable_migrations(1)->set_phase(v1::MigrationInfo::PHASE_WAITING);
  list.mutable_migrations(1)->set_image_bytes(0);
  list.mutable_migrations(1)->set_waiting_for("group 2\n");
  EXPECT_EQ(MigrationsText(list),
            "SHARD  VERSION  FROM  TO  PHASE              RECEIVED  FOR  WAITING FOR\n"
            "    3        4     2   1  copying  1.0 MiB of 4.0 MiB   3s  -\n"
            "    3        4     2   1  waiting             1.0 MiB   3s  group 2\\n\n");
}

TEST(GroupTextTest, AShardIsExplained) {
  v1::ShardExplanation shard;
  shard.set_shard(3);
  shard.set_owner_group(1);
  EXPECT_EQ(ShardText(shard),
            "shard 3 belongs to group 1\n  no group says that it serves it now\n");
  shard.set_serving_group(1);
  shard.set_since_version(2);
  shard.set_object_count(7);
  EXPECT_EQ(ShardText(shard),
            "shard 3 belongs to group 1 since configuration 2\n"
            "  served by group 1: 7 objects, 0 chunks\n");
  shard.set_serving_group(2);
  *shard.mutable_moving() = Migration();
  shard.mutable_moving()->set_waiting_for("its turn");
  EXPECT_EQ(ShardText(shard),
            "shard 3 belongs to group 1 since configuration 4\n"
            "  on the way from group 2: copying, 1.0 MiB of 4.0 MiB\n"
            "  waiting for: its turn\n"
            "  served by group 2: 7 objects, 0 chunks\n");
}

TEST(GroupTextTest, ProgressIsOneLine) {
  ArrivalProgress progress{.shards = 8, .arrived = 2, .under_way = {}};
  EXPECT_EQ(ArrivalText(progress), "2 of 8 shards have arrived");
  progress.under_way = {Migration(), Migration()};
  progress.under_way[0].set_phase(v1::MigrationInfo::PHASE_WAITING);
  progress.under_way[1].set_shard(5);
  EXPECT_EQ(ArrivalText(progress),
            "2 of 8 shards have arrived; shard 5: copying, 1.0 MiB of 4.0 MiB");
  progress.under_way.pop_back();
  progress.under_way[0].set_waiting_for("group 2");
  EXPECT_THAT(ArrivalText(progress), HasSubstr("waiting for group 2"));
}

}  // namespace
}  // namespace ballast::client
