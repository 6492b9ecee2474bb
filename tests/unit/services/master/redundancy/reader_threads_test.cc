// SPDX-License-Identifier: Apache-2.0
// Backups, migrations and the census scan the database only on the reader threads.
#include <deque>
#include <map>
#include <optional>

#include "common/raft/rpc/log_backup.h"
#include "common/store/rocks_store.h"
#include "common/store/table_directory.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/redundancy/object_world.h"

namespace ballast::master {
namespace {

class ScanCountingCursor final : public store::Cursor {
 public:
  ScanCountingCursor(std::unique_ptr<Cursor> inner, int& scans)
      : inner_(std::move(inner)), scans_(scans) {}

  void Seek(absl::string_view key) override {
    ++scans_;
    inner_->Seek(key);
  }
  void Next() override { inner_->Next(); }
  absl::string_view key() const override { return inner_->key(); }
  absl::string_view value() const override { return inner_->value(); }
  bool valid() const override { return inner_->valid(); }
  absl::Status status() const override { return inner_->status(); }
  std::unique_ptr<Cursor> Fork() const override {
    return std::make_unique<ScanCountingCursor>(inner_->Fork(), scans_);
  }

 private:
  const std::unique_ptr<Cursor> inner_;
  int& scans_;
};

class ScanCountingStore final : public store::OrderedStore {
 public:
  ScanCountingStore(std::shared_ptr<OrderedStore> inner, int& scans)
      : inner_(std::move(inner)), scans_(scans) {}

  absl::StatusOr<std::optional<std::string>> Get(absl::string_view key, Access access) override {
    return inner_->Get(key, access);
  }
  std::unique_ptr<store::Cursor> NewCursor(std::string end, Access access) override {
    auto cursor = inner_->NewCursor(std::move(end), access);
    if (access != Access::kBulk) return cursor;
    return std::make_unique<ScanCountingCursor>(std::move(cursor), scans_);
  }
  void Put(absl::string_view key, absl::string_view value) override { inner_->Put(key, value); }
  void Erase(absl::string_view key) override { inner_->Erase(key); }
  store::CheckpointWriter BeginCheckpoint() override { return inner_->BeginCheckpoint(); }
  bool WantsCheckpoint() const override { return false; }

 private:
  const std::shared_ptr<OrderedStore> inner_;
  int& scans_;
};

struct ReaderState {
  ::ballast::testing::MemFileSystem fs;
  std::deque<Task> reads;
  int scans = 0;  // outside AsReader
};

class ReaderThreadsTest : protected ReaderState, public ObjectWorld {
 protected:
  ReaderThreadsTest() : ObjectWorld(NoRepair(), DatabaseOf(*this)) {}
  void TearDown() override { EXPECT_EQ(scans, 0); }

  static Database DatabaseOf(ReaderState& state) {
    const auto open = [&state](const auto& directory,
                               absl::string_view catalog) -> std::shared_ptr<store::OrderedStore> {
      return std::make_shared<ScanCountingStore>(*store::RocksOpener(MiB(8))(directory, catalog),
                                                 state.scans);
    };
    return {open,
            std::make_shared<store::TableDirectory>(state.fs,
                                                    store::TableDirectory::Options{.path = "/"}),
            [&state](Task task) { state.reads.push_back(std::move(task)); }};
  }

  void AsReader(absl::FunctionRef<void()> read) {
    const int before = scans;
    read();
    scans = before;
  }
  // Returns how many there were.
  int RunReads() {
    for (int count = 0;; ++count) {
      sim_.RunFor(absl::Milliseconds(10));
      if (reads.empty()) return count;
      AsReader([&] { reads.front()(); });
      reads.pop_front();
    }
  }
  std::string Image() {
    std::string image;
    AsReader([&] { image = machine_.TakeImage("shard-00000"); });
    return image;
  }
  void AskForSummary() {
    v1::CountCopiesRequest request;
    request.set_summary(true);
    leader().census.Count(request, [this](const auto& counts) { counts_ = counts.value(); });
    sim_.RunFor(absl::Milliseconds(10));
  }
  v1::FetchShardRequest BeginMigration() {
    ShardConfig config;
    config.version = ConfigVersion(2);
    config.owners.assign(kShards, GroupId(1));
    config.owners[0] = GroupId(2);
    member_.OnConfiguration(config);
    sim_.RunFor(absl::Milliseconds(10));
    v1::FetchShardRequest request;
    request.set_config_version(2);
    request.set_feature_level(log_.state().feature_level_proposed);
    return request;
  }

