// SPDX-License-Identifier: Apache-2.0
#include <numeric>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/env/files/file_system.h"
#include "services/chunkserver/store/stored_index.h"
#include "tests/support/scaled.h"
#include "tests/unit/services/chunkserver/store/packed_fixture.h"

namespace ballast::chunkserver {
namespace {

// A container takes six chunks of PutRange.
struct BatchStore : PackedStore {
  explicit BatchStore(bool keeps_index = true) {
    options.keeps_index = keeps_index;
    CHECK_OK(Restart());
  }

  absl::Status Restart() {
    compaction.reset();
    ++options.packing.seed;
    store = std::make_unique<ChunkStore>(fs, options);
    compaction = std::make_unique<Compaction>(*store);
    return RecoverFromIndex(*store, nullptr, [] { return true; }).status();
  }

  // Returns the chunks whose delete was acknowledged.
  std::vector<uint64_t> DeleteAll(const std::vector<uint64_t>& sequences) {
    std::vector<ChunkStore::Deletion> batch;
    for (const uint64_t sequence : sequences) {
      batch.push_back({Handle(sequence)});
      expected.erase(sequence);
    }
    fs.SetObserver([this](const std::string& what) { operations.push_back(what); });
    const std::vector<absl::Status> outcomes = store->DeleteBatch(batch);
    fs.SetObserver(nullptr);
    std::vector<uint64_t> acknowledged;
    for (size_t i = 0; i < outcomes.size(); ++i) {
      if (outcomes[i].ok()) acknowledged.push_back(sequences[i]);
    }
    return acknowledged;
  }

  int64_t Count(absl::string_view prefix) const {
    return absl::c_count_if(
        operations, [&](const std::string& what) { return absl::StartsWith(what, prefix); });
  }

