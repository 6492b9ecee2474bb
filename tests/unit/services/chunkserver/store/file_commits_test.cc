// SPDX-License-Identifier: Apache-2.0
#include <functional>
#include <latch>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/chunkserver/store/store_fixture.h"

namespace ballast::chunkserver {
namespace {

class FileCommitsTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kChunks = 8;

  void SetUp() override {
    ASSERT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
    fs_.SupportAwaitWriteback();
  }

  static bool IsNew(uint64_t number) { return number % 2 == 0; }
  static ChunkHandle Handle(uint64_t number) { return ChunkHandle(ShardId(1), 1 + number); }
  static std::string Data(uint64_t number) { return RandomBytes(KiB(70), number); }

  // The first sync lasts until every writer is about to finish, so that groups form behind it.
  std::vector<absl::Status> WriteTogether(ChunkStore& store) {
    std::vector<absl::Status> outcomes(kChunks);
    std::latch written(kChunks);
    fs_.SetObserver([&](const std::string& operation) {
      if (absl::StartsWith(operation, "sync ")) written.wait();
    });
    const auto write = [&](uint64_t number) {
      const std::string data = Data(number);
      const auto writer = store.StartWrite(Handle(number), data.size());
      absl::Status status = writer.ok() ? (*writer)->Append(Blocks(data)) : writer.status();
      written.count_down();
      const auto finish = IsNew(number) ? &ChunkWriter::FinishNew : &ChunkWriter::Finish;
      outcomes[number] =
          status.ok() ? std::invoke(finish, *writer, data.size(), ComputeCrc32c(data)) : status;
    };
    std::vector<std::jthread> threads(kChunks);
    for (uint64_t number = 0; number < kChunks; ++number)
      threads[number] = std::jthread(write, number);
    threads.clear();
    fs_.SetObserver(nullptr);
    return outcomes;
  }

  // After a power loss. A chunk that was not acknowledged may exist, but a copy only whole.
  void ExpectAcknowledgedChunks(const std::vector<absl::Status>& outcomes, Rng* rng) {
    fs_.Crash(rng);
    ASSERT_OK_AND_ASSIGN(const auto store, OpenStore(fs_));
    for (uint64_t number = 0; number < kChunks; ++number) {
      if (!outcomes[number].ok() && !store->Stat(Handle(number)).ok()) continue;
      const absl::StatusOr<std::string> read = ReadWhole(*store, Handle(number));
      EXPECT_TRUE(read.ok() ? *read == Data(number) : IsNew(number) && !outcomes[number].ok())
          << number;
      EXPECT_OK(store->Delete(Handle(number), 0));
    }
  }

  testing::MemFileSystem fs_;
};

TEST_F(FileCommitsTest, AFileWhoseSyncFailsDoesNotFailItsGroup) {
  std::vector<absl::Status> outcomes;
  {
    ASSERT_OK_AND_ASSIGN(const auto store, OpenStore(fs_));
    fs_.FailSyncs(Handle(3).ToString());
    outcomes = WriteTogether(*store);
    for (uint64_t number = 0; number < kChunks; ++number) {
      EXPECT_EQ(outcomes[number].ok(), number != 3) << number;
      EXPECT_EQ(store->Stat(Handle(number)).ok(), number != 3) << number;
    }
  }
  ExpectAcknowledgedChunks(outcomes, nullptr);
}

TEST_F(FileCommitsTest, ANewFileWhoseSyncFailsLosesItsName) {
  ASSERT_OK_AND_ASSIGN(const auto store, OpenStore(fs_));
  fs_.FailSyncs(Handle(2).ToString());
  EXPECT_FALSE(WriteTogether(*store)[2].ok());
  EXPECT_FALSE(*fs_.Exists(store->layout().ChunkFile(Handle(2))));
}

TEST_F(FileCommitsTest, ANewFileIsRenamedBeforeTheFirstSync) {
  ASSERT_OK_AND_ASSIGN(const auto store, OpenStore(fs_));
  const std::string data = Data(0);
  ASSERT_OK_AND_ASSIGN(const auto writer, store->StartWrite(Handle(0), data.size()));
  ASSERT_OK(writer->Append(Blocks(data)));
  std::vector<bool> renamed;
  fs_.SetObserver([&](const std::string& operation) {
    if (!absl::StartsWith(operation, "sync ")) return;
    renamed.push_back(*fs_.Exists(store->layout().ChunkFile(Handle(0))));
  });
  EXPECT_OK(writer->FinishNew(data.size(), ComputeCrc32c(data)));
  fs_.SetObserver(nullptr);
  EXPECT_EQ(renamed, std::vector<bool>(3, true)) << "the file and two directories";
}

TEST_F(FileCommitsTest, APowerLossAtAnyStepOfAGroupKeepsWhatWasAcknowledged) {
  Rng rng(1);
  bool interrupted = true;
  for (uint64_t step = 1; interrupted && !HasFailure(); ++step) {
    std::vector<absl::Status> outcomes;
    {
      ASSERT_OK_AND_ASSIGN(const auto store, OpenStore(fs_));
      fs_.FailAfter(step);
      outcomes = WriteTogether(*store);
    }
    interrupted = fs_.failed();
    ExpectAcknowledgedChunks(outcomes, step % 2 == 0 ? &rng : nullptr);
  }
}

}  // namespace
}  // namespace ballast::chunkserver
