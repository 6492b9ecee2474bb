// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "common/store/rocks_store.h"
#include "common/store/table_directory.h"
#include "gtest/gtest.h"
#include "services/master/metadata/database_salvage.h"
#include "services/master/metadata/version_reads.h"
#include "tests/support/hex_example.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/master/metadata/random_entries.h"

// A machine whose only database is damaged, compared with one in memory that has the same log.

namespace ballast::master {
namespace {

class SalvageTest : public ::testing::Test {
 protected:
  using Images = std::map<std::string, std::string>;
  static constexpr int kKeys = 60;

  // Two tables, of which the second replaces and erases keys of the first, and a log behind them.
  void SetUp() override {
    Start({});
    Log(Configuration(model_, 1, {1}));
    mlog::Command open;
    open.mutable_open_session();
    session_ = Log(open).session_id();
    mlog::Command rules;
    rules.mutable_set_bucket_rules()->set_bucket("v");
    rules.mutable_set_bucket_rules()->set_revision(2);
    rules.mutable_set_bucket_rules()->set_versioning(mlog::VERSIONING_ENABLED);
    rules.mutable_set_bucket_rules()->mutable_replication()->add_targets()->set_id(7);
    for (int i = 0; i < kKeys; ++i) Change(Key(i), /*erase=*/false);
    Change(".ballast/buckets/v", /*erase=*/false);
    ASSERT_THAT(Log(rules), Succeeded());
    for (int round = 0; round < 2; ++round) {
      Replay();
      log_.clear();
      images_ = TakeCheckpoint();
      for (int i = 0; i < kKeys; ++i) Change(Key(rng_.Below(kKeys)), rng_.OneIn(4));
    }
  }

  // Size and path of the tables of `images_`, smallest first. Compactions leave other files.
  std::multimap<size_t, std::string> Tables() {
    std::multimap<size_t, std::string> tables;
    for (const std::string& path : fs_.Files()) {
      if (absl::StrContains(images_.at(kCatalogImageName), path.substr(1))) {
        tables.emplace(*fs_.FileSize(path), path);
      }
    }
    return tables;
  }

  static std::string Key(uint64_t i) { return absl::StrCat(i % 2 == 0 ? "b/" : "v/", i); }

