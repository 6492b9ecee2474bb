// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/stored_index.h"
#include "common/env/files/file_system.h"
#include "services/chunkserver/core/bandwidth_limiter.h"

#include <atomic>
#include <set>
#include <thread>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "services/chunkserver/store/recovery.h"
#include "services/chunkserver/store/server_identity.h"
#include "tests/support/hex_example.h"
#include "tests/support/scaled.h"
#include "tests/unit/services/chunkserver/store/packed_fixture.h"

namespace ballast::chunkserver {
namespace {

// A small record, a large record and a chunk file, in turn.
constexpr size_t kIndexedLengths[] = {KiB(16), KiB(70) + 3, KiB(130)};

struct IndexedStore : PackedStore {
  IndexedStore() : PackedStore(KiB(48)) {
    options.keeps_index = true;
    options.packing.chunk_bytes_max = KiB(128);
    CHECK_OK(Resume());
  }

  absl::Status Resume() { return ResumeOn(fs); }
  absl::Status ResumeOn(FileSystem& disk) {
    compaction.reset();
    ++options.packing.seed;
    store = std::make_unique<ChunkStore>(disk, options);
    compaction = std::make_unique<Compaction>(*store);
    ASSIGN_OR_RETURN(report, RecoverFromIndex(*store, nullptr, [] { return true; }));
    return absl::OkStatus();
  }
  absl::Status PutMixed(uint64_t first, uint64_t last) {
    for (uint64_t n = first; n <= last; ++n) RETURN_IF_ERROR(Put(n, kIndexedLengths[n % 3]));
    return absl::OkStatus();
  }
  absl::Status Save() { return store->stored_index().Save(); }
  void Audit() { RunAudit(*store); }

