// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/rule_table.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/base/rng.h"
#include "gtest/gtest.h"
#include "tests/support/scaled.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

namespace ballast::master {
namespace {

using RuleImages = std::map<std::string, std::string>;

mlog::Command GroupVersioning(const std::string& bucket, uint64_t revision = 2) {
  mlog::Command command;
  command.mutable_set_group_rules()->set_bucket(bucket);
  command.mutable_set_group_rules()->set_revision(revision);
  command.mutable_set_group_rules()->set_versioning(mlog::VERSIONING_ENABLED);
  return command;
}

mlog::Command RulesForShard(const mlog::Command& group, uint32_t shard) {
  mlog::Command command = group;
  *command.mutable_set_bucket_rules() = group.set_group_rules();
  command.set_shard(shard);
  return command;
}

RuleImages BackupImages(const MasterMachine& machine) {
  RuleImages images;
  for (const auto& [name, pieces] : machine.BeginAllImages()) {
    for (std::string piece = pieces->Next(50); !piece.empty(); piece = pieces->Next(50)) {
      images[name] += piece;
    }
  }
  return images;
}

void LoadRuleImages(const RuleImages& images, MasterMachine& machine) {
  machine.Reset();
  for (const auto& [name, image] : images) ASSERT_OK(machine.RestoreImage(name, image));
}

int CountImagesWith(const std::string& text, const MasterMachine& machine) {
  int count = 0;
  for (const auto& [name, image] : BackupImages(machine)) count += image.find(text) != image.npos;
  return count;
}

// Compares a group with separate shards, which share nothing and get set_bucket_rules.
class SharedRulesModel {
 public:
  explicit SharedRulesModel(uint64_t seed) : rng_(seed) {
    for (uint32_t id = 0; id < kShards; ++id) {
      separate_.emplace_back(ShardId(id), kShards).Acquire(ConfigVersion(1), GroupId());
      mlog::Command open;
      open.set_shard(id);
      open.mutable_open_session();
      sessions_.push_back(ApplyToBoth(open).session_id());
    }
    for (const std::string& name : group_.machine.ImageNames())
      mixed_[name] = group_.machine.TakeImage(name);
  }

  void Step() {
    const std::string bucket = absl::StrCat("b", rng_.Below(4));
    const auto shard = static_cast<uint32_t>(rng_.Below(kShards));
    const uint64_t choice = rng_.Below(20);
    if (choice < 9) {
      SetEverywhere(RandomRules(bucket));
    } else if (choice < 11) {
      ApplyToBoth(RulesForShard(RandomRules(bucket), shard));
    } else if (choice < 14) {
      Overwrite(absl::StrCat(bucket, "/", rng_.Below(3)));
    } else if (choice == 14) {
      mlog::Command raise;
      raise.set_shard(shard);
      raise.mutable_raise_write_epoch()->set_epoch(++epoch_);
      ApplyToBoth(raise);
    } else if (choice == 15) {
      FreezeOnly(rng_.OneIn(2) ? shard : kShards);
    } else if (choice == 16) {
      LoadRuleImages(BackupImages(group_.machine), group_.machine);
    } else {
      const std::string name = group_.machine.ImageNames()[rng_.Below(kShards + 1)];
      mixed_[name] = group_.machine.TakeImage(name);
    }
    Compare();
  }

  void ReplayOverImagesOfDifferentAges() {
    LoadRuleImages(mixed_, group_.machine);
    for (const auto& [index, entry] : log_) group_.machine.Apply(RaftIndex(index), entry);
    Compare();
  }

 private:
  static constexpr uint32_t kShards = 6;