  mlog::Result Log(const mlog::Command& command) {
    mlog::Entry entry;
    *entry.add_commands() = command;
    auto& [bytes, result] = log_[++index_];
    bytes = entry.SerializeAsString();
    result = model_.Apply(RaftIndex(index_), bytes);
    return AuxiliaryTable::Parse<mlog::EntryResult>(result).results(0);
  }
  mlog::Result Request(mlog::Command command) {
    command.mutable_undo()->set_default_window_ms(60'000);
    command.mutable_request()->set_session_id(session_);
    command.mutable_request()->set_sequence(index_);
    command.mutable_request()->set_first_incomplete(index_);
    return Log(command);
  }
  mlog::Result Change(const std::string& key, bool erase) {
    mlog::Command command;
    if (erase) {
      command.mutable_delete_object()->set_key(key);
    } else {
      const std::string value = absl::StrCat(key, "@", index_, std::string(400, '.'));
      command.mutable_put_inline()->set_key(key);
      command.mutable_put_inline()->set_value(value);
      command.mutable_put_inline()->set_crc32c(ComputeCrc32c(value).value);
    }
    return Request(command);
  }
  void Replay() {
    for (const auto& [index, entry] : log_) {
      ASSERT_EQ(machine_->Apply(RaftIndex(index), entry.first), entry.second) << index;
    }
  }

  void Start(const Images& images, bool sole = true) {
    machine_ = std::make_unique<MasterMachine>(GroupId(1), 1,
                                               store::RocksOpener(MiB(8), nullptr, kSpacerKeys));
    const auto directory = std::make_shared<store::TableDirectory>(
        fs_, store::TableDirectory::Options{.path = "/", .seed = ++starts_});
    directory->SetSoleCopy(sole);
    machine_->UseTables(directory);
    machine_->EnableSalvage({[] { return uint64_t{1000}; }, [](const absl::Status&) {},
                             [this](ShardId) { ++history_losses_; }});
    for (const auto& [name, image] : images) ASSERT_OK(machine_->RestoreImage(name, image));
  }
  Images TakeCheckpoint() {
    MachineCheckpoint checkpoint = machine_->BeginCheckpoint().value_or(MachineCheckpoint());
    Images images = {{kCatalogImageName, checkpoint.write_tables(false)->catalog}};
    for (const auto& [name, pieces] : checkpoint.images) images[name] = pieces->Next(SIZE_MAX);
    return images;
  }
  void Scrub() {
    machine_->SuspectDamage();
    machine_->Sweep();
  }
  // Doing it again undoes it.
  void Garble(const std::string& path, size_t at, size_t bytes) {
    for (size_t i = at; i < at + bytes; ++i) ASSERT_OK(fs_.FlipBit(path, i, 4));
  }
  void DamageValue(absl::string_view value, size_t bytes = 5) {
    machine_.reset();
    for (const std::string& path : fs_.Files()) {
      const size_t at = ReadFile(fs_, path, MiB(1))->rfind(std::string(value));
      if (at == std::string::npos) continue;
      Garble(path, at, bytes);
    }
  }

  // Returns how many entries have lost their value.
  uint64_t CompareWithModel(const MasterMachine& machine) {
    const ListPage expected = ListVersions(model_, {}, 1000);
    const ListPage listed = ListVersions(machine, {}, 1000);
    EXPECT_EQ(listed.entries.size(), expected.entries.size());
    uint64_t lost = 0;
    for (size_t i = 0; i < expected.entries.size() && !HasFailure(); ++i) {
      const ObjectRecord& want = *expected.entries[i].object;
      EXPECT_EQ(listed.entries[i].object->generation(), want.generation());
      const ObjectRecord* got =
          machine.FindShard(ShardId(0))->FindEntry(want.key(), want.version_id());
      EXPECT_TRUE(got != nullptr && got->generation() == want.generation() &&
                  (got->value_lost() || got->inline_data() == want.inline_data()))
          << want.key();
      if (got != nullptr && got->value_lost()) ++lost;
    }
    return lost;
  }

  testing::MemFileSystem fs_;
  Rng rng_{1};
  MasterMachine model_{GroupId(1), 1};
  std::unique_ptr<MasterMachine> machine_;
  std::map<uint64_t, std::pair<std::string, std::string>> log_;  // entry and result, by index
  Images images_;
  uint64_t index_ = 0;
  uint64_t session_ = 0;
  uint64_t starts_ = 0;
  int history_losses_ = 0;
};

TEST_F(SalvageTest, AFewDamagedBytesAnywhereCostAtMostOneValue) {
  uint64_t lost_in_all = 0;
  for (const auto& [size, path] : Tables()) {
    // The filter, the index and the footer are small, and at the end.
    for (size_t back = 5; back <= size && !HasFailure(); back += back < 1600 ? 399 : 3999) {
      const size_t at = size - back;
      SCOPED_TRACE(absl::StrCat(path, " at ", at));
      machine_.reset();
      Garble(path, at, 5);
      ASSERT_NO_FATAL_FAILURE(Start(images_));
      Replay();
      Scrub();
      ASSERT_OK(machine_->salvage_status());
      // A compaction may have replaced the table without reading the damaged part.
      EXPECT_EQ(machine_->WantsCheckpoint(), machine_->IsSalvaged());
      Start(TakeCheckpoint());
      const uint64_t lost = CompareWithModel(*machine_);
      EXPECT_LE(lost, 1u);
      EXPECT_EQ(machine_->FindLostObjects().count, lost);
      lost_in_all += lost;

      Images backup;
      for (const std::string& name : machine_->ImageNames())
        backup[name] = machine_->TakeImage(name);
      ASSERT_NO_FATAL_FAILURE(Start(backup));
      EXPECT_EQ(CompareWithModel(*machine_), lost);
      EXPECT_EQ(machine_->FindLostObjects().count, lost);
      Garble(path, at, 5);
    }
  }
  EXPECT_GT(lost_in_all, 0u);
  EXPECT_GT(history_losses_, 0);
}

TEST_F(SalvageTest, NoSectorHoldsBothEntriesOfAnObject) {
  constexpr size_t kSector = 4096;
  Replay();
  log_.clear();
  Change(Key(0), /*erase=*/false);
  Change(Key(1), /*erase=*/false);
  Change(Key(2), /*erase=*/true);
  Images whole;  // in one table, so that the next is not merged with it
  for (const std::string& name : machine_->ImageNames()) whole[name] = machine_->TakeImage(name);
  Start(whole);
  TakeCheckpoint();
  Replay();
  images_ = TakeCheckpoint();
  const auto [size, path] = *Tables().begin();
  for (size_t at = 0; at < size; at += kSector / 2) {
    SCOPED_TRACE(at);
    machine_.reset();
    Garble(path, at, std::min(kSector, size - at));
    ASSERT_NO_FATAL_FAILURE(Start(images_));
    Scrub();
    ASSERT_OK(machine_->salvage_status());
    EXPECT_TRUE(machine_->IsSalvaged());
    EXPECT_LE(CompareWithModel(*machine_), 3u);  // two objects and a noncurrent version
    Garble(path, at, std::min(kSector, size - at));
  }
}

TEST_F(SalvageTest, FourAdjacentBytesAreCorrected) {
  Change("b/new", /*erase=*/false);
  Replay();
  images_ = TakeCheckpoint();
  DamageValue("b/new@", 4);
  Start(images_);
  Scrub();
  EXPECT_TRUE(machine_->IsSalvaged());
  EXPECT_EQ(CompareWithModel(*machine_), 0u);
}

TEST_F(SalvageTest, OpensTheDocumentedCatalogWithALostValue) {
  const std::string image = absl::HexStringToBytes(
      "0101010204010001016201000300"
      "0101"
      "087200000004622f6107");
  EXPECT_EQ(testing::HexDump(image),
            testing::HexExample("docs/internals/formats/metadata_database.md", "lost"));
  const auto database = ObjectDatabase::Open(
      [](const std::shared_ptr<store::TableDirectory>& directory, absl::string_view) {
        return store::RocksOpener(MiB(8))(directory, "");
      },
      std::make_shared<store::TableDirectory>(
          fs_, store::TableDirectory::Options{.path = "/", .seed = 99}),
      image);
  ASSERT_OK(database.status());
  EXPECT_EQ((*database)->lost_values(), (ObjectDatabase::LostValues{{RecordKey(4, "b/a"), 7}}));
  EXPECT_TRUE((*database)->BeginCheckpoint({})(false)->catalog.ends_with(image.substr(16)));
}

TEST_F(SalvageTest, TheRecordOfABucketSurvives) {
  DamageValue(".ballast/buckets/v@");
  Start(images_);
  Replay();
  Scrub();
  EXPECT_TRUE(machine_->IsSalvaged());
  EXPECT_EQ(CompareWithModel(*machine_), 0u);
}

TEST_F(SalvageTest, AMemberOfALargerGroupGivesUpNothing) {
  DamageValue(".ballast/buckets/v@");
  Start(images_, /*sole=*/false);
  Scrub();
  EXPECT_FALSE(machine_->IsSalvaged());
  EXPECT_TRUE(absl::IsDataLoss(machine_->BeginImage("shard-00000")->TryNext(SIZE_MAX).status()));
}

TEST_F(SalvageTest, AnExportThatMeetsDamageHasToBeginAgain) {
  DamageValue(".ballast/buckets/v@");
  Start(images_);
  EXPECT_TRUE(absl::IsUnavailable(machine_->BeginImage("shard-00000")->TryNext(SIZE_MAX).status()));
  machine_->Sweep();
  EXPECT_OK(machine_->BeginImage("shard-00000")->TryNext(SIZE_MAX).status());
}

TEST_F(SalvageTest, AReplayedRestorationOfALostEntryLeavesTheKeyUnreadable) {
  mlog::Command restore;
  restore.mutable_restore_deleted()->set_key("b/gone");
  restore.mutable_restore_deleted()->set_generation(Change("b/gone", /*erase=*/false).generation());
  Change("b/gone", /*erase=*/true);
  Replay();
  log_.clear();
  images_ = TakeCheckpoint();
  ASSERT_THAT(Request(restore), Succeeded());
  DamageValue("b/gone@");
  Start(images_);
  Replay();
  EXPECT_EQ(machine_->FindLostObjects().names, std::vector<std::string>{"b/gone"});
}

TEST_F(SalvageTest, NothingChangesIfBothEntriesOfAnObjectAreDamaged) {
  DamageValue(".ballast/buckets/v@");
  DamageValue(".ballast/buckets/v@");
  Start(images_);
  Scrub();
  EXPECT_TRUE(absl::IsDataLoss(machine_->salvage_status()));
  std::vector<Prefetch> plan;
  machine_->PlanPrefetch(".ballast/buckets/v", 0, plan);
  ASSERT_EQ(plan.size(), 1u);
  EXPECT_TRUE(absl::IsDataLoss(plan.front()()));
}

}  // namespace
}  // namespace ballast::master