  v1::CountCopiesResponse counts_;
};

TEST_F(ReaderThreadsTest, AnImageIsOfOneMomentWhateverChangesAroundItsReads) {
  Rng rng(1);
  const auto change = [&] {
    const std::string key = KeyIn(0, kShards, 1000 * static_cast<int>(rng.Below(60)));
    mlog::Command command;
    if (rng.OneIn(6)) {
      command.mutable_shorten_grace();
      Propose(command);
      command.mutable_remove_doomed()->set_handles_max(3);
      Propose(command);
    } else if (machine_.FindObject(key).ok()) {
      DeleteObject(key);
    } else {
      Apply(Prepare(key, 1, kExplicit, {{1}, {2}}));
    }
  };
  for (int round = 0; round < 10; ++round) {
    for (int i = 0; i < 40; ++i) change();
    const std::string expected = Image();
    const auto pieces = machine_.BeginImage("shard-00000");
    std::string image;
    absl::AnyInvocable<void()> late = [] {};  // as that of a repeated request
    for (std::string piece = "first"; !piece.empty(); image += piece) {
      while (store::BlockingRead read = pieces->Prepare(200)) {
        absl::AnyInvocable<void()> hand_over;
        change();
        AsReader([&] { hand_over = read(); });
        change();
        if (rng.OneIn(3)) std::swap(late, hand_over);
        hand_over();
      }
      piece = pieces->TryNext(200).value();
      change();
    }
    ASSERT_TRUE(image == expected) << round;
  }
}

TEST_F(ReaderThreadsTest, DeletedObjectsAreExportedPieceByPiece) {
  for (int i = 0; i < 100; ++i) {
    std::string key = absl::StrCat(i, std::string(500, 'k'));
    while (machine_.ShardOf(key) != ShardId(0)) key += 'k';
    Apply(Prepare(key, 1, kExplicit));
    DeleteObject(key);
  }
  const auto pieces = machine_.BeginImage("shard-00000");
  AsReader([&] {
    for (int i = 0; i < 10; ++i) EXPECT_NEAR(pieces->Next(3000).size(), 4000, 1000);
  });
}

TEST_F(ReaderThreadsTest, ABackupRepeatsItsRequestAfterEachRead) {
  PutObject(1, kExplicit);
  StateExport direct(machine_);
  StateExport pooled(machine_);
  for (uint64_t sequence = 1; sequence <= kShards + 2;) {
    store::BlockingRead pending;
    ASSERT_OK_AND_ASSIGN(const auto piece, pooled.Read(sequence, &pending));
    AsReader([&] {
      if (pending) return pending()();
      EXPECT_EQ(piece.DebugString(), direct.Read(sequence++).value().DebugString());
    });
  }
}

TEST_F(ReaderThreadsTest, AMigratingShardIsServedWhileItsReadWaitsAndIsSweptAfterwards) {
  const std::string key = PutObject(1, kExplicit);
  const v1::FetchShardRequest request = BeginMigration();
  const std::string expected = Image();
  std::string sent;
  leader().sender.FetchShard(request, [&](const auto& piece) { sent = piece.value().data(); });
  PutObject(1, kExplicit);
  EXPECT_EQ(RunReads(), 1);
  EXPECT_TRUE(sent == expected);

  const ObjectTable& table = machine_.FindShard(ShardId(0))->objects();
  const auto database = table.database()->store();
  const std::string record = RecordKey(table.id(), key);
  mlog::Command command;
  command.mutable_freeze_shard()->set_version(2);
  ASSERT_THAT(Propose(command), Succeeded());
  command.mutable_release_shard()->set_version(2);
  ASSERT_THAT(Propose(command), Succeeded());
  while (store::BlockingRead read = machine_.PlanSweep()) {
    AsReader([&] { read()(); });
    machine_.Sweep();
  }
  EXPECT_EQ(database->Get(record, store::OrderedStore::Access::kNormal).value(), std::nullopt);
}

TEST_F(ReaderThreadsTest, AReadMayOutliveTheTerm) {
  PutObject(1, kExplicit);
  leader().sender.FetchShard(BeginMigration(), [](const auto&) { ADD_FAILURE(); });
  LeadAnew();
  EXPECT_EQ(RunReads(), 1);
}

TEST_F(ReaderThreadsTest, ASummaryOfSafeObjectsReadsNothing) {
  PutObject(2, kDefault, {{1, 2}, {2, 3}});
  PutObject(3, kExplicit, {{1, 2, 3}});
  DeleteObject(PutObject(2, kDefault));
  AskForSummary();
  EXPECT_THAT(counts_.objects_by_copies(), ::testing::ElementsAre(0, 0, 2));
  EXPECT_EQ(counts_.shards_counted(), kShards);
}

TEST_F(ReaderThreadsTest, ASummaryOfEndangeredObjectsOfOneChunkReadsNothing) {
  PutObject(2, kDefault, {{1, 2}});
  PutObject(2, kDefault, {{1}});
  AskForSummary();
  EXPECT_THAT(counts_.objects_by_copies(), ::testing::ElementsAre(0, 1, 1));
  EXPECT_EQ(counts_.objects_below_wanted(), 1u);
}

TEST_F(ReaderThreadsTest, OtherObjectsAreReadAndMayGoMeanwhile) {
  PutObject(2, kDefault, {{1}, {2}, {2, 3}});
  PutObject(2, kDefault, {{1, 2}});
  const std::string key = PutObject(2, kDefault);
  const uint64_t chunk = FirstChunk(key).sequence();
  AskForSummary();
  DeleteObject(key);
  sim_.RunFor(absl::Milliseconds(TestMachine::kGraceMs) + absl::Seconds(30));
  ASSERT_FALSE(machine_.FindShard(ShardId(0))->chunks().Get(chunk).has_value());
  EXPECT_EQ(RunReads(), 1);
  EXPECT_THAT(counts_.objects_by_copies(), ::testing::ElementsAre(0, 1, 1));
}

}  // namespace
}  // namespace ballast::master
