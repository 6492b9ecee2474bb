// SPDX-License-Identifier: Apache-2.0
#include <atomic>
#include <thread>

#include "absl/synchronization/notification.h"
#include "common/types/error.h"
#include "services/chunkserver/store/container_set.h"
#include "services/chunkserver/store/recovery.h"
#include "services/chunkserver/store/server_identity.h"
#include "tests/unit/services/chunkserver/store/packed_fixture.h"

namespace ballast::chunkserver {
namespace {

using ::ballast::testing::HasReason;
using ::ballast::testing::IsOkAndHolds;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;
using ::testing::StartsWith;

class PackedStoreTest : public ::testing::Test, public PackedStore {
 protected:
  void PowerLoss() {
    fs.Crash(nullptr);
    ASSERT_OK(Start());
  }
  void Audit() { RunAudit(*store); }
};

TEST_F(PackedStoreTest, PacksByTheActualLengthWhateverTheHint) {
  uint64_t sequence = 0;
  for (const size_t bytes : {size_t{1}, KiB(64), KiB(64) + 1, KiB(200)}) {
    for (const uint64_t hint : {uint64_t{0}, uint64_t{100}, uint64_t{bytes}, MiB(2)}) {
      ++sequence;
      expected[sequence] =
          sequence % 3 == 0 ? std::string(bytes, '\0') : RandomBytes(bytes, sequence);
      ASSERT_OK(WriteChunk(*store, Handle(sequence), expected[sequence], hint, kBlockBytes));
      EXPECT_EQ((*store->Open(Handle(sequence)))->packed, bytes <= KiB(64));
    }
  }
  EXPECT_THAT(FilesIn("chunks"), SizeIs(8));
  EXPECT_THAT(FilesIn("staging"), IsEmpty());
  EXPECT_EQ(store->Usage().incoming_bytes, 0u);
  ExpectExactly();
  PowerLoss();
  ExpectExactly();
}

TEST_F(PackedStoreTest, AWriteTakesOneSyncAndNoNewFile) {
  ASSERT_OK(Put(1));
  std::vector<std::string> operations;
  fs.SetObserver([&](const std::string& what) { operations.push_back(what); });
  ASSERT_OK(Put(2));
  fs.SetObserver(nullptr);
  EXPECT_THAT(operations,
              ElementsAre(StartsWith("write /cs/containers/"), StartsWith("sync /cs/containers/"),
                          StartsWith("write /cs/containers/")));
}

TEST_F(PackedStoreTest, ConcurrentWritesShareSyncs) {
  constexpr int kWriters = 16;
  ASSERT_OK(Put(1000, 100));
  // Sharing depends on the scheduler, so rounds are repeated until it has happened.
  std::atomic<int> syncs = kWriters;
  for (int round = 0; round < 50 && syncs > kWriters / 2; ++round) {
    std::atomic<int> committing = 0;
    syncs = 0;
    fs.SetObserver([&](const std::string& what) {
      if (!absl::StartsWith(what, "sync /cs/containers/")) return;
      ++syncs;
      while (committing < kWriters) std::this_thread::yield();
    });
    std::vector<std::thread> threads;
    for (int i = 1; i <= kWriters; ++i) {
      threads.emplace_back([&, handle = Handle(round * kWriters + i)] {
        const auto writer = store->StartWrite(handle, 4).value();
        EXPECT_OK(writer->Append(Blocks("data")));
        EXPECT_OK(writer->Prepare(4, ComputeCrc32c("data")));
        ++committing;
        EXPECT_OK(writer->Commit());
        EXPECT_THAT(ReadWhole(*store, handle), IsOkAndHolds("data"));
      });
    }
    for (std::thread& thread : threads) thread.join();
    fs.SetObserver(nullptr);
  }
  EXPECT_LE(syncs, kWriters / 2);
}

TEST_F(PackedStoreTest, AnUncommittedWriteLeavesNothing) {
  {
    ASSERT_OK_AND_ASSIGN(const auto writer, store->StartWrite(Handle(1), 0));
    ASSERT_OK(writer->Append(Blocks("data")));
    ASSERT_OK(writer->Prepare(4, ComputeCrc32c("data")));
  }
  EXPECT_EQ(store->Usage().incoming_bytes, 0u);
  PowerLoss();
  ExpectExactly();
}

TEST_F(PackedStoreTest, TheFirstContainerRaisesTheDirectorysFormat) {
  const auto opens_in_older_releases = [&] {
    return UnsealText("", "ballast chunk server, format 1\n", *fs.DurableContent("/cs/identity"))
        .ok();
  };
  ASSERT_OK(Put(1, KiB(100)));
  ASSERT_OK(Compact());
  EXPECT_TRUE(opens_in_older_releases());
  fs.SetObserver([&](const std::string& what) {
    EXPECT_FALSE(absl::StrContains(what, "/cs/containers") && opens_in_older_releases()) << what;
  });
  ASSERT_OK(Put(2));
  fs.SetObserver(nullptr);
  ASSERT_OK_AND_ASSIGN(const auto identity, ServerIdentity::Open(fs, kFolder));
  EXPECT_EQ(identity->server_id(), kServer);
}

TEST_F(PackedStoreTest, AFailedSyncIsNotAcknowledgedAndEndsTheContainer) {
  ASSERT_OK(Put(1));
  const std::string poisoned = Locate(1).first;
  fs.FailSyncs(poisoned);
  EXPECT_FALSE(Put(2).ok());
  EXPECT_FALSE(store->healthy());
  fs.FailSyncs("");
  ASSERT_OK(Put(3));
  EXPECT_NE(Locate(3).first, poisoned);
  ASSERT_OK(Compact());
  EXPECT_THAT(FilesIn("containers"), Not(Contains(poisoned)));
  PowerLoss();
  ExpectExactly();
}

TEST_F(PackedStoreTest, DeletesDurablyAndAcceptsTheHandleAgain) {
  ASSERT_OK(PutRange(1, 10));
  EXPECT_FALSE(store->Delete(Handle(1), 5).ok()) << "another length";
  ASSERT_OK(Delete(2));  // in a sealed container
  ASSERT_OK(Delete(10));
  ASSERT_OK(Delete(9));
  ASSERT_OK(Put(9));
  PowerLoss();
  ExpectExactly();
}

TEST_F(PackedStoreTest, AStartReadsTheIndexOfASealedContainerAndNotItsRecords) {
  ASSERT_OK(PutRange(1, 10));
  const auto [path, offset] = Locate(2);
  ASSERT_OK(fs.FlipBit(path, offset - 1, 0));  // a scan would not find this record
  PowerLoss();
  ExpectExactly();
  EXPECT_THAT(store->Verify(Handle(2)), HasReason(v1::REASON_CHECKSUM_MISMATCH));
}

TEST_F(PackedStoreTest, DamageInTheUnsealedContainerIsReportedAtTheStart) {
  ASSERT_OK(PutRange(1, 3));
  const auto [path, offset] = Locate(3);
  fs.EndProcess();
  ASSERT_OK(fs.FlipBit(path, offset, 0));
  ASSERT_OK(Start());
  EXPECT_EQ(store->Stat(Handle(3))->state, ReplicaState::kCorrupt);
  expected.erase(3);
  ExpectReadable();
}

TEST_F(PackedStoreTest, WhatAStartReportsSurvivesAPowerLoss) {
  ASSERT_OK(Put(1));
  fs.FailAfter(2);  // the sync
  ASSERT_FALSE(Put(2).ok());
  fs.EndProcess();
  ASSERT_OK(Start());
  ASSERT_OK(store->Stat(Handle(2)));
  PowerLoss();
  EXPECT_THAT(ReadWhole(*store, Handle(2)), IsOkAndHolds(RandomBytes(KiB(16), 2)));
}

TEST_F(PackedStoreTest, AVerificationReadsTheDeviceAndItsFindingOutlivesARestart) {
  ASSERT_OK(PutRange(1, 10));
  for (const uint64_t sequence : {2, 10}) {
    const auto [path, offset] = Locate(sequence);
    ASSERT_OK(fs.FlipBitOnDevice(path, offset + 5, 0));
    EXPECT_THAT(store->Verify(Handle(sequence)), HasReason(v1::REASON_CHECKSUM_MISMATCH));
    EXPECT_EQ(store->Verify(Handle(sequence - 1))->state, ReplicaState::kVerified);
  }
  PowerLoss();
  EXPECT_EQ(store->Usage().corrupt_count, 2u);
  for (const uint64_t sequence : {2, 10}) {  // as a repair does
    ASSERT_OK(Delete(sequence));
    ASSERT_OK(Put(sequence));
  }
  PowerLoss();
  ExpectExactly();
}

TEST(PackedDamageTest, OneFlippedBitAnywhereCostsAtMostOneChunk) {
  for (const bool sealed : {false, true}) {
    for (uint64_t at = 0;; at += at < 64 ? 3 : at < kContainerPrefixBytes ? 509 : 13) {
      PackedStore disk(kContainerPrefixBytes + 3 * kRecordBytesMin + 200);
      for (uint64_t i = 1; i <= (sealed ? 4 : 3); ++i) ASSERT_OK(disk.Put(i, 2000));
      const std::string path = disk.Locate(1).first;
      disk.fs.EndProcess();
      if (at >= *disk.fs.FileSize(path)) break;
      ASSERT_OK(disk.fs.FlipBit(path, at, 2));
      ASSERT_OK(disk.Start());
      ASSERT_OK(disk.Compact());
      ASSERT_OK(disk.Start());
      size_t lost = 0;
      for (const auto& [sequence, data] : disk.expected) {
        const auto read = ReadWhole(*disk.store, PackedStore::Handle(sequence));
        ASSERT_TRUE(!read.ok() || *read == data) << at;
        lost += read.ok() ? 0 : 1;
      }
      const bool in_records =
          at >= kContainerPrefixBytes &&
          at < kContainerPrefixBytes + 3 * (kRecordBytesMin + kRecordHeaderBytes);
      ASSERT_LE(lost, in_records ? 1u : 0u) << at;
    }
  }
}

TEST_F(PackedStoreTest, AContainerWithUnidentifiedDataIsQuarantinedOnceItsChunksAreMoved) {
  ASSERT_OK(PutRange(1, 3));
  const auto [path, offset] = Locate(2);
  ASSERT_OK(fs.FlipBit(path, offset - 1, 0));
  PowerLoss();
  ASSERT_OK(Compact());
  EXPECT_THAT(FilesIn("quarantine"), SizeIs(1));
  expected.erase(2);
  ExpectExactly();
}

TEST_F(PackedStoreTest, AnotherClustersContainerIsQuarantinedAndANewerOneLeftAlone) {
  ASSERT_OK(Put(1));
  std::string newer = EncodeContainerPrefix({kCluster, 2});
  newer[8] = 3;
  const uint32_t crc = ComputeCrc32c(newer.substr(0, 56)).value;
  for (int i = 0; i < 4; ++i) newer[56 + i] = static_cast<char>(crc >> (8 * i));
  ASSERT_OK(WriteFileAtomically(fs, ContainerPath(kFolder, 2), newer));
  ASSERT_OK(WriteFileAtomically(fs, ContainerPath(kFolder, 1),
                                EncodeContainerPrefix({kOtherCluster, 1})));
  PowerLoss();
  ASSERT_OK(Compact());
  EXPECT_THAT(FilesIn("quarantine"), ElementsAre("/cs/quarantine/container.0000000000000001"));
  EXPECT_THAT(FilesIn("containers"), Contains(ContainerPath(kFolder, 2)));
  ExpectExactly();
}

TEST_F(PackedStoreTest, AMissingContainerIsNotHeldAndIsAdoptedWhenItReturns) {
  ASSERT_OK(PutRange(1, 2));
  const std::string path = Locate(1).first;
  ASSERT_OK(fs.Rename(path, "/elsewhere"));
  EXPECT_FALSE(Put(3).ok()) << "the open file has no name";
  Audit();
  EXPECT_EQ(store->Usage().chunk_count, 0u);
  ASSERT_OK(Put(4));
  ASSERT_OK(fs.Rename("/elsewhere", path));
  Audit();
  ExpectReadable();
}

TEST_F(PackedStoreTest, AContainerThatWasMissingForAMomentIsNotRemoved) {
  ASSERT_OK(Put(1));
  const std::string path = Locate(1).first;
  ASSERT_OK(fs.Rename(path, "/elsewhere"));
  EXPECT_THAT(store->LookFor(Handle(1)), HasReason(v1::REASON_CHUNK_NOT_FOUND));
  ASSERT_OK(fs.Rename("/elsewhere", path));
  ASSERT_OK(Compact());
  Audit();
  ExpectExactly();
}

TEST_F(PackedStoreTest, AnUnreadableContainerIsKeptAndTheOthersAreServed) {
  ASSERT_OK(PutRange(1, 10));
  fs.FailReads(Locate(1).first);
  PowerLoss();
  ASSERT_OK(Compact());
  EXPECT_FALSE(store->Stat(Handle(1)).ok());
  EXPECT_OK(ReadWhole(*store, Handle(10)));
  fs.FailReads("");
  Audit();
  ExpectExactly();
}

TEST_F(PackedStoreTest, ContainersCountAgainstTheCapacity) {
  options.capacity_bytes = KiB(500);
  ASSERT_OK(Start());
  uint64_t sequence = 1;
  while (sequence < 100 && Put(sequence).ok()) ++sequence;
  EXPECT_THAT(Put(sequence), HasReason(v1::REASON_NO_SPACE));
  ASSERT_OK(Delete(1));
  ASSERT_OK(Delete(2));
  ASSERT_OK(Delete(3));
  ASSERT_OK(Compact());
  EXPECT_OK(Put(sequence));
}

TEST_F(PackedStoreTest, ListsThePackedChunksOfAStoppedServer) {
  ASSERT_OK(PutRange(1, 8));
  for (const uint64_t sequence : {2, 3, 4, 5, 6, 8}) ASSERT_OK(Delete(sequence));
  EXPECT_THAT(ListPackedChunks(fs, kFolder, kCluster),
              IsOkAndHolds(::testing::UnorderedElementsAre(Handle(1), Handle(7))));
}

// The files were written by the first release with containers, and must never be regenerated.
TEST_F(PackedStoreTest, OpensTheContainersOfFormat1) {
  const std::string fixtures = "tests/unit/services/chunkserver/store/format1_containers";
  ASSERT_OK(fs.CreateDir("/cs/containers"));
  ASSERT_OK_AND_ASSIGN(const auto names, PosixFileSystem().List(fixtures));
  for (const std::string& name : names) {
    ASSERT_OK(WriteFileAtomically(fs, "/cs/containers/" + name,
                                  ReadFile(PosixFileSystem(), JoinPath(fixtures, name)).value()));
  }
  for (const uint64_t sequence : {1, 3, 5})
    expected[sequence] = RandomBytes(1000 * sequence, sequence);
  ASSERT_OK(Start());
  ExpectExactly();
  for (const auto& [sequence, data] : expected) EXPECT_OK(store->Verify(Handle(sequence)));
}

}  // namespace
}  // namespace ballast::chunkserver