  RecoveryReport report;
};

TEST(StoredIndexTest, TheDocumentsExampleIsWhatIsWrittenAndRead) {
  const ChunkIndex::Chunk chunk{
      ChunkHandle(ShardId(3), 17), {28, Crc32c{0x119de51a}}, {1, kContainerPrefixBytes}};
  const IndexedContainer container{1, 0x8899aabbccddeeff, 22560, /*active=*/true};
  const std::string frame = EncodeIndexFrame(kIndexFileHeaderBytes, {chunk, container});
  const std::string file = EncodeIndexFileHeader(kCluster, 128) + frame;
  EXPECT_EQ(testing::HexDump(file),
            testing::HexExample("services/chunkserver/FORMATS.md", "index"));
  const auto entries = DecodeIndexFrame(kIndexFileHeaderBytes, frame);
  ASSERT_TRUE(entries.has_value());
  IndexContents contents;
  for (const IndexEntry& entry : *entries) contents.Apply(entry);
  EXPECT_EQ(contents.chunks.Find(chunk.handle), chunk.facts);
  EXPECT_EQ(contents.chunks.PlaceOf(chunk.handle), chunk.place);
  EXPECT_EQ(contents.containers.at(1), container);
}

TEST(StoredIndexTest, AStartOpensOnlyTheFilesWrittenSinceTheSave) {
  IndexedStore disk;
  ASSERT_OK(disk.PutMixed(1, 30));
  ASSERT_OK(disk.Save());
  EXPECT_THAT(disk.FilesIn("changes"), ::testing::IsEmpty());
  ASSERT_OK(disk.PutMixed(31, 33));
  disk.fs.Crash(nullptr);
  int opened = 0;
  HookedFileSystem counting(disk.fs, [&] { return ++opened, absl::OkStatus(); });
  ASSERT_OK(disk.ResumeOn(counting));
  EXPECT_TRUE(disk.report.from_index);
  EXPECT_EQ(opened, 1);
  disk.ExpectExactly();
}

absl::Status RunIndexedWorkload(IndexedStore& disk, std::set<uint64_t>& deleted) {
  for (const uint64_t first : {1, 10}) {
    RETURN_IF_ERROR(disk.PutMixed(first, first + 8));
    RETURN_IF_ERROR(disk.Save());
    for (uint64_t n = first; n < first + 6; ++n) {
      RETURN_IF_ERROR(disk.Delete(n));
      deleted.insert(n);
    }
    deleted.erase(first);
    RETURN_IF_ERROR(disk.PutMixed(first, first));
    RETURN_IF_ERROR(disk.Compact());
    RETURN_IF_ERROR(disk.Save());
  }
  return absl::OkStatus();
}

TEST(StoredIndexTest, AStartNamesTheContainersThatVanishedOrShrank) {
  IndexedStore disk;
  ASSERT_OK(disk.PutMixed(1, 30));
  ASSERT_OK(disk.Save());
  const auto log_of_start = [&] {
    ::testing::internal::CaptureStderr();
    EXPECT_OK(disk.Resume());
    return ::testing::internal::GetCapturedStderr();
  };
  EXPECT_THAT(log_of_start(), ::testing::Not(::testing::HasSubstr("containers.")));
  const std::vector<std::string> files = disk.FilesIn("containers");
  ASSERT_OK(disk.fs.Remove(files[0]));
  ASSERT_OK(disk.fs.Open(files[1], OpenMode::kReadWrite).value()->Truncate(kContainerPrefixBytes));
  const std::string log = log_of_start();
  EXPECT_THAT(log, ::testing::HasSubstr("containers.missing file=" + files[0]));
  EXPECT_THAT(log, ::testing::HasSubstr("containers.damaged file=" + files[1]));
}

TEST(StoredIndexTest, EveryCrashPointKeepsAcknowledgedWritesAndDeletes) {
  SetLogLevel(LogLevel::kError);
  for (uint64_t step = 1; !HasFailure(); ++step) {
    for (uint64_t seed = 0; seed < 3; ++seed) {
      if (!::ballast::testing::TakesTurn(seed, 3, step)) continue;
      SCOPED_TRACE(absl::StrCat("step ", step, ", seed ", seed));
      Rng rng(step * 100 + seed);
      IndexedStore disk;
      ASSERT_OK(disk.Save());
      std::set<uint64_t> deleted;
      disk.fs.FailAfter(step);
      const absl::Status ran = RunIndexedWorkload(disk, deleted);
      if (!disk.fs.failed()) {
        EXPECT_OK(ran);
        EXPECT_GT(step, 200u);
        SetLogLevel(LogLevel::kInfo);
        return;
      }
      seed == 0 ? disk.fs.EndProcess() : disk.fs.Crash(seed == 1 ? nullptr : &rng);
      disk.fs.FailAfter(rng.Between(1, 16));  // and once more during the start
      if (disk.Resume().ok()) disk.Save().IgnoreError();
      disk.fs.Crash(&rng);
      ASSERT_OK(disk.Resume());
      EXPECT_TRUE(disk.report.from_index);
      disk.ExpectReadable();
      for (const auto& [handle, facts, place, verified_s] :
           disk.store->ListChunks(ChunkHandle(0), 100)) {
        EXPECT_FALSE(deleted.contains(handle.sequence())) << handle;
        EXPECT_NE(facts.state, ReplicaState::kCorrupt) << handle;
      }
      ASSERT_OK(disk.Compact());
      ASSERT_OK(disk.Save());
      disk.fs.Crash(&rng);
      ASSERT_OK(disk.Resume());
      disk.ExpectReadable();
    }
  }
}

TEST(StoredIndexTest, SavesBesideWritesAndDeletesMissNothing) {
  IndexedStore disk;
  std::atomic<int> writers{3};
  std::vector<std::thread> threads;
  threads.reserve(3);
  for (uint64_t first : {100, 200, 300}) {
    threads.emplace_back([&, first] {
      for (uint64_t n = first; n < first + 60; ++n) {
        EXPECT_OK(WriteChunk(*disk.store, disk.Handle(n), RandomBytes(kIndexedLengths[n % 3], n)));
        if (n % 4 == 1) {
          EXPECT_OK(disk.store->Delete(disk.Handle(n - 1), 0));
        }
      }
      --writers;
    });
    for (uint64_t n = first; n < first + 60; ++n) {
      if (n % 4 != 0) disk.expected[n] = RandomBytes(kIndexedLengths[n % 3], n);
    }
  }
  do {
    EXPECT_OK(disk.Save());
  } while (writers > 1);
  for (std::thread& thread : threads) thread.join();
  disk.fs.Crash(nullptr);
  ASSERT_OK(disk.Resume());
  EXPECT_TRUE(disk.report.from_index);
  disk.ExpectExactly();
}

TEST(StoredIndexTest, AStaleIndexLosesNothing) {
  IndexedStore disk;
  ASSERT_OK(disk.PutMixed(1, 12));
  ASSERT_OK(disk.Save());
  const std::string stale = *ReadFile(disk.fs, IndexPath(kFolder));
  ASSERT_OK(disk.PutMixed(13, 24));
  for (uint64_t n = 1; n <= 7; ++n) ASSERT_OK(disk.Delete(n));
  ASSERT_OK(disk.Save());
  ASSERT_OK(WriteFileAtomically(disk.fs, IndexPath(kFolder), stale));
  ASSERT_OK(disk.Resume());
  EXPECT_TRUE(disk.report.from_index);
  EXPECT_FALSE(disk.store->Verify(disk.Handle(3)).ok()) << "a deleted record must not count";
  ASSERT_OK(disk.Compact());
  disk.Audit();
  disk.ExpectExactly();
  ASSERT_OK(disk.Save());
  ASSERT_OK(disk.Resume());
  disk.ExpectExactly();
}

TEST(StoredIndexTest, CompactionKeepsARecordThatTheIndexLacks) {
  IndexedStore disk;
  ASSERT_OK(disk.PutRange(1, 1));
  const std::string path = disk.Locate(1).first;
  ASSERT_OK(disk.fs.Rename(path, "/cs/away"));
  ASSERT_TRUE(disk.store->DropIfMissing(disk.Handle(1)));
  ASSERT_OK(disk.Save());
  ASSERT_OK(disk.fs.Rename("/cs/away", path));
  ASSERT_OK(disk.Resume());
  EXPECT_TRUE(disk.report.from_index);
  ASSERT_OK(disk.Compact());
  disk.Audit();
  disk.ExpectExactly();
}

TEST(StoredIndexTest, ADiskThatReturnsUsesItsIndexUnlessAWriteIsInFlight) {
  IndexedStore disk;
  const auto returns_from_index = [&] {
    disk.store->StopServing();
    const auto report = RecoverFromIndex(*disk.store, nullptr, [] { return true; });
    disk.ExpectExactly();
    return report.ok() && report->from_index;
  };
  ASSERT_OK(disk.PutMixed(1, 12));
  ASSERT_OK(disk.Save());
  ASSERT_OK(disk.PutMixed(13, 18));
  for (uint64_t n = 1; n <= 7; ++n) ASSERT_OK(disk.Delete(n));
  EXPECT_TRUE(returns_from_index());
  ASSERT_OK(disk.PutMixed(19, 24));
  ASSERT_OK(disk.Compact());
  ASSERT_OK(disk.Save());
  {
    const auto writer = disk.store->StartWrite(disk.Handle(25), KiB(130));
    ASSERT_OK(writer);
    EXPECT_FALSE(returns_from_index());
  }
  ASSERT_OK(disk.Save());
  disk.fs.Crash(nullptr);
  ASSERT_OK(disk.Resume());
  disk.ExpectExactly();
}

TEST(StoredIndexTest, ADamagedIndexOrAnOlderReleaseCausesAScan) {
  IndexedStore disk;
  const auto expect_scan = [&] {
    ASSERT_OK(disk.Resume());
    EXPECT_FALSE(disk.report.from_index);
    disk.ExpectExactly();
    ASSERT_OK(disk.Save());
  };
  ASSERT_OK(disk.PutMixed(1, 6));
  ASSERT_OK(disk.Save());
  const uint64_t appended_at = *disk.fs.FileSize(IndexPath(kFolder));
  for (const uint64_t n : {7, 8}) {
    ASSERT_OK(disk.PutMixed(n, n));
    ASSERT_OK(disk.Save());
  }
  for (const uint64_t byte : {appended_at + 20, uint64_t{3}, uint64_t{100}}) {
    ASSERT_OK(disk.fs.FlipBit(IndexPath(kFolder), byte, 0));
    expect_scan();
  }
  ASSERT_OK(WriteFileAtomically(disk.fs, "/cs/boot_epoch",
                                SealText("ballast boot epoch, format 1\nboot_epoch 2\n")));
  ASSERT_OK(ServerIdentity::Open(disk.fs, kFolder));
  expect_scan();
  ASSERT_OK(ServerIdentity::Open(disk.fs, kFolder));
  ASSERT_OK(disk.Resume());
  EXPECT_TRUE(disk.report.from_index);
}

TEST(StoredIndexTest, AMarkerThatCannotBeStoredCostsTheIndexAndNoWrite) {
  IndexedStore disk;
  ASSERT_OK(disk.Save());
  ASSERT_OK(disk.fs.Remove("/cs/changes"));
  ASSERT_OK(disk.PutMixed(1, 3));
  EXPECT_FALSE(*disk.fs.Exists(IndexPath(kFolder)));
  ASSERT_OK(disk.Save());
  ASSERT_OK(disk.PutMixed(4, 6));
  disk.fs.Crash(nullptr);
  ASSERT_OK(disk.Resume());
  EXPECT_TRUE(disk.report.from_index);
  disk.ExpectExactly();
}

TEST(LargeRecordTest, ADamagedBlockLeavesTheOthersReadable) {
  IndexedStore disk;
  disk.options.packing = {.chunk_bytes_max = kLargeChunkBytesMax};
  ASSERT_OK(disk.Resume());
  const std::string& data = disk.expected[1] = RandomBytes(kLargeChunkBytesMax, 1);
  const auto outcomes = disk.store->WritePacked(
      {{disk.Handle(1), data, ComputeCrc32c(data)}, {disk.Handle(2), data, Crc32c{}}});
  EXPECT_OK(outcomes[0]);
  EXPECT_TRUE(absl::IsDataLoss(outcomes[1]));
  EXPECT_THAT(*ReadFile(disk.fs, "/cs/identity"), ::testing::HasSubstr("format 3"));
  ASSERT_OK(disk.Resume());
  disk.ExpectExactly();
  const auto [path, offset] = disk.Locate(1);
  ASSERT_OK(disk.fs.FlipBit(path, offset + 2 * kBlockBytes, 0));
  const auto chunk = disk.store->Open(disk.Handle(1));
  ASSERT_OK(chunk);
  EXPECT_EQ((*chunk)->data_offset_bytes, offset);
  std::string block(kBlockBytes, '\0');
  EXPECT_OK(disk.store->ReadBlocks(**chunk, 1, 1, block.data()));
  EXPECT_TRUE(absl::IsDataLoss(disk.store->ReadBlocks(**chunk, 2, 1, block.data()).status()));
}

TEST(LargeRecordTest, TheFirstOneRaisesTheFormatOfTheDirectory) {
  IndexedStore disk;
  ASSERT_OK(disk.Resume());
  ASSERT_OK(disk.Put(3, KiB(64)));
  EXPECT_THAT(*ReadFile(disk.fs, "/cs/identity"), ::testing::HasSubstr("format 2"));
  ASSERT_OK(disk.Put(4, KiB(70)));
  EXPECT_EQ(disk.FilesIn("chunks").size(), 0u);
  EXPECT_THAT(*ReadFile(disk.fs, "/cs/identity"), ::testing::HasSubstr("format 3"));
  disk.ExpectExactly();
}

TEST(LargeRecordTest, TheDocumentsExampleIsWhatIsWritten) {
  const std::string data(kBlockBytes + 1, 'a');
  const ContainerRecord record{ChunkHandle(ShardId(3), 19), kContainerPrefixBytes, kBlockBytes + 1,
                               ComputeCrc32c(data)};
  std::string bytes;
  AppendRecord({kCluster, 0x8899aabbccddeeff}, record, data, bytes);
  EXPECT_EQ(testing::HexDump(bytes.substr(0, 48)),
            testing::HexExample("services/chunkserver/FORMATS.md", "large"));
}

// Every reading is 10 ms later, as if a hard disk had been waited for.
class SlowDiskClock final : public Clock {
 public:
  SteadyTime SteadyNow() override { return now_ = now_ + absl::Milliseconds(10); }
  absl::Time WallNow() override { return absl::UnixEpoch(); }

