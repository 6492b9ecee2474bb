// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/commands.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/leader/control_fixture.h"

namespace ballast::master {
namespace {

class ShardUpdatesTest : public ControlFixture {
 protected:
  const Shard& shard() { return *machine_.FindShard(machine_.ShardOf("k")); }
  const ObjectRecord& object() { return *shard().objects().Find("k"); }

  static void Set(const MetadataList& metadata, auto& op) {
    ToProtos(metadata, *op.mutable_metadata());
  }

  void Store(const MetadataList& metadata) {
    mlog::Command put = Put("k", "value");
    put.mutable_put_inline()->set_modified_unix_ms(1000);
    Set(metadata, *put.mutable_put_inline());
    ASSERT_EQ(Run(put)->code(), 0u);
  }
  mlog::Command Update(const MetadataList& metadata) {
    mlog::Command command = Request(machine_.ShardOf("k").value());
    command.mutable_update_metadata()->set_key("k");
    Set(metadata, *command.mutable_update_metadata());
    return command;
  }
  mlog::Command Raise(uint64_t epoch) {
    mlog::Command command;
    command.set_shard(machine_.ShardOf("k").value());
    command.mutable_raise_write_epoch()->set_epoch(epoch);
    return command;
  }
  mlog::Command PutAt(uint64_t epoch) {
    mlog::Command command = Put("k", "other");
    command.set_write_epoch(epoch);
    return command;
  }
};

TEST_F(ShardUpdatesTest, AnUpdateChangesOnlyTheNamedEntries) {
  EXPECT_EQ(Run(Update({}))->reason(), v1::REASON_OBJECT_NOT_FOUND);
  Store({{"a", "1"}, {"m-x", "2"}, {"m-y", "3"}, {"z", "4"}});
  const Generation generation = object().generation();
  mlog::Command update = Update({{"a", "5"}, {"m-z", "6"}});
  update.mutable_update_metadata()->add_remove_prefixes("m-");
  ASSERT_EQ(Run(update)->code(), 0u);
  EXPECT_EQ(object().metadata(), (MetadataList{{"a", "5"}, {"z", "4"}, {"m-z", "6"}}));
  EXPECT_EQ(object().generation(), generation);
  EXPECT_EQ(object().modified_unix_ms(), 1000u);
  EXPECT_EQ(object().inline_data(), "value");
}

TEST_F(ShardUpdatesTest, ARefusedUpdateChangesNothing) {
  const MetadataList stored = {{"a", std::string(5000, 'x')}};
  Store(stored);
  EXPECT_EQ(Run(Update({{"b", std::string(5000, 'y')}}))->reason(), v1::REASON_INVALID_ARGUMENT);
  mlog::Command update = Update({{"b", "1"}});
  update.mutable_update_metadata()->set_if_generation_match(object().generation().value() + 1);
  EXPECT_EQ(Run(update)->reason(), v1::REASON_GENERATION_MISMATCH);
  EXPECT_EQ(object().metadata(), stored);
}

TEST_F(ShardUpdatesTest, ATouchFailsConditionsOnTheOldDateEvenIfTheClockWentBack) {
  Store({});
  mlog::Command touch = Update({});
  touch.mutable_update_metadata()->set_modified_unix_ms(7);
  ASSERT_EQ(Run(touch)->code(), 0u);
  const auto delete_if = [&](uint64_t modified_unix_ms) {
    mlog::Command command = Request(machine_.ShardOf("k").value());
    command.mutable_delete_object()->set_key("k");
    command.set_if_modified_unix_ms(modified_unix_ms);
    return Run(command)->reason();
  };
  EXPECT_EQ(delete_if(1000), v1::REASON_GENERATION_MISMATCH);
  EXPECT_EQ(delete_if(1001), v1::REASON_UNSPECIFIED);
}

TEST_F(ShardUpdatesTest, WritesBelowTheEpochAreRefusedAndLearnIt) {
  EXPECT_EQ(Run(Raise(5))->write_epoch(), 0u);
  EXPECT_EQ(Run(Raise(3))->write_epoch(), 5u);
  const absl::Status refused = ToStatus(*Run(PutAt(4)));
  EXPECT_THAT(refused, testing::HasReason(v1::REASON_STALE_WRITE_EPOCH));
  EXPECT_EQ(DetailOf(refused)->write_epoch(), 5u);
  EXPECT_EQ(shard().objects().size(), 0u);
  EXPECT_EQ(Run(PutAt(5))->code(), 0u);
  EXPECT_EQ(Run(Put("k", "unguarded"))->code(), 0u);
}

TEST_F(ShardUpdatesTest, TheEpochIsInTheImage) {
  ASSERT_EQ(Run(Raise(5))->code(), 0u);
  std::string image;
  const auto pieces = shard().BeginImage({});
  for (std::string piece; !(piece = pieces->Next(4096)).empty();) image += piece;
  const auto imported = Shard::Import(machine_.ShardOf("k"), kShards, image);
  ASSERT_OK(imported);
  EXPECT_EQ(imported->shard.write_epoch(), 5u);
}

}  // namespace
}  // namespace ballast::master
