// SPDX-License-Identifier: Apache-2.0
#include <fstream>
#include <set>

#include "absl/strings/str_cat.h"
#include "common/raft/level_rules.h"
#include "protos/internal/shardctl_log.pb.h"
#include "services/master/metadata/master_machine.h"
#include "services/shardctl/core/command.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/leader/control_fixture.h"

namespace ballast::master {
namespace {

// Adds "MESSAGE NUMBER..." for every message that a log of level 13 can hold.
void CollectUngated(const google::protobuf::Descriptor& type,
                    const std::map<std::string, FeatureLevel>& levels,
                    std::set<std::string>& lines) {
  std::string line(type.full_name());
  for (int i = 0; i < type.field_count(); ++i) {
    const auto& field = *type.field(i);
    const FeatureLevel level =
        levels.at(std::string(field.full_name()).substr(type.file()->package().size() + 1));
    if (level <= kFeatureLevelBase) {
      absl::StrAppend(&line, " ", field.number());
      if (field.message_type() != nullptr) CollectUngated(*field.message_type(), levels, lines);
    }
  }
  lines.insert(line);
}

TEST(LogSchemaTest, EveryFieldAddedAfterTheBaseLevelIsGated) {
  std::ifstream file("tests/unit/upgrade/level_13_fields.txt");
  std::set<std::string> released, ungated;
  for (std::string line; std::getline(file, line);) {
    if (!line.starts_with("#")) released.insert(line);
  }
  CollectUngated(*mlog::Entry::descriptor(), LogSchema().Levels(), ungated);
  CollectUngated(*v1::shardctl_log::Command::descriptor(), shardctl::LogSchema().Levels(), ungated);
  EXPECT_THAT(ungated, ::testing::ContainerEq(released)) << "add new fields to LogSchema()";
}

TEST(LogSchemaTest, NoFieldRequiresAnUnsupportedLevel) {
  for (const CommandSchema* schema : {&LogSchema(), &shardctl::LogSchema()}) {
    for (const auto& [name, level] : schema->Levels()) {
      EXPECT_LE(level, kFeatureLevelSupported) << name;
    }
  }
}

TEST(LogSchemaTest, ACommandInAMigrationKeepsItsLevel) {
  mlog::Command carried;
  carried.mutable_set_bucket_rules()->set_encrypted(true);
  mlog::Entry entry;
  auto& applied = *entry.add_commands()->mutable_replay_commands()->add_applied();
  EXPECT_THAT(LogSchema().RequiredLevel(entry.SerializeAsString()), testing::IsOkAndHolds(0u));
  applied.set_command(carried.SerializeAsString());
  EXPECT_THAT(LogSchema().RequiredLevel(entry.SerializeAsString()), testing::IsOkAndHolds(14u));
  carried.mutable_begin_write()->set_replica_source(static_cast<mlog::ReplicaSource>(99));
  applied.set_command(carried.SerializeAsString());
  EXPECT_FALSE(LogSchema().RequiredLevel(entry.SerializeAsString()).ok());
}

TEST(LogSchemaTest, WhatItAcceptsParsesWithoutUnknownFields) {
  mlog::Entry entry;
  entry.set_stamp_ms(123456);
  entry.add_commands()->mutable_expire_drafts()->add_draft_ids(300);
  auto& commit = *entry.add_commands()->mutable_commit();
  commit.set_key("größe");
  commit.set_crc32c(7);
  commit.add_part_ids(5);
  commit.add_metadata()->set_name("name");
  const std::string valid = entry.SerializeAsString();
  ASSERT_OK(LogSchema().RequiredLevel(valid));
  for (size_t change = 0; change < 256 * valid.size(); ++change) {
    std::string bytes = valid;
    bytes[change / 256] = static_cast<char>(change % 256);
    if (LogSchema().RequiredLevel(bytes).ok()) {
      ASSERT_TRUE(entry.ParseFromString(bytes)) << change;
      const size_t size = entry.ByteSizeLong();
      entry.DiscardUnknownFields();
      ASSERT_EQ(entry.ByteSizeLong(), size) << change;
    }
  }
}

class GatedCommandsTest : public ControlFixture {};

TEST_F(GatedCommandsTest, ARefusedCommandDoesNotFailOthersOfItsBatch) {
  log_.SetFeatureLevel(kFeatureLevelBase);
  mlog::Command carried, gated;
  carried.mutable_set_bucket_rules()->set_encrypted(true);
  gated.mutable_replay_commands()->add_applied()->set_command(carried.SerializeAsString());
  std::map<size_t, absl::Status> results;
  const std::vector<mlog::Command> commands = {Put("a", "1"), gated, Put("\xff", "2"),
                                               Put("b", "3")};
  for (size_t i = 0; i < commands.size(); ++i) {
    proposer_.Propose(commands[i], [&, i](const auto& result) { results[i] = result.status(); });
  }
  scheduler_.RunFor(absl::Seconds(1));
  EXPECT_THAT(results[1], testing::HasReason(v1::REASON_NOT_SUPPORTED_YET));
  EXPECT_THAT(results[2], testing::HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_EQ(machine_.Count().objects, 2u);
  log_.SetFeatureLevel(kFeatureLevelSupported);
  EXPECT_OK(Run(gated));
}

TEST_F(GatedCommandsTest, TheLevelStaysUntilADepartingShardIsReleased) {
  mlog::Command move, freeze, release;
  *move.mutable_apply_configuration() = machine_.MakeConfiguration(
      ConfigVersion(2), {GroupId(2), GroupId(1), GroupId(1), GroupId(1)});
  freeze.mutable_freeze_shard()->set_version(2);
  release.mutable_release_shard()->set_version(2);
  for (const mlog::Command& step : {move, freeze, release}) {
    ASSERT_EQ(Run(step)->code(), 0u);
    EXPECT_EQ(machine_.AllowsLevelRaise(), step.has_release_shard());
  }
}

}  // namespace
}  // namespace ballast::master
