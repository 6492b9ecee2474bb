// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/escaping.h"
#include "common/store/rocks_store.h"
#include "common/store/table_directory.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "services/master/metadata/database/database_salvage.h"
#include "services/master/metadata/events/event_calls.h"
#include "services/master/metadata/history/as_of_reads.h"
#include "tests/support/hex_example.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/random_entries.h"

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
    command.mutable_event_storage();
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
  // An object of one chunk, on the condition that the key is as it is.
  void WriteChunk(const std::string& key) {
    mlog::Command command;
    auto& begin = *command.mutable_begin_write();
    begin.set_key(key);
    begin.set_wanted_replicas(1);
    begin.set_required_replicas(1);
    begin.set_chunk_count(1);
    const mlog::Result draft = Request(command);
    command.mutable_seal_chunks()->set_draft_id(draft.draft_id());
    mlog::SealedChunk& chunk = *command.mutable_seal_chunks()->add_chunks();
    chunk.set_handle(ChunkHandle(ShardId(0), draft.allocated().first_sequence()).value());
    chunk.set_length_bytes(5000);
    chunk.add_server_indexes(1);
    Request(command);
    auto& commit = *command.mutable_commit();
    commit.set_key(key);
    commit.set_draft_id(draft.draft_id());
    commit.set_chunk_count(1);
    commit.set_size_bytes(5000);
    const ObjectRecord* const old = model_.FindShard(ShardId(0))->objects().Find(key);
    commit.set_if_generation_match(old == nullptr ? 0 : old->generation().value());
    ASSERT_THAT(Request(command), Succeeded());
  }
  void RestoreFromBackup() {
    Images backup;
    for (const std::string& name : machine_->ImageNames()) backup[name] = machine_->TakeImage(name);
    Start(backup);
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
      damaged_.emplace_back(path, at);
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
  std::vector<std::pair<std::string, size_t>> damaged_;  // path and offset, by DamageValue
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

      ASSERT_NO_FATAL_FAILURE(RestoreFromBackup());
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
  RestoreFromBackup();  // into one table, so that the next is not merged with it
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

// As when a compaction that has read the block earlier replaces its table.
TEST_F(SalvageTest, AReadIsRepeatedIfItsDamageIsGoneWhenTheSalvageBegins) {
  Change("b/new", /*erase=*/false);
  Replay();
  images_ = TakeCheckpoint();
  DamageValue("b/new@", 5);
  Start(images_);
  const auto undo_damage = [this] {
    for (const auto& [path, at] : std::exchange(damaged_, {})) Garble(path, at, 5);
    return uint64_t{1000};
  };
  machine_->EnableSalvage({undo_damage, [](const absl::Status&) {}, [](ShardId) {}});
  EXPECT_EQ(CompareWithModel(*machine_), 0u);
  EXPECT_TRUE(damaged_.empty());
  EXPECT_FALSE(machine_->IsSalvaged());
  EXPECT_TRUE(machine_->HasRecoveredSince(0));
  EXPECT_FALSE(machine_->HasRecoveredSince(machine_->recoveries()));
  machine_->SuspectDamage();
  EXPECT_FALSE(machine_->HasRecoveredSince(0));
}

TEST_F(SalvageTest, OpensTheDocumentedCatalogWithALostValue) {
  const std::string image = absl::HexStringToBytes(
      "0101010204010001016201000300"
      "0101"
      "087200000004622f6107");
  EXPECT_EQ(testing::HexDump(image), testing::HexExample("services/master/FORMATS.md", "lost"));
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
  EXPECT_FALSE(machine_->HasRecoveredSince(0));
  EXPECT_TRUE(absl::IsDataLoss(machine_->BeginImage("shard-00000")->TryNext(SIZE_MAX).status()));
}

TEST_F(SalvageTest, AnExportThatMeetsDamageHasToBeginAgain) {
  DamageValue(".ballast/buckets/v@");
  Start(images_);
  EXPECT_TRUE(absl::IsUnavailable(machine_->BeginImage("shard-00000")->TryNext(SIZE_MAX).status()));
  machine_->Sweep();
  EXPECT_OK(machine_->BeginImage("shard-00000")->TryNext(SIZE_MAX).status());
}

TEST_F(SalvageTest, DamageThatAReaderThreadMeetsDoesNotShortenAnExport) {
  DamageValue(".ballast/buckets/v@");
  for (const bool sole : {false, true}) {
    Start(images_, sole);
    const auto image = machine_->BeginImage("shard-00000");
    while (store::BlockingRead read = image->Prepare(MiB(1))) read()();
    EXPECT_EQ(image->TryNext(MiB(1)).status().code(),
              sole ? absl::StatusCode::kUnavailable : absl::StatusCode::kDataLoss);
  }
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

mlog::Command EventRuleOfB() {
  mlog::Command rules;
  rules.mutable_set_bucket_rules()->set_bucket("b");
  rules.mutable_set_bucket_rules()->set_revision(1);
  auto& rule = *rules.mutable_set_bucket_rules()->mutable_notifications()->add_subscriptions();
  rule.set_target("t");
  rule.set_id("of-the-event");
  rule.set_types(1 << mlog::EVENT_TYPE_PUT);
  return rules;
}

TEST_F(SalvageTest, EventsReachTheStoreOnlyWithACheckpointAndAreFetchedInTheSameOrder) {
  const auto stored_records = [this] {
    const ObjectTable& table = machine_->FindShard(ShardId(0))->auxiliary().records();
    const std::string first = RecordKey(table.id(), "/n");
    const auto cursor = table.database()->store()->NewCursor(EndOfPrefix(first), {});
    int count = 0;
    for (cursor->Seek(first); cursor->valid(); cursor->Next()) ++count;
    return count;
  };
  const auto fetch = [](const MasterMachine& machine) {
    v1::FetchEventsRequest request;
    request.set_target("t");
    v1::FetchEventsResponse fetched;
    ReadEvents(machine, request, /*now_ms=*/0, fetched);
    return fetched;
  };
  ASSERT_THAT(Log(EventRuleOfB()), Succeeded());
  for (int round = 0; round < 12; ++round) {
    for (int i = 0; i < 10; ++i) Change(Key(2 * rng_.Below(12)), /*erase=*/false);
    const v1::FetchEventsResponse queued = fetch(model_);
    mlog::Command acknowledge;
    auto& done = *acknowledge.mutable_acknowledge_events();
    done.set_target("t");
    for (const v1::Event& event : queued.events()) {
      if (rng_.OneIn(2)) done.add_sequences(event.sequence());
      if (rng_.OneIn(8)) done.add_failed(event.sequence());
    }
    Log(acknowledge);
    Start(images_);
    Replay();
    ASSERT_EQ(fetch(*machine_).DebugString(), fetch(model_).DebugString());
    EXPECT_EQ(stored_records() > 0, round > 3) << round;
    if (round % 4 != 3) continue;
    images_ = TakeCheckpoint();
    log_.clear();
  }
  Start(images_);
  for (int i = 0; i < 5; ++i) Change(Key(2 * rng_.Below(12)), /*erase=*/false);
  Replay();
  RestoreFromBackup();
  EXPECT_EQ(fetch(*machine_).DebugString(), fetch(model_).DebugString());
}

TEST_F(SalvageTest, AQueuedEventIsDeliveredInOrderOrCountedAsLost) {
  ASSERT_THAT(Log(EventRuleOfB()), Succeeded());
  constexpr uint64_t kEvents = 400;
  for (uint64_t i = 0; i < kEvents; ++i) Change(Key(i % 5 * 2), /*erase=*/false);
  Replay();
  images_ = TakeCheckpoint();
  DamageValue("of-the-event");
  Start(images_);
  Scrub();
  RestoreFromBackup();  // which checks the counters
  std::map<std::string, uint64_t> last;
  uint64_t delivered = 0;
  while (CountHeldEvents(*machine_) > 0) {
    v1::FetchEventsResponse fetched;
    v1::FetchEventsRequest request;
    request.set_target("t");
    ReadEvents(*machine_, request, /*now_ms=*/0, fetched);
    ASSERT_FALSE(fetched.events().empty());
    mlog::Entry entry;
    auto& done = *entry.add_commands()->mutable_acknowledge_events();
    done.set_target("t");
    for (const v1::Event& event : fetched.events()) {
      ASSERT_LT(std::exchange(last[event.key()], event.sequence()), event.sequence());
      done.add_sequences(event.sequence());
      ++delivered;
    }
    machine_->Apply(RaftIndex(++index_), entry.SerializeAsString());
  }
  v1::GetEventBacklogResponse backlog;
  ReadEventBacklog(*machine_, backlog, EventLimitBytes(0));
  ASSERT_EQ(backlog.losses_size(), 1);
  EXPECT_GT(delivered, 0u);
  EXPECT_EQ(delivered + backlog.losses(0).events(), kEvents);
}

// A small table with changes of the first keys, above a large one, and a log that depends on both.
class LostEntriesTest : public SalvageTest {
 protected:
  static constexpr int kChanged = 16;

  void SetUp() override {
    SalvageTest::SetUp();
    for (int i = 0; i < kKeys; i += 3) WriteChunk(Key(i));
    Replay();
    log_.clear();
    RestoreFromBackup();
    TakeCheckpoint();
    for (int i = 0; i < kChanged; ++i) Change(Key(i), /*erase=*/i % 5 == 4);
    for (const char* key : {"b/new", "b/newer", "c/new"}) WriteChunk(key);
    Replay();
    log_.clear();
    images_ = TakeCheckpoint();
    for (const char* key : {"b/newer", "v/1", "v/51", "v/51"}) WriteChunk(key);
    machine_.reset();
    std::tie(size_, path_) = *Tables().begin();
  }

  const Shard& shard() const { return *machine_->FindShard(ShardId(0)); }

  void StartAndCheckOtherKeys() {
    ASSERT_NO_FATAL_FAILURE(Start(images_));
    ASSERT_NO_FATAL_FAILURE(Replay());
    Scrub();
    ASSERT_OK(machine_->salvage_status());
    Start(TakeCheckpoint());
    ASSERT_NO_FATAL_FAILURE(RestoreFromBackup());  // proves the invariants
    const Shard& model = *model_.FindShard(ShardId(0));
    EXPECT_EQ(shard().chunks().size(), model.chunks().size());
    EXPECT_LE(shard().doomed().size(), model.doomed().size());
    for (int i = kChanged; i < kKeys; ++i) {
      model.ForEachEntry(Key(i), 0, [&](const ObjectRecord& want) {
        const ObjectRecord* const got = shard().FindEntry(want.key(), want.version_id());
        EXPECT_TRUE(got != nullptr && got->generation() == want.generation() &&
                    got->inline_data() == want.inline_data() && got->chunks() == want.chunks())
            << want.key();
      });
    }
  }

  void CheckThatAllKeysCanBeWritten() {
    log_.clear();
    for (int i = 0; i < kKeys; ++i) Change(Key(i), /*erase=*/false);
    Change(absl::StrCat(kLostChunksPrefix, 0), /*erase=*/true);
    for (const auto& [index, entry] : log_) machine_->Apply(RaftIndex(index), entry.first);
    ASSERT_NO_FATAL_FAILURE(RestoreFromBackup());
    for (int i = 0; i < kKeys; ++i) {
      const ObjectRecord* const object = shard().objects().Find(Key(i));
      EXPECT_TRUE(object != nullptr && !object->value_lost()) << i;
    }
  }

  size_t size_ = 0;
  std::string path_;
};

TEST_F(LostEntriesTest, BlocksWithBothEntriesCostOnlyTheirKeys) {
  Garble(path_, 0, ReadFile(fs_, path_, MiB(1))->rfind("v/15@"));
  ASSERT_NO_FATAL_FAILURE(StartAndCheckOtherKeys());
  const std::vector<std::string> names = machine_->FindLostObjects().names;
  EXPECT_THAT(names, ::testing::Contains(::testing::StartsWith("1 of unknown name in c/")));
  EXPECT_THAT(names, ::testing::Contains("b/0"));
  for (int i = 2; i < kChanged; ++i) {
    const ObjectRecord* const object = shard().objects().Find(Key(i));
    EXPECT_TRUE(object == nullptr || IsPlaceholder(*object)) << i;
  }
  EXPECT_NE(shard().objects().Find(absl::StrCat(kLostChunksPrefix, 0)), nullptr);
  CheckThatAllKeysCanBeWritten();
}

TEST_F(LostEntriesTest, ATableWithoutItsFilterDoesNotCostTheKeysInItsRange) {
  Garble(path_, 0, size_);
  ASSERT_NO_FATAL_FAILURE(StartAndCheckOtherKeys());
  const std::vector<std::string> names = machine_->FindLostObjects().names;
  EXPECT_THAT(names, ::testing::Contains(::testing::HasSubstr("the latest changes")));
  EXPECT_THAT(names, ::testing::Contains("b/6"));  // its older entry names a doomed chunk
  CheckThatAllKeysCanBeWritten();
}

TEST_F(LostEntriesTest, AnyCombinationOfDamagedBlocksLeavesAConsistentShard) {
  for (int round = 0; round < 6 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    std::vector<size_t> places = {rng_.Below(1500), size_ - 5 - rng_.Below(3000)};
    for (int i = 0; i < 6; ++i) places.push_back(rng_.Below(size_ - 5));
    for (const size_t at : places) Garble(path_, at, 5);
    StartAndCheckOtherKeys();
    machine_.reset();
    for (const size_t at : places) Garble(path_, at, 5);
  }
}

}  // namespace
}  // namespace ballast::master