 private:
  SteadyTime now_;
};

TEST(LargeRecordTest, LoneWritesToASlowDiskOverwriteZeros) {
  SlowDiskClock clock;
  IndexedStore disk;
  disk.options.packing = {.chunk_bytes_max = MiB(1), .container_bytes = KiB(256), .clock = &clock};
  ASSERT_OK(disk.Resume());
  ASSERT_OK(disk.Save());
  for (uint64_t n = 1; n <= 6; ++n) ASSERT_OK(disk.Put(n, KiB(70)));
  const std::string path = disk.Locate(1).first;
  const uint64_t bytes = *disk.fs.FileSize(path);
  ASSERT_OK(disk.Put(7, KiB(70)));
  EXPECT_EQ(*disk.fs.FileSize(path), bytes);
  for (uint64_t n = 8; n <= 40; ++n) ASSERT_OK(disk.Put(n, KiB(70)));
  EXPECT_TRUE(ReadContainer(disk.fs, kFolder,
                            {kCluster, *ParseContainerName(path.substr(path.rfind('/') + 1))},
                            SyncFirst::kNo)
                  ->indexed);
  disk.fs.Crash(nullptr);
  ASSERT_OK(disk.Resume());
  disk.ExpectExactly();
}

// Eight intervals of ten single writes. Returns how many of the later ones lengthened the container.
absl::StatusOr<int> WriteSingly(PackedStore& disk) {
  int lengthened = 0;
  for (uint64_t n = 1; n <= 80; ++n) {
    const uint64_t before = disk.DiskBytes();
    RETURN_IF_ERROR(disk.Put(n, KiB(8)));
    if (n > 10 && disk.DiskBytes() != before) ++lengthened;
    if (n % 10 == 0) disk.store->AdjustPreallocation();
  }
  return lengthened;
}

TEST(PreallocationTest, SingleWritesFindZerosWhichAnIdleDiskFrees) {
  SlowDiskClock clock;
  PackedStore disk(MiB(8));
  disk.options.packing.clock = &clock;
  ASSERT_OK(disk.Start());
  EXPECT_EQ(WriteSingly(disk).value(), 0);
  const uint64_t with_zeros = disk.DiskBytes();
  for (const bool held : {true, false}) {
    files_are_held = held;
    for (int idle = 0; idle < 4; ++idle) disk.store->AdjustPreallocation();
    EXPECT_EQ(disk.DiskBytes() == with_zeros, held);
  }
  EXPECT_EQ(*disk.fs.FileSize(disk.FilesIn("containers").front()), disk.store->Usage().chunk_bytes);
}

TEST(PreallocationTest, APowerLossAtAnyStepKeepsWhatWasAcknowledged) {
  bool interrupted = true;
  for (uint64_t step = 1; interrupted && !HasFailure(); ++step) {
    SlowDiskClock clock;
    PackedStore disk(MiB(1));
    disk.options.packing.clock = &clock;
    ASSERT_OK(disk.Start());
    disk.fs.FailAfter(step);
    // Zeros with a write, more in the background, their release, and a write behind that.
    for (uint64_t n = 1; n <= 9 && disk.Put(n, KiB(32)).ok(); ++n) {
      const int intervals = n == 6 ? 1 : n == 8 ? 5 : 0;
      for (int i = 0; i < intervals; ++i) disk.store->AdjustPreallocation();
    }
    interrupted = disk.fs.failed();
    Rng rng(step);
    disk.fs.Crash(&rng);
    ASSERT_OK(disk.Start());
    disk.ExpectReadable();
    EXPECT_EQ(disk.store->Usage().corrupt_count, 0u) << step;
  }
}

TEST(SeekBudgetTest, AWalkPausesOnlyWhileClientsUseTheDisk) {
  SeekBudget budget(10);
  EXPECT_EQ(budget.PauseAfter(absl::Milliseconds(8), 0), absl::ZeroDuration());
  EXPECT_EQ(budget.PauseAfter(absl::Milliseconds(8), 1), absl::Milliseconds(72));
  EXPECT_EQ(budget.PauseAfter(absl::Minutes(1), 2), SeekBudget::kPauseMax);
  EXPECT_EQ(budget.PauseAfter(absl::Milliseconds(8), 2), absl::ZeroDuration());
}

}  // namespace
}  // namespace ballast::chunkserver
