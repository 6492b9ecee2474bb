// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>
#include <atomic>
#include <map>
#include <set>

#include "common/base/log.h"
#include "services/chunkserver/store/recovery.h"
#include "services/chunkserver/store/stored_index.h"
#include "tests/support/hex_example.h"
#include "tests/unit/services/chunkserver/store/packed_fixture.h"

namespace ballast::chunkserver {
namespace {

constexpr size_t kLinkedBytes = KiB(130);  // too long to be packed

struct LinkingStore : PackedStore {
  LinkingStore() {
    SetLogLevel(LogLevel::kError);
    options.keeps_index = true;
    CHECK_OK(StartFromIndex());
  }

  absl::Status StartFromIndex() {
    compaction.reset();
    ++options.packing.seed;
    store = std::make_unique<ChunkStore>(fs, options);
    return RecoverFromIndex(*store, nullptr, [] { return true; }).status();
  }

  ChunkStore::NewLink LinkOf(uint64_t source, uint64_t sequence) const {
    const std::string& data = expected.at(source);
    return {Handle(sequence), Handle(source), static_cast<uint32_t>(data.size()),
            ComputeCrc32c(data)};
  }
  absl::Status Link(uint64_t source, uint64_t sequence) {
    RETURN_IF_ERROR(store->Link({LinkOf(source, sequence)}).front());
    expected[sequence] = expected[source];
    return absl::OkStatus();
  }
  uint64_t ReportedFreeBytes() const { return store->Usage().space->free_bytes; }
  uint64_t SavedBytes() { return fs.Space(kFolder)->free_bytes - ReportedFreeBytes(); }
  bool IsCorrupt(uint64_t sequence) const {
    return store->Stat(Handle(sequence))->state == ReplicaState::kCorrupt;
  }
};

TEST(LinksTest, EveryNameStaysReadableWhateverIsDeletedFirst) {
  std::array<uint64_t, 3> order = {1, 2, 3};
  do {
    LinkingStore disk;
    ASSERT_OK(disk.Put(1, kLinkedBytes));
    const uint64_t before = disk.DiskBytes();
    ASSERT_OK(disk.Link(1, 2));
    ASSERT_OK(disk.Link(2, 3));
    EXPECT_LT(disk.DiskBytes() - before, KiB(1));
    for (const uint64_t sequence : order) {
      disk.ExpectExactly();
      EXPECT_EQ(disk.SavedBytes(), (disk.expected.size() - 1) * ChunkFileBytesOnDisk(kLinkedBytes));
      ASSERT_OK(disk.Delete(sequence));
    }
    EXPECT_EQ(disk.SavedBytes(), 0u);
    EXPECT_THAT(disk.FilesIn("chunks"), ::testing::IsEmpty());
  } while (std::ranges::next_permutation(order).found);
}

TEST(LinksTest, AStartFindsLinksByTheirMarkersTheIndexAndAScan) {
  LinkingStore disk;
  ASSERT_OK(disk.Put(5, kLinkedBytes));
  ASSERT_OK(disk.store->stored_index().Save());
  ASSERT_OK(disk.Link(5, 2));
  ASSERT_OK(disk.Link(2, 9));
  const auto check = [&disk](const char* way) {
    SCOPED_TRACE(way);
    disk.ExpectExactly();
    EXPECT_EQ(disk.SavedBytes(), 2 * ChunkFileBytesOnDisk(kLinkedBytes));
  };
  disk.fs.Crash(nullptr);
  ASSERT_OK(disk.StartFromIndex());
  check("markers");
  ASSERT_OK(disk.store->stored_index().Save());
  ASSERT_OK(disk.StartFromIndex());
  check("an appended index");
  ASSERT_OK(disk.Start());
  check("a scan");
  RunAudit(*disk.store);
  check("an audit");
  ASSERT_OK(disk.store->stored_index().Save());
  ASSERT_OK(disk.StartFromIndex());
  check("a new index");
}

TEST(LinksTest, APowerCutAtAnyStepKeepsTheSourceAndEveryAcknowledgedLink) {
  bool finished = false;
  for (uint64_t step = 1; !finished; ++step) {
    for (uint64_t seed = 0; seed < 4; ++seed) {
      SCOPED_TRACE(::testing::Message() << "step " << step << ", seed " << seed);
      LinkingStore disk;
      ASSERT_OK(disk.Put(1, kLinkedBytes));
      ASSERT_OK(disk.Put(2, KiB(5)));
      ASSERT_OK(disk.store->stored_index().Save());
      disk.fs.FailAfter(step);
      const std::array<uint64_t, 3> sources = {1, 1, 2};
      const auto outcomes =
          disk.store->Link({disk.LinkOf(1, 3), disk.LinkOf(1, 4), disk.LinkOf(2, 5)});
      for (size_t i = 0; i < outcomes.size(); ++i) {
        if (outcomes[i].ok()) disk.expected[3 + i] = disk.expected[sources[i]];
      }
      if (outcomes[0].ok()) disk.Delete(1).IgnoreError();
      finished = !disk.fs.failed();
      Rng rng(seed);
      disk.fs.Crash(seed == 0 ? nullptr : &rng);
      ASSERT_OK(disk.StartFromIndex());
      disk.ExpectReadable();
      EXPECT_EQ(disk.store->Usage().corrupt_count, 0u);
    }
  }
}

TEST(LinksTest, ADiskWithALinkHasAFormatThatOlderReleasesRefuse) {
  LinkingStore disk;
  const auto identity = [&disk] { return *ReadFile(disk.fs, JoinPath(kFolder, "identity")); };
  ASSERT_OK(disk.Put(1, kLinkedBytes));
  EXPECT_THAT(identity(), ::testing::HasSubstr("format 1"));
  ASSERT_OK(disk.Link(1, 2));
  ASSERT_OK(disk.Put(3));
  EXPECT_THAT(identity(), ::testing::HasSubstr("format 4"));
}

TEST(LinksTest, LinksTakeTheirWholeLengthOfTheFreeSpace) {
  LinkingStore disk;
  disk.fs.SetSpace(MiB(2));
  ASSERT_OK(WriteFileAtomically(disk.fs, "/other", std::string(MiB(1), 'x')));
  ASSERT_OK(disk.Put(1, kLinkedBytes));
  uint64_t next = 2;
  absl::Status linked;
  while ((linked = disk.Link(1, next)).ok()) ++next;
  EXPECT_THAT(linked, testing::HasReason(v1::REASON_NO_SPACE));
  EXPECT_EQ(disk.expected.size(), MiB(1) / ChunkFileBytesOnDisk(kLinkedBytes));
  EXPECT_THAT(disk.Put(next, kLinkedBytes), testing::HasReason(v1::REASON_NO_SPACE));
  ASSERT_OK(disk.Delete(1));
  EXPECT_OK(disk.Link(2, next));
  EXPECT_EQ(disk.store->Usage().incoming_bytes, 0u);
}

TEST(LinksTest, DamageThatOneNameShowsIsFoundInTheOthers) {
  LinkingStore disk;
  ASSERT_OK(disk.Put(1, kLinkedBytes));
  ASSERT_OK(disk.Link(1, 2));
  ASSERT_OK(disk.Link(1, 3));
  ASSERT_OK(disk.Link(1, 4));
  // As after a copy of the disk by a program that knows no hard links.
  const std::string separate = disk.store->layout().LinkFile(LinkingStore::Handle(4));
  ASSERT_OK(WriteFileAtomically(disk.fs, separate, *ReadFile(disk.fs, separate)));
  ASSERT_OK(disk.fs.FlipBit(disk.store->layout().ChunkFile(LinkingStore::Handle(1)), KiB(100), 1));
  EXPECT_FALSE(ReadWhole(*disk.store, LinkingStore::Handle(2)).ok());
  EXPECT_THAT(disk.Link(2, 5), testing::HasReason(v1::REASON_COPY_FAILED));
  EXPECT_THAT(disk.Link(3, 5), testing::HasReason(v1::REASON_COPY_FAILED));
  int verified = 0;
  while (disk.store->VerifySuspect()) ++verified;
  EXPECT_EQ(verified, 3);
  EXPECT_TRUE(disk.IsCorrupt(1) && disk.IsCorrupt(2) && disk.IsCorrupt(3));
  EXPECT_EQ(ReadWhole(*disk.store, LinkingStore::Handle(4)).value(), disk.expected[4]);
}

TEST(LinksTest, ALinkIsAsLongUnverifiedAsItsSource) {
  LinkingStore disk;
  disk.store->SetVerificationClock(100);
  ASSERT_OK(disk.Put(1, kLinkedBytes));
  disk.store->SetVerificationClock(9000);
  ASSERT_OK(disk.Link(1, 2));
  EXPECT_EQ(disk.store->ListChunks(LinkingStore::Handle(1), 1).at(0).verified_s, 100u);
}

TEST(LinksTest, EachLinkIsRefusedAlone) {
  LinkingStore disk;
  ASSERT_OK(disk.Put(1, kLinkedBytes));
  ASSERT_OK(disk.Put(2, kLinkedBytes));
  std::vector<ChunkStore::NewLink> links(5, disk.LinkOf(1, 3));
  links[0].source = LinkingStore::Handle(7);
  links[1].source = LinkingStore::Handle(2);
  links[2].handle = LinkingStore::Handle(2);
  EXPECT_THAT(disk.store->Link(links),
              ::testing::ElementsAre(testing::HasReason(v1::REASON_CHUNK_NOT_FOUND),
                                     testing::HasReason(v1::REASON_COPY_FAILED),
                                     testing::HasReason(v1::REASON_CHUNK_EXISTS), absl::OkStatus(),
                                     testing::HasReason(v1::REASON_CHUNK_EXISTS)));
  disk.expected[3] = disk.expected[1];
  disk.ExpectExactly();
}

TEST(LinksTest, AFileSystemThatRefusesLinksStaysHealthy) {
  LinkingStore disk;
  ASSERT_OK(disk.Put(1, kLinkedBytes));
  HookedFileSystem without_links(disk.fs, [] { return absl::OkStatus(); });
  ChunkStore store(without_links, disk.options);
  ASSERT_OK(RecoverChunks(store, nullptr));
  EXPECT_THAT(store.Link({disk.LinkOf(1, 2)}).front(), testing::HasReason(v1::REASON_COPY_FAILED));
  EXPECT_TRUE(store.healthy());
  EXPECT_EQ(store.Usage().incoming_bytes, 0u);
  EXPECT_OK(WriteChunk(store, LinkingStore::Handle(2), disk.expected[1]));
}

TEST(LinksTest, TheIndexCountsEachSharedFileOnce) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Rng rng(seed);
    ChunkIndex index;
    std::map<uint64_t, uint64_t> origins;  // by handle; handles up to 3 are their own
    for (int step = 0; step < 200; ++step) {
      const uint64_t handle = rng.Between(1, 9);
      const uint64_t origin = handle <= 3 ? handle : rng.Between(1, 3);
      if (rng.OneIn(4)) {
        index.SetState(ChunkHandle(handle), ReplicaState::kVerified);
      } else if (origins.erase(handle) > 0) {
        index.Erase(ChunkHandle(handle));
      } else {
        index.Insert(ChunkHandle(handle), {static_cast<uint32_t>(MiB(origin)), {}});
        if (handle > 3) index.SetOrigin(ChunkHandle(handle), ChunkHandle(origin));
        origins[handle] = origin;
      }
      std::set<uint64_t> files;
      uint64_t bytes = 0;
      for (const auto& [name, file] : origins) {
        if (files.insert(file).second) bytes += ChunkFileBytesOnDisk(MiB(file));
      }
      ASSERT_EQ(index.bytes_on_disk() - index.shared_bytes(), bytes) << "seed " << seed;
    }
  }
}

TEST(LinksTest, TheDocumentsIndexEntryIsWhatIsWritten) {
  const IndexedLink link{ChunkHandle(ShardId(9), 32), ChunkHandle(ShardId(3), 17)};
  EXPECT_EQ(testing::HexDump(EncodeIndexFrame(0, {link}).substr(kFrameHeaderBytes)),
            testing::HexExample("services/chunkserver/FORMATS.md", "link"));
}

}  // namespace
}  // namespace ballast::chunkserver