  void Compare() {
    for (const Shard& shard : separate_) {
      const RuleTable& rules = group_.shard(shard.id().value()).rules();
      ASSERT_EQ(rules.size(), rules.entries().size());
      for (const auto& one : shard.rules().entries()) {
        ASSERT_NE(rules.Find(one->bucket()), nullptr);
        ASSERT_EQ(rules.Find(one->bucket())->SerializeAsString(), one->SerializeAsString());
      }
      ASSERT_TRUE(group_.machine.TakeImage(ImageNameOfShard(shard.id())) ==
                  shard.BeginImage({RaftIndex(group_.last_index), group_.now_ms})->Next(SIZE_MAX));
    }
  }

  mlog::Result Log(const mlog::Command& command) {
    mlog::Entry entry;
    entry.set_stamp_ms(group_.now_ms);
    *entry.add_commands() = command;
    log_[group_.last_index + 1] = entry.SerializeAsString();
    return group_.Apply(entry).at(0);
  }

  mlog::Result ApplyToBoth(const mlog::Command& command) {
    Shard& shard = separate_[command.shard()];
    if (shard.serving()) shard.Apply(command, group_.now_ms);
    return Log(command);
  }

  mlog::Command RandomRules(const std::string& bucket) {
    mlog::Command command = GroupVersioning(bucket, group_.last_index + rng_.Below(10));
    command.set_wall_unix_ms(group_.last_index);
    if (rng_.OneIn(2)) command.set_write_epoch(epoch_ - rng_.Below(2));
    mlog::BucketRules& rules = *command.mutable_set_group_rules();
    if (rng_.OneIn(3)) rules.clear_versioning();
    if (rng_.OneIn(8)) rules.set_object_lock(true);
    if (rng_.OneIn(8)) rules.mutable_notifications();
    if (rng_.OneIn(8)) rules.mutable_undo()->set_window_ms(rng_.Below(3));
    if (rng_.OneIn(8)) rules.mutable_snapshots()->add_snapshots()->set_id(1);
    if (rng_.OneIn(8)) rules.mutable_replication()->add_targets()->set_id(rng_.Between(1, 9));
    return command;
  }

  void SetEverywhere(const mlog::Command& command) {
    mlog::Result expected;
    for (Shard& shard : separate_) {
      if (!shard.serving()) continue;
      const mlog::Result own =
          shard.Apply(RulesForShard(command, shard.id().value()), group_.now_ms);
      if (expected.code() != 0) continue;
      expected.add_shards(shard.id().value());
      if (own.code() != 0) expected = own;
    }
    EXPECT_EQ(Log(command).SerializeAsString(), expected.SerializeAsString());
  }

  void Overwrite(const std::string& key) {
    mlog::Command command;
    command.set_shard(group_.machine.ShardOf(key).value());
    command.mutable_request()->set_session_id(sessions_[command.shard()]);
    command.mutable_request()->set_sequence(group_.last_index);
    command.mutable_request()->set_first_incomplete(group_.last_index);
    command.mutable_put_inline()->set_key(key);
    command.mutable_put_inline()->set_modified_unix_ms(group_.last_index);
    command.mutable_undo()->set_default_window_ms(1000);
    EXPECT_EQ(ApplyToBoth(command).code() == 0, separate_[command.shard()].serving());
  }

  void FreezeOnly(uint32_t frozen) {
    const ConfigVersion version = group_.machine.config_version().Next();
    std::vector<uint32_t> owners(kShards, 1);
    for (Shard& shard : separate_) {
      if (shard.id().value() == frozen) {
        owners[frozen] = 0;
        shard.Lose(version, GroupId());
      } else {
        shard.Acquire(version, GroupId());
      }
    }
    EXPECT_THAT(Log(Configuration(version.value(), owners)), Succeeded());
  }

