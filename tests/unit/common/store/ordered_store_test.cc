// SPDX-License-Identifier: Apache-2.0
#include "common/store/ordered_store.h"

#include <map>
#include <string>

#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/rng.h"
#include "common/store/empty_ranges.h"
#include "common/store/rocks_store.h"
#include "common/store/table_directory.h"
#include "gtest/gtest.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/memory_store.h"
#include "tests/support/status_matchers.h"

namespace ballast::store {
namespace {

using testing::StatusIs;
using Access = OrderedStore::Access;
using Model = std::map<std::string, std::string>;

class StoreTest : public ::testing::Test {
 protected:
  virtual StoreOpener Opener() { return RocksOpener(KiB(600)); }

  void SetUp() override { ASSERT_OK(Open("")); }

  absl::Status Open(absl::string_view catalog) {
    store_.reset();
    const auto directory = std::make_shared<TableDirectory>(
        fs_, TableDirectory::Options{.path = "/", .seed = ++opens_, .repair = repair_});
    auto opened = Opener()(directory, catalog);
    if (!opened.ok()) return opened.status();
    store_ = *std::move(opened);
    return absl::OkStatus();
  }

  static std::string Key(uint64_t number) { return absl::StrFormat("key%06d", number); }
  void Put(const std::string& key) {
    uint64_t words[50];
    for (uint64_t& word : words) word = rng_.Next();
    const std::string value(reinterpret_cast<const char*>(words), sizeof(words));
    store_->Put(key, model_[key] = value);
  }
  void Erase(const std::string& key) {
    store_->Erase(key);
    model_.erase(key);
  }
  void Fill(int count) {
    for (int i = 0; i < count; ++i) Put(Key(i));
  }
  void Change(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string key = Key(rng_.Below(2000));
      if (rng_.OneIn(3)) {
        Erase(key);
      } else {
        Put(key);
      }
    }
  }
  static Model Rest(Cursor& cursor) {
    Model found;
    for (; cursor.valid(); cursor.Next()) found.emplace(cursor.key(), cursor.value());
    return found;
  }
  Model Content() {
    const auto cursor = store_->NewCursor("z", Access::kNormal);
    cursor->Seek("");
    Model found = Rest(*cursor);
    EXPECT_OK(cursor->status());
    return found;
  }
  Checkpoint TakeCheckpoint(bool reclaim = false) {
    absl::StatusOr<Checkpoint> checkpoint = store_->BeginCheckpoint()(reclaim);
    EXPECT_OK(checkpoint.status());
    EXPECT_OK(fs_.SyncDir("/"));
    return std::move(checkpoint).value_or(Checkpoint());
  }
  static uint64_t BytesOf(const Checkpoint& checkpoint) {
    uint64_t bytes = 0;
    for (const TableFile& table : checkpoint.tables) bytes += table.bytes;
    return bytes;
  }