  std::vector<std::string> operations;  // of DeleteAll
};

class DeleteBatchTest : public ::testing::Test, public BatchStore {
 protected:
  void TearDown() override {
    fs.Crash(nullptr);
    ASSERT_OK(Restart());
    ExpectExactly();
  }
};

TEST_F(DeleteBatchTest, SyncsEachContainerOnce) {
  ASSERT_OK(PutRange(1, 12));
  ASSERT_OK(store->stored_index().Save());
  EXPECT_EQ(DeleteAll({1, 7, 2, 8, 3, 9, 4, 10}).size(), 8u);
  EXPECT_EQ(Count("sync /cs/containers/"), 2);
  EXPECT_EQ(Count("sync folder"), 1) << "of the markers";
}

TEST_F(DeleteBatchTest, WritesAllMarksBeforeTheFirstFlush) {
  ASSERT_OK(PutRange(1, 18));
  EXPECT_EQ(DeleteAll({1, 7, 13}).size(), 3u);
  ASSERT_GT(operations.size(), 3u);
  operations.erase(operations.begin(), operations.end() - 3);
  EXPECT_EQ(Count("sync /cs/containers/"), 3);
}

TEST_F(DeleteBatchTest, AContainerWhoseSyncFailsDoesNotFailTheOthers) {
  ASSERT_OK(PutRange(1, 18));
  const std::string data = expected[7];
  fs.FailSyncs(Locate(7).first);
  EXPECT_THAT(DeleteAll({1, 7, 13}), ::testing::ElementsAre(1, 13));
  expected[7] = data;  // after the power loss
}

TEST_F(DeleteBatchTest, UnlinksEmptiedContainersWithoutMarks) {
  ASSERT_OK(PutRange(1, 15));
  std::vector<uint64_t> all(15);
  std::iota(all.begin(), all.end(), 1);
  EXPECT_EQ(DeleteAll(all), all);
  EXPECT_EQ(Count("write"), 0);
  EXPECT_EQ(Count("sync folder /cs/containers"), 1);
  EXPECT_THAT(FilesIn("containers"), ::testing::IsEmpty());
  EXPECT_EQ(store->Usage().chunk_bytes, 0u);
  EXPECT_OK(Put(1));
}

TEST_F(DeleteBatchTest, FilesShareTheirSyncs) {
  const std::vector<uint64_t> files = {1, 2, 257, 258, 513, 514};
  for (const uint64_t sequence : files) ASSERT_OK(Put(sequence, KiB(65)));
  ASSERT_OK(store->stored_index().Save());
  EXPECT_EQ(DeleteAll(files), files);
  EXPECT_EQ(Count("sync"), 3) << "the markers and two directories";
}

TEST_F(DeleteBatchTest, ARefusedOrRepeatedDeleteDoesNotEmptyAContainer) {
  ASSERT_OK(PutRange(1, 2));
  const std::vector<ChunkStore::Deletion> batch = {
      {Handle(1)}, {Handle(1)}, {Handle(2), 5}, {Handle(3)}};
  const std::vector<absl::Status> outcomes = store->DeleteBatch(batch);
  expected.erase(1);
  EXPECT_OK(outcomes[0]);
  EXPECT_TRUE(absl::IsNotFound(outcomes[1]));
  EXPECT_TRUE(absl::IsFailedPrecondition(outcomes[2]));
  EXPECT_TRUE(absl::IsNotFound(outcomes[3]));
}

TEST_F(DeleteBatchTest, AContainerThatIsOnlyKnownFromTheIndexIsNotUnlinked) {
  ASSERT_OK(PutRange(1, 7));
  ASSERT_OK(store->stored_index().Save());
  ASSERT_OK(Restart());
  EXPECT_EQ(DeleteAll({1, 2, 3, 4, 5, 6}).size(), 6u);
  EXPECT_EQ(Count("remove"), 0);
}

TEST_F(DeleteBatchTest, AHeldContainerGetsMarks) {
  ASSERT_OK(PutRange(1, 2));
  files_are_held = true;
  DeleteAll({1, 2});
  files_are_held = false;
  EXPECT_EQ(Count("write /cs/containers/"), 2);
}

TEST_F(DeleteBatchTest, CompactionWaitsUntilAContainerStopsShrinking) {
  ASSERT_OK(PutRange(1, 7));
  ASSERT_OK(Compact());
  DeleteAll({1, 2, 3, 4});
  EXPECT_EQ(compaction->Step(now + absl::Seconds(1)).value(), 0u);
  EXPECT_GT(compaction->Step(now + absl::Seconds(2)).value(), 0u);
}

TEST_F(DeleteBatchTest, AFullDiskReportsWhatCompactionWillFree) {
  ASSERT_OK(PutRange(1, 7));
  fs.SetSpace(DiskBytes() + KiB(200));
  DeleteAll({1, 2});
  ASSERT_OK(compaction->Step(now));
  EXPECT_TRUE(compaction->urgent());
  EXPECT_GE(store->compacting_bytes(), KiB(32));
  ASSERT_OK(Compact());
  EXPECT_EQ(store->compacting_bytes(), 0u);
}

// The batch has a sealed and the active container whole, parts of two others, and files. Returns whether it was interrupted.
bool CrashDuringBatch(uint64_t step, uint64_t seed) {
  BatchStore disk(/*keeps_index=*/seed % 2 == 0);
  EXPECT_OK(disk.PutRange(1, 20));
  for (const uint64_t file : {30, 31, 32}) EXPECT_OK(disk.Put(file, KiB(65)));
  EXPECT_OK(disk.store->stored_index().Save());
  const std::vector<uint64_t> batch = {30, 1, 2, 3, 4, 5, 6, 8, 9, 14, 19, 20, 31};
  disk.fs.FailAfter(step);
  const std::vector<uint64_t> acknowledged = disk.DeleteAll(batch);
  disk.store->stored_index().Save().IgnoreError();
  const bool interrupted = disk.fs.failed();
  if (seed % 3 == 2) {
    disk.fs.EndProcess();
    EXPECT_OK(disk.Restart());
  }
  Rng rng(step * 1000 + seed);
  disk.fs.Crash(seed < 2 ? nullptr : &rng);
  EXPECT_OK(disk.Restart());
  disk.ExpectReadable();
  for (const auto& [handle, facts, place, verified_s] :
       disk.store->ListChunks(ChunkHandle(0), 100)) {
    EXPECT_FALSE(absl::c_linear_search(acknowledged, handle.sequence())) << handle;
    EXPECT_OK(disk.store->Verify(handle));
  }
  return interrupted;
}

TEST(DeleteBatchCrashTest, NoDeletedChunkReturnsAndNoOtherVanishesAtAnyStep) {
  SetLogLevel(LogLevel::kError);
  for (uint64_t seed = 0; seed < ::ballast::testing::Scaled(6u, 120u); ++seed) {
    uint64_t step = 1;
    for (; !HasFailure(); ++step) {
      SCOPED_TRACE(absl::StrCat("step ", step, ", seed ", seed));
      if (!CrashDuringBatch(step, seed)) break;
    }
    EXPECT_GT(step, 9u);
  }
  SetLogLevel(LogLevel::kInfo);
}

TEST(DeleteBatchCrashTest, AStartSyncsTheUnlinkOfTheLastContainer) {
  BatchStore disk(/*keeps_index=*/false);
  ASSERT_OK(disk.Put(1));
  disk.fs.FailAfter(2);
  ASSERT_TRUE(disk.DeleteAll({1}).empty());
  disk.fs.EndProcess();
  ASSERT_OK(disk.Restart());
  disk.ExpectExactly();
  disk.fs.Crash(nullptr);
  ASSERT_OK(disk.Restart());
  disk.ExpectExactly();
}

}  // namespace
}  // namespace ballast::chunkserver
