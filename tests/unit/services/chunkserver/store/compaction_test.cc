// SPDX-License-Identifier: Apache-2.0
#include <atomic>
#include <functional>
#include <iostream>
#include <set>
#include <thread>

#include "absl/strings/str_split.h"
#include "common/base/log.h"
#include "common/types/error.h"
#include "services/chunkserver/control/compactor.h"
#include "services/chunkserver/store/recovery.h"
#include "tests/support/scaled.h"
#include "tests/support/sim_scheduler.h"
#include "tests/unit/services/chunkserver/store/packed_fixture.h"

namespace ballast::chunkserver {
namespace {

class CompactionTest : public ::testing::Test, public PackedStore {
 protected:
  void DeleteEven(uint64_t last) {
    for (uint64_t sequence = 2; sequence <= last; sequence += 2) ASSERT_OK(Delete(sequence));
  }
};

absl::Status PutAsFiles(PackedStore& disk, uint64_t last) {
  disk.options.packing.chunk_bytes_max = 0;
  RETURN_IF_ERROR(disk.Start());
  RETURN_IF_ERROR(disk.PutRange(1, last));
  disk.options.packing.chunk_bytes_max = kPackedChunkBytesMax;
  return disk.Start();
}

TEST(CompactionSpaceTest, DiskUseFollowsTheLiveData) {
  PackedStore disk(kContainerBytesMax);
  constexpr uint64_t kChunks = 2000;
  const auto ratio = [&] {
    return static_cast<double>(disk.DiskBytes()) /
           static_cast<double>(disk.expected.size() * KiB(16));
  };
  ASSERT_OK(disk.PutRange(1, kChunks));
  ASSERT_OK(disk.Compact());
  EXPECT_LE(ratio(), 1.05);
  Rng rng(1);
  while (disk.expected.size() > kChunks / 10) {
    const uint64_t sequence = rng.Between(1, kChunks);
    if (!disk.expected.contains(sequence)) continue;
    ASSERT_OK(disk.Delete(sequence));
    if (disk.expected.size() % 100 != 0) continue;
    ASSERT_OK(disk.Compact());
    EXPECT_LE(ratio(), 1.3) << disk.expected.size();
  }
  disk.ExpectExactly();
  while (!disk.expected.empty()) ASSERT_OK(disk.Delete(disk.expected.begin()->first));
  ASSERT_OK(disk.Compact());
  EXPECT_LT(disk.DiskBytes(), KiB(4));
  EXPECT_EQ(disk.store->Usage().chunk_bytes, 0u);
}

// As in bundling: two of three records go, a few at a time and scattered.
void TrimTwoThirds(PackedStore& disk, uint64_t chunks) {
  for (uint64_t round = 0; round < 20; ++round) {
    for (uint64_t n = 1 + round; n <= chunks; n += 30) ASSERT_OK(disk.Delete(n));
    ASSERT_OK(disk.Compact());
  }
  ASSERT_OK(disk.Compact());
}

TEST(CompactionSpaceTest, AnIdleDiskKeepsNoGarbageAfterScatteredTrims) {
  for (const uint64_t bytes : {KiB(16), KiB(100)}) {
    PackedStore disk(MiB(4));
    disk.options.packing.chunk_bytes_max = kPackBytesDefault;
    ASSERT_OK(disk.Start());
    const uint64_t chunks = MiB(12) / bytes;
    for (uint64_t n = 1; n <= chunks; ++n) ASSERT_OK(disk.Put(n, bytes));
    TrimTwoThirds(disk, chunks);
    // A record of 100 KiB is padded by 2 %.
    EXPECT_LE(disk.DiskBytes(), disk.expected.size() * bytes * 103 / 100) << bytes;
    disk.ExpectExactly();
  }
}

TEST(CompactionSpaceTest, ADiskThatIs90PercentFullFreesTheFirstTrims) {
  PackedStore disk(KiB(512));
  ASSERT_OK(disk.PutRange(1, 750));
  const uint64_t before = disk.store->Usage().chunk_bytes;
  disk.fs.SetSpace(before * 10 / 9 + KiB(512));  // and the reserve
  for (uint64_t n = 1; n <= 750; n += 15) ASSERT_OK(disk.Delete(n));
  ASSERT_OK(disk.Compact());
  ASSERT_OK(disk.Compact());
  EXPECT_LE(disk.store->Usage().chunk_bytes, before - 48 * KiB(16));
  disk.ExpectExactly();
}

TEST(CompactionSpaceTest, AFewDeletesDoNotRewriteAnIdleDisk) {
  PackedStore disk(KiB(512));
  ASSERT_OK(disk.PutRange(1, 480));
  const std::vector<std::string> containers = disk.FilesIn("containers");
  ASSERT_EQ(containers.size(), 16u);
  for (uint64_t n = 1; n <= 480; n += 30) ASSERT_OK(disk.Delete(n));
  for (int hour = 0; hour < 4; ++hour) ASSERT_OK(disk.Compact());
  int copied = 0;
  for (const std::string& path : containers) copied += *disk.fs.Exists(path) ? 0 : 1;
  EXPECT_EQ(copied, 2) << "16 deletes pay for 64 records";
}

TEST_F(CompactionTest, AnOpenChunkStaysReadableAfterItsContainerIsRemoved) {
  ASSERT_OK(PutRange(1, 12));
  const std::string path = Locate(1).first;
  ASSERT_OK_AND_ASSIGN(const auto open, store->Open(Handle(1)));
  DeleteEven(12);
  ASSERT_OK(Compact());
  ASSERT_FALSE(*fs.Exists(path));
  std::string data(KiB(16), '\0');
  ASSERT_OK(store->ReadBlocks(*open, 0, 1, data.data()));
  EXPECT_TRUE(data == expected[1]);
}

TEST_F(CompactionTest, AWriteInFlightIsNotGarbage) {
  ASSERT_OK(Put(1));
  std::vector<uint64_t> costs;
  fs.SetObserver([&](const std::string& what) {
    if (!absl::StartsWith(what, "sync /cs/containers/")) return;
    // A step that chose the active container would wait for this write for ever.
    std::thread([&] { costs.push_back(compaction->Step(now).value()); }).join();
  });
  ASSERT_OK(Put(2, KiB(64)));
  fs.SetObserver(nullptr);
  EXPECT_THAT(costs, ::testing::ElementsAre(0));
}

TEST_F(CompactionTest, ADamagedChunkStaysUntilItIsDeleted) {
  ASSERT_OK(PutRange(1, 12));
  const auto [path, offset] = Locate(3);
  ASSERT_OK(fs.FlipBit(path, offset, 0));
  DeleteEven(12);
  ASSERT_OK(Compact());
  EXPECT_EQ(store->Stat(Handle(3))->state, ReplicaState::kCorrupt);
  EXPECT_TRUE(*fs.Exists(path));
  ASSERT_OK(Delete(3));
  ASSERT_OK(Compact());
  EXPECT_FALSE(*fs.Exists(path));
  ExpectExactly();
}

TEST_F(CompactionTest, TheOriginalStaysIfTheCopyDoesNotReadBack) {
  ASSERT_OK(PutRange(1, 7));
  DeleteEven(6);
  ASSERT_OK(Delete(5));
  bool flipped = false;
  fs.SetObserver([&](const std::string& what) {
    if (absl::EndsWith(what, "+32") && !std::exchange(flipped, true)) {  // the commit record
      const std::vector<std::string> words = absl::StrSplit(what, ' ');
      EXPECT_OK(fs.FlipBitOnDevice(words[1], kContainerPrefixBytes + 100, 0));
    }
  });
  EXPECT_FALSE(Compact().ok());
  fs.SetObserver(nullptr);
  ExpectExactly();
  ASSERT_OK(Compact());
  fs.Crash(nullptr);
  ASSERT_OK(Start());
  ExpectExactly();
}

TEST_F(CompactionTest, FreesSpaceOnADiskWithoutAFreeByte) {
  options.free_bytes_min = KiB(64);
  fs.SetSpace(MiB(2));
  ASSERT_OK(Start());
  uint64_t last = 0;
  while (Put(last + 1).ok()) {
    ++last;
    ASSERT_OK(Compact());
  }
  fs.SetSpace(DiskBytes());  // another user of the disk takes the rest
  const uint64_t full = DiskBytes();
  DeleteEven(last);
  ASSERT_OK(Compact());
  EXPECT_LT(DiskBytes(), full * 2 / 3);
  EXPECT_GT(*fs.FileSize("/cs/compaction_reserve"), 0u);
  EXPECT_OK(Put(last + 1));
  EXPECT_TRUE(store->healthy());
  ExpectExactly();
}

TEST_F(CompactionTest, ConvertsSmallFilesAndKeepsLargeAndDamagedOnes) {
  ASSERT_OK(PutAsFiles(*this, 20));
  ASSERT_OK(Put(21, KiB(65)));
  const std::string damaged = store->layout().ChunkFile(Handle(7));
  ASSERT_OK(fs.FlipBit(damaged, kChunkPrefixBytes, 0));
  ASSERT_OK(Compact());
  EXPECT_THAT(FilesIn("chunks"),
              ::testing::ElementsAre(damaged, store->layout().ChunkFile(Handle(21))));
  ASSERT_OK(Delete(7));
  fs.Crash(nullptr);
  ASSERT_OK(Start());
  ExpectExactly();
}

// As after a crash during a conversion: chunk 1 is in a container, and in a file that is damaged.
void LeaveDamagedOriginal(PackedStore& disk) {
  ASSERT_OK(PutAsFiles(disk, 1));
  const std::string path = disk.store->layout().ChunkFile(disk.Handle(1));
  std::string original = *ReadFile(disk.fs, path);
  ASSERT_OK(disk.Compact());
  original[kChunkPrefixBytes] ^= 1;
  ASSERT_OK((*disk.fs.Open(path, OpenMode::kCreate))->WriteAt(0, original));
  disk.fs.EndProcess();
}

TEST_F(CompactionTest, AFailedSyncDoesNotDiscardTheOnlyIntactCopy) {
  LeaveDamagedOriginal(*this);
  fs.FailSyncs("containers/");
  Start().IgnoreError();
  fs.EndProcess();
  ASSERT_OK(Start());
  ExpectReadable();
}

TEST_F(CompactionTest, AnUndecidedDuplicateIsKeptAndPostponed) {
  LeaveDamagedOriginal(*this);
  const std::string original = store->layout().ChunkFile(Handle(1));
  fs.FailSyncs("containers/");
  fs.SetObserver([&](const std::string& what) {
    if (absl::StartsWith(what, "sync /cs/containers/")) fs.FailReads(original);
  });
  ASSERT_OK(Start());
  EXPECT_OK(Compact());
  EXPECT_TRUE(*fs.Exists(original));
  fs.SetObserver(nullptr);
  fs.FailSyncs("");
  ASSERT_OK(Compact());
  EXPECT_FALSE(*fs.Exists(original));
  ExpectExactly();
}

TEST(DuplicateChunkTest, AFailedReadDoesNotDiscardTheOnlyIntactCopy) {
  for (const bool restart : {false, true}) {
    for (uint64_t read = 1;; ++read) {
      SCOPED_TRACE(absl::StrCat("read ", read, ", restart ", restart));
      PackedStore disk;
      LeaveDamagedOriginal(disk);
      disk.fs.FailOneRead(read);
      const absl::Status started = disk.Start();
      if (disk.fs.FailOneRead(0)) break;
      if (started.ok()) {
        ASSERT_OK(disk.Compact());
      }
      if (restart || !started.ok()) {
        ASSERT_OK(disk.Start());
      } else {
        RunAudit(*disk.store);
      }
      disk.ExpectExactly();
      ASSERT_OK(disk.Start());  // finds a file that the first start could not open
      ASSERT_OK(disk.Delete(1));
      ASSERT_OK(disk.Start());
      disk.ExpectExactly();
    }
  }
}

TEST_F(CompactionTest, AConversionWaitsForSpace) {
  ASSERT_OK(PutAsFiles(*this, 20));
  for (uint64_t free_bytes = 0; free_bytes < KiB(24); free_bytes += KiB(4)) {
    fs.SetSpace(DiskBytes() + free_bytes);
    Compact().IgnoreError();
    EXPECT_THAT(FilesIn("chunks"), ::testing::SizeIs(20));
    ExpectExactly();
  }
  fs.SetSpace(DiskBytes() + KiB(64));
  ASSERT_OK(Compact());
  EXPECT_THAT(FilesIn("chunks"), ::testing::IsEmpty());
  EXPECT_TRUE(store->healthy());
  ExpectExactly();
}

TEST_F(CompactionTest, TheCompactorKeepsToItsRate) {
  ASSERT_OK(PutAsFiles(*this, 100));
  testing::SimScheduler sim(1);
  const auto executor = sim.MakeExecutor();
  Compactor compactor(
      *executor, sim, std::make_shared<PostGate>(*executor), *store,
      [&](Task task) { executor->Post(std::move(task)); }, [] { return 0.5; });
  compactor.Start();
  sim.RunFor(absl::Seconds(50.0 * KiB(16) / (0.5 * Compactor::kBytesPerSecond)));
  EXPECT_GE(FilesIn("chunks").size(), 50u);
  sim.RunFor(absl::Seconds(1));
  EXPECT_THAT(FilesIn("chunks"), ::testing::IsEmpty());
}

TEST_F(CompactionTest, ReadsWritesDeletesAndAuditsRunDuringIt) {
  constexpr uint64_t kStable = 12;
  ASSERT_OK(PutAsFiles(*this, kStable));
  std::atomic<int> writers = 3;
  std::vector<std::thread> threads;
  threads.reserve(5);
  for (uint64_t writer = 1; writer <= 3; ++writer) {
    threads.emplace_back([&, writer] {
      for (uint64_t i = 0; i < 403; ++i) {
        const uint64_t sequence = 1000 * writer + i;
        if (i < 400) {
          EXPECT_OK(WriteChunk(*store, Handle(sequence), RandomBytes(9000, i)));
        }
        if (i >= 3) {
          EXPECT_OK(store->Delete(Handle(sequence - 3), 9000));
        }
      }
      --writers;
    });
  }
  threads.emplace_back([&] {
    for (uint64_t i = 0; writers > 0; ++i) {
      EXPECT_OK(ReadWhole(*store, Handle(1 + i % kStable)));
      EXPECT_OK(store->Verify(Handle(1 + i % kStable)));
      store->CloseFiles();
    }
  });
  threads.emplace_back([&] {
    while (writers > 0) RunAudit(*store);
  });
  while (writers > 0) EXPECT_OK(compaction->Step(now = now + absl::Hours(2)));
  for (std::thread& thread : threads) thread.join();
  ExpectExactly();
  fs.Crash(nullptr);
  ASSERT_OK(Start());
  ExpectExactly();
}

// Conversion, writes, sealing, deletes, compaction and a restart. Adds acknowledged deletes.
absl::Status RunWorkload(PackedStore& disk, std::set<uint64_t>& deleted) {
  RETURN_IF_ERROR(disk.Compact());
  RETURN_IF_ERROR(disk.PutRange(4, 10));
  for (const uint64_t sequence : {1, 3, 4, 6, 10}) {
    RETURN_IF_ERROR(disk.Delete(sequence));
    deleted.insert(sequence);
  }
  RETURN_IF_ERROR(disk.Compact());
  deleted.erase(4);
  RETURN_IF_ERROR(disk.Put(4));
  RETURN_IF_ERROR(disk.Start());
  return disk.Compact();
}

// `seed` 0: the process is killed. 1: nothing unsynced survives. Others: any part of it does.
void Interrupt(PackedStore& disk, uint64_t seed, Rng& rng) {
  if (seed == 0) {
    disk.fs.EndProcess();
  } else {
    disk.fs.Crash(seed == 1 ? nullptr : &rng);
  }
}

TEST(PackedCrashTest, AcknowledgedWritesAndDeletesSurviveACrashAtEveryStep) {
  SetLogLevel(LogLevel::kError);
  for (uint64_t step = 1;; ++step) {
    for (uint64_t seed = 0; seed < 5; ++seed) {
      if (!::ballast::testing::TakesTurn(seed, 5, step)) continue;
      SCOPED_TRACE(absl::StrCat("step ", step, ", seed ", seed));
      Rng rng(step * 100 + seed);
      PackedStore disk(KiB(96));
      ASSERT_OK(PutAsFiles(disk, 3));
      std::set<uint64_t> deleted;
      disk.fs.FailAfter(step);
      const absl::Status ran = RunWorkload(disk, deleted);
      if (!disk.fs.failed()) {
        ASSERT_OK(ran);
        EXPECT_GT(step, 100u);
        std::cout << step - 1 << " crash points\n";
        SetLogLevel(LogLevel::kInfo);
        return;
      }
      Interrupt(disk, seed, rng);
      disk.fs.FailAfter(rng.Between(1, 12));  // and once more during the recovery
      disk.Start().IgnoreError();
      Interrupt(disk, rng.Below(3), rng);
      ASSERT_OK(disk.Start());
      disk.ExpectReadable();
      for (const auto& [handle, facts, place, verified_s] :
           disk.store->ListChunks(ChunkHandle(0), 100)) {
        EXPECT_FALSE(deleted.contains(handle.sequence())) << handle;
        EXPECT_OK(disk.store->Verify(handle)) << "a torn write is not a damaged chunk";
      }
      if (seed % 2 == 0) {
        ASSERT_OK(disk.Compact());
        disk.ExpectReadable();
      }
      // No second copy may be left that could return after a delete.
      for (const auto& [handle, facts, place, verified_s] :
           disk.store->ListChunks(ChunkHandle(0), 100)) {
        ASSERT_OK(disk.Delete(handle.sequence()));
      }
      disk.fs.Crash(&rng);
      ASSERT_OK(disk.Start());
      ASSERT_EQ(disk.store->Usage().chunk_count, 0u);
      ASSERT_OK(disk.Compact());
      EXPECT_THAT(disk.FilesIn("containers"), ::testing::IsEmpty());
      EXPECT_THAT(disk.FilesIn("quarantine"), ::testing::IsEmpty());
      if (HasFailure()) return;
    }
  }
}

}  // namespace
}  // namespace ballast::chunkserver