  Rng rng_;
  TestMachine group_{kShards};
  std::vector<Shard> separate_;
  std::vector<uint64_t> sessions_;
  uint64_t epoch_ = 1;
  RuleImages mixed_;
  std::map<uint64_t, std::string> log_;
};

TEST(SharedRulesTest, EveryShardBehavesAsIfItHadItsOwnRules) {
  for (uint64_t seed = 1; seed <= ::ballast::testing::Scaled(6, 20) && !HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    SharedRulesModel model(seed);
    for (int i = 0; i < 150 && !HasFailure(); ++i) model.Step();
    model.ReplayOverImagesOfDifferentAges();
  }
}

TEST(SharedRulesTest, RulesOfAnEarlierLevelAreSharedInImagesOnlyAfterTheNewCommand) {
  TestMachine m(4);
  for (uint32_t shard = 0; shard < 4; ++shard)
    m.Apply(RulesForShard(GroupVersioning("photos"), shard));
  EXPECT_EQ(CountImagesWith("photos", m.machine), 4);
  LoadRuleImages(BackupImages(m.machine), m.machine);
  EXPECT_EQ(m.shard(0).FindRules("photos"), m.shard(3).FindRules("photos"));
  EXPECT_TRUE(m.machine.RepeatsRules());

  EXPECT_THAT(m.Apply(GroupVersioning("")), Succeeded());
  EXPECT_FALSE(m.machine.RepeatsRules());
  EXPECT_EQ(CountImagesWith("photos", m.machine), 1);
}

TEST(SharedRulesTest, AShardThatArrivesWithoutRulesSharesLaterOnes) {
  TestMachine m(5, /*owned=*/false);
  m.Configure({1, 1, 1, 1, 0});
  m.Apply(GroupVersioning("gone"));
  mlog::Command removal = GroupVersioning("gone", 3);
  removal.mutable_set_group_rules()->clear_versioning();
  m.Apply(removal);
  m.Configure({1, 1, 1, 1, 1});
  EXPECT_EQ(m.Apply(GroupVersioning("photos")).shards_size(), 5);
  EXPECT_EQ(CountImagesWith("photos", m.machine), 1);
}

TEST(SharedRulesTest, AShardIsNotLoadedWithoutTheRulesOfItsGroup) {
  TestMachine m(2);
  m.Apply(GroupVersioning("photos"));
  const RuleImages images = BackupImages(m.machine);
  EXPECT_TRUE(absl::IsDataLoss(m.machine.RestoreImage("group", images.at("group"))));
  LoadRuleImages({{"group", m.machine.TakeImage("group")}}, m.machine);
  EXPECT_TRUE(absl::IsDataLoss(m.machine.RestoreImage("shard-00000", images.at("shard-00000"))));
}

TEST(SharedRulesTest, EntriesDoNotSeeLaterChanges) {
  RuleTable table;
  mlog::BucketRules rules = GroupVersioning("b").set_group_rules();
  rules.mutable_undo();
  table.Set(rules);
  const RuleTable::Entries cuts[] = {table.entries(), table.differences()};
  table.FindOwn("b")->mutable_undo()->set_complete_from_unix_ms(7);
  for (const auto& cut : cuts) EXPECT_EQ(cut.at(0)->undo().complete_from_unix_ms(), 0U);
}

TEST(SharedRulesTest, OnlyPlainRulesOfTheNewCommandExceedTheEarlierLimit) {
  TestMachine m(1);
  mlog::Command with_state = GroupVersioning("");
  with_state.mutable_set_group_rules()->mutable_snapshots();
  for (size_t i = 0; i <= kVersionedBucketsMax; ++i) {
    with_state.mutable_set_group_rules()->set_bucket(absl::StrCat("b", i));
    ASSERT_EQ(m.Apply(with_state).code() == 0, i < kVersionedBucketsMax);
  }
  EXPECT_THAT(m.Apply(RulesForShard(GroupVersioning("more"), 0)),
              RefusedFor(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(m.Apply(GroupVersioning("more")), Succeeded());
  LoadRuleImages(BackupImages(m.machine), m.machine);
  EXPECT_THAT(m.Apply(with_state), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  EXPECT_OK(m.machine.RestoreImage("shard-00000", m.machine.TakeImage("shard-00000")));
}

}  // namespace
}  // namespace ballast::master