  testing::MemFileSystem fs_;
  TableRepairer repair_;
  Rng rng_{1};
  uint64_t opens_ = 0;
  Model model_;
  std::shared_ptr<OrderedStore> store_;
};

class StoreContractTest : public StoreTest, public ::testing::WithParamInterface<bool> {
  StoreOpener Opener() override {
    return GetParam() ? StoreTest::Opener() : testing::MemoryOpener();
  }
};
INSTANTIATE_TEST_SUITE_P(TwinAndReal, StoreContractTest, ::testing::Bool());

TEST_P(StoreContractTest, ACursorSeesItsMomentAndStopsAtItsEnd) {
  Change(3000);
  const Model then(model_.lower_bound(Key(500)), model_.lower_bound(Key(1500)));
  const auto cursor = store_->NewCursor(Key(1500), Access::kBulk);
  Change(3000);
  cursor->Seek(Key(500));
  EXPECT_TRUE(Rest(*cursor) == then);
  EXPECT_TRUE(Content() == model_);
}

TEST_P(StoreContractTest, ACheckpointHoldsExactlyTheWritesBeforeIt) {
  for (int round = 0; round < 6; ++round) {
    Change(round == 3 ? 0 : 1500);
    const Model then = model_;
    CheckpointWriter write = store_->BeginCheckpoint();
    Change(1500);  // several write buffers
    ASSERT_OK_AND_ASSIGN(const Checkpoint checkpoint, write(/*reclaim=*/round % 2 == 0));
    write = nullptr;
    ASSERT_OK(fs_.SyncDir("/"));
    Change(1500);
    store_.reset();
    fs_.Crash(&rng_);
    ASSERT_OK(Open(checkpoint.catalog));
    model_ = then;
    ASSERT_TRUE(Content() == then) << round;
  }
}

TEST_P(StoreContractTest, ATruncatedCatalogIsRefused) {
  Fill(10);
  const std::string catalog = TakeCheckpoint().catalog;
  EXPECT_THAT(Open(catalog.substr(0, catalog.size() / 2)), ::testing::Not(testing::IsOk()));
  ASSERT_OK(Open(catalog));
  EXPECT_TRUE(Content() == model_);
}

TEST_F(StoreTest, ACheckpointWritesOnlyWhatChanged) {
  Fill(5000);
  const Checkpoint first = TakeCheckpoint(/*reclaim=*/true);
  Put(Key(7));
  const Checkpoint second = TakeCheckpoint();
  EXPECT_GT(BytesOf(first), 2'000'000u);
  EXPECT_EQ(second.tables.size(), first.tables.size() + 1);
  EXPECT_LT(BytesOf(second) - BytesOf(first), 4096u);
}

TEST_F(StoreTest, ReclaimingFreesTheSpaceOfErasedKeys) {
  Fill(5000);
  TakeCheckpoint();
  for (int i = 0; i < 5000; ++i) {
    if (i % 10 != 0) store_->Erase(Key(i));
  }
  EXPECT_LT(BytesOf(TakeCheckpoint(/*reclaim=*/true)), 500u * 450);
}

class LargeBufferTest : public StoreTest {
  StoreOpener Opener() override { return RocksOpener(MiB(64)); }
};

TEST_F(LargeBufferTest, ErasedKeysThatSlowCursorsDownAreFlushed) {
  Fill(5000);
  for (int i = 0; i < 5000; i += 2) Erase(Key(i));
  EXPECT_FALSE(store_->Maintain());
  for (int i = 0; i < 41; ++i) Content();
  EXPECT_TRUE(store_->Maintain());
  EXPECT_FALSE(store_->Maintain());
  EXPECT_TRUE(Content() == model_);
}

TEST_F(LargeBufferTest, CursorsLearnToJumpOverErasedKeys) {
  Fill(5000);
  for (int i = 100; i < 4100; ++i) Erase(Key(i));
  for (int i = 0; i < 41; ++i) ASSERT_TRUE(Content() == model_);
  EXPECT_FALSE(store_->Maintain());  // only the first two have skipped them
  Put(Key(2000));
  EXPECT_TRUE(Content() == model_);
}

TEST_F(LargeBufferTest, OldAndNewCursorsMissNoKeyAmongErasedOnes) {
  std::vector<std::pair<std::unique_ptr<Cursor>, Model>> cursors;
  Fill(1500);
  for (int step = 0; step < 600; ++step) {
    const uint64_t first = rng_.Below(1500);
    if (rng_.OneIn(40)) {
      for (uint64_t i = first; i < first + 500; ++i) Erase(Key(i));
    } else if (rng_.OneIn(8)) {
      Put(Key(first));
    } else if (cursors.empty() || rng_.OneIn(3)) {
      if (cursors.size() == 4) cursors.erase(cursors.begin());
      cursors.emplace_back(store_->NewCursor("z", Access::kNormal), model_);
    } else {
      const auto& [cursor, model] = cursors[rng_.Below(cursors.size())];
      const std::string from = rng_.OneIn(4) ? Key(first) : "";
      cursor->Seek(from);
      ASSERT_TRUE(Rest(*cursor) == Model(model.lower_bound(from), model.end())) << step;
    }
  }
}

TEST(EmptyRangesTest, OnlyALaterCursorConfirmsARange) {
  EmptyRanges ranges;
  const EmptyRanges early = ranges;
  ranges.OnPut("c");  // which the early cursors do not see
  ranges.OnEmpty("a", "e", early);
  ranges.OnEmpty("a", "e", early);
  EXPECT_EQ(ranges.Skip("b"), "b");
  ranges.OnEmpty("a", "c", EmptyRanges(ranges));
  EXPECT_EQ(ranges.Skip("b"), "b");
  const EmptyRanges later = ranges;
  ranges.OnPut("bb");
  ranges.OnEmpty("a", "c", later);
  EXPECT_EQ(ranges.Skip("b"), "bb");
  EXPECT_EQ(ranges.Skip("bb"), "bb");
  ranges.OnPut("a");
  EXPECT_EQ(ranges.Skip("b"), "b");
}

TEST_F(StoreTest, ACachedReadNeverMistakesAMissForAbsence) {
  Fill(5000);
  ASSERT_OK(Open(TakeCheckpoint().catalog));
  int misses = 0;
  for (int i = 0; i < 5000; i += 37) {
    auto value = store_->Get(Key(i), Access::kCachedOnly);
    if (absl::IsUnavailable(value.status())) {
      ++misses;
      ASSERT_OK(store_->Get(Key(i), Access::kNormal));
      value = store_->Get(Key(i), Access::kCachedOnly);
    }
    ASSERT_OK(value);
    ASSERT_TRUE(*value == model_[Key(i)]) << i;
  }
  EXPECT_GT(misses, 100);
}

class LargeCacheTest : public StoreTest {
  StoreOpener Opener() override { return RocksOpener(MiB(6)); }
};

TEST_F(LargeCacheTest, KeepsFewBlocksWhileItIsLimited) {
  Fill(2000);
  ASSERT_OK(Open(TakeCheckpoint().catalog));
  const auto cached_after_reading = [&] {
    EXPECT_TRUE(Content() == model_);
    for (int i = 0; i < 2000; i += 10) EXPECT_OK(store_->Get(Key(i), Access::kNormal));
    int cached = 0;
    for (int i = 0; i < 2000; ++i) cached += store_->Get(Key(i), Access::kCachedOnly).ok() ? 1 : 0;
    return cached;
  };
  store_->LimitCache(true);
  EXPECT_LT(cached_after_reading(), 500);
  store_->LimitCache(false);
  EXPECT_EQ(cached_after_reading(), 2000);
}

TEST_F(StoreTest, AReusedCachedCursorFindsEachRangeOrReportsAMiss) {
  Fill(2000);
  Change(1500);
  ASSERT_OK(Open(TakeCheckpoint().catalog));
  Change(100);
  std::unique_ptr<Cursor> cursor;
  int misses = 0;
  int reuses = 0;
  for (int i = 0; i < 2000; ++i) {
    const uint64_t first = rng_.Below(2000);
    const std::string end = Key(first + rng_.Below(30));
    if (cursor != nullptr && cursor->SetEnd(end)) {
      ++reuses;
    } else {
      cursor = store_->NewCursor(end, Access::kCachedOnly);
    }
    cursor->Seek(Key(first));
    Model found = Rest(*cursor);
    if (absl::IsUnavailable(cursor->status())) {
      ++misses;
      const auto blocking = store_->NewCursor(end, Access::kNormal);
      blocking->Seek(Key(first));
      found = Rest(*blocking);
    }
    ASSERT_TRUE(found == Model(model_.lower_bound(Key(first)), model_.lower_bound(end))) << i;
  }
  EXPECT_GT(misses, 20);
  EXPECT_GT(reuses, 20);
}

TEST_F(StoreTest, AFullDiskFailsCheckpointsAndLosesNothing) {
  Fill(100);
  TakeCheckpoint();
  fs_.SetSpace(60'000);
  Fill(400);
  EXPECT_THAT(store_->BeginCheckpoint()(false), StatusIs(absl::StatusCode::kResourceExhausted));
  Change(50);
  EXPECT_TRUE(Content() == model_);
  fs_.SetSpace(GiB(1));
  absl::StatusOr<Checkpoint> checkpoint = store_->BeginCheckpoint()(false);
  if (!checkpoint.ok()) checkpoint = store_->BeginCheckpoint()(false);  // an earlier flush failed
  ASSERT_OK(checkpoint);
  ASSERT_OK(Open(checkpoint->catalog));
  EXPECT_TRUE(Content() == model_);
}

TEST_F(StoreTest, DamageIsRepairedWhereverItIsRead) {
  Fill(2000);
  const Checkpoint checkpoint = TakeCheckpoint(/*reclaim=*/true);
  const TableFile& table = checkpoint.tables.front();
  const std::string path = "/" + table.name;
  uint64_t damaged = 0;
  int repairs = 0;
  repair_ = [&](const std::string& at, const TableFile& file) {
    if (at != path || ComputeCrc32c(*ReadFile(fs_, at)) == file.crc) return absl::OkStatus();
    ++repairs;
    return fs_.FlipBit(path, damaged, 3);
  };
  for (const bool by_cursor : {false, true}) {
    for (const uint64_t byte : {uint64_t{0}, table.bytes / 2, table.bytes - 1}) {
      store_.reset();
      ASSERT_OK(fs_.FlipBit(path, damaged = byte, 3));
      ASSERT_OK(Open(checkpoint.catalog));
      if (by_cursor) {
        EXPECT_TRUE(Content() == model_);
        continue;
      }
      for (const auto& [key, value] : model_) {
        ASSERT_THAT(store_->Get(key, Access::kNormal), testing::IsOkAndHolds(value));
      }
    }
  }
  EXPECT_EQ(repairs, 6);
}

TEST_F(StoreTest, DamageWithoutACopyIsAnErrorOfItsBlockAlone) {
  Fill(2000);
  const Checkpoint checkpoint = TakeCheckpoint(/*reclaim=*/true);
  store_.reset();
  ASSERT_OK(fs_.FlipBit("/" + checkpoint.tables.front().name, 100, 0));
  ASSERT_OK(Open(checkpoint.catalog));
  int errors = 0;
  for (const auto& [key, value] : model_) {
    const auto read = store_->Get(key, Access::kNormal);
    errors += absl::IsDataLoss(read.status());
    ASSERT_TRUE(absl::IsDataLoss(read.status()) || *read == value);
  }
  EXPECT_GT(errors, 0);
  EXPECT_LT(errors, 30);
  const auto cursor = store_->NewCursor("z", Access::kNormal);
  cursor->Seek("");
  Rest(*cursor);
  EXPECT_THAT(cursor->status(), StatusIs(absl::StatusCode::kDataLoss));
}

TEST_F(LargeBufferTest, AnUnreadableStartOfALaterTableNeverEndsAScanSilently) {
  Fill(100'000);
  const Checkpoint checkpoint = TakeCheckpoint(/*reclaim=*/true);
  ASSERT_GE(checkpoint.tables.size(), 2u);
  const auto scan = [this](Access access) {
    const auto cursor = store_->NewCursor("z", access);
    size_t count = 0;
    for (cursor->Seek(""); cursor->valid(); cursor->Next()) ++count;
    EXPECT_LT(count, model_.size());
    return cursor->status();
  };
  for (const TableFile& table : checkpoint.tables) {
    store_.reset();
    ASSERT_OK(fs_.FlipBit("/" + table.name, 100, 0));
    ASSERT_OK(Open(checkpoint.catalog));
    EXPECT_THAT(scan(Access::kNormal), StatusIs(absl::StatusCode::kDataLoss));
    EXPECT_THAT(scan(Access::kCachedOnly), StatusIs(absl::StatusCode::kUnavailable));
    // Nor does a compaction drop what it cannot read.
    Put(Key(0));
    const Checkpoint compacted = TakeCheckpoint(/*reclaim=*/true);
    EXPECT_GE(BytesOf(compacted), BytesOf(checkpoint));
    store_.reset();
    ASSERT_OK(fs_.FlipBit("/" + table.name, 100, 0));
  }
}

}  // namespace
}  // namespace ballast::store
