// SPDX-License-Identifier: Apache-2.0
// New and moved records are in separate containers.
#include <deque>
#include <iostream>
#include <set>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "services/chunkserver/store/stored_index.h"
#include "tests/support/scaled.h"
#include "tests/unit/services/chunkserver/store/packed_fixture.h"

namespace ballast::chunkserver {
namespace {

// Has four active containers. Chunks 1 and 2 have been moved, and 7 and 8 are new. Even ones are large.
struct FourLanes : PackedStore {
  explicit FourLanes(bool keeps_index) : PackedStore(KiB(256)) {
    options.packing.chunk_bytes_max = kPackBytesDefault;
    options.keeps_index = keeps_index;
    CHECK_OK(Restart());
    CHECK_OK(PutBoth(1, 6));
    CHECK_OK(DeleteRange(3, 6));
    CHECK_OK(CompactWhenIdle());
    CHECK_OK(PutBoth(7, 8));
    CHECK_OK(store->stored_index().Save());
  }

  absl::Status Restart() {
    compaction.reset();
    ++options.packing.seed;
    store = std::make_unique<ChunkStore>(fs, options);
    compaction = std::make_unique<Compaction>(*store);
    return RecoverFromIndex(*store, nullptr, [] { return true; }).status();
  }
  absl::Status PutBoth(uint64_t first, uint64_t last) {
    for (uint64_t n = first; n <= last; ++n) RETURN_IF_ERROR(Put(n, KiB(n % 2 == 0 ? 65 : 32)));
    return absl::OkStatus();
  }
  absl::Status DeleteRange(uint64_t first, uint64_t last) {
    for (uint64_t n = first; n <= last; ++n) {
      RETURN_IF_ERROR(Delete(n));
      deleted.insert(n);
    }
    return absl::OkStatus();
  }
  absl::Status AppendToAll() {
    RETURN_IF_ERROR(PutBoth(9, 12));
    RETURN_IF_ERROR(DeleteRange(7, 10));
    return CompactWhenIdle();
  }
  // A busy disk leaves its active containers to fill.
  absl::Status CompactWhenIdle() {
    RETURN_IF_ERROR(Compact());
    return Compact();
  }
  uint32_t ContainerOf(uint64_t n) { return store->PlaceOf(Handle(n)).container; }

  std::set<uint64_t> deleted;
};

TEST(ContainerLanesTest, NewAndMovedRecordsShareNoContainer) {
  FourLanes disk(/*keeps_index=*/false);
  EXPECT_THAT(disk.FilesIn("containers"), ::testing::SizeIs(4));
  const uint32_t small = disk.ContainerOf(1);
  const uint32_t large = disk.ContainerOf(2);
  ASSERT_OK(disk.AppendToAll());
  EXPECT_EQ(disk.ContainerOf(11), small);
  EXPECT_EQ(disk.ContainerOf(12), large);

  // The removal of an active container leaves those of the other lanes active.
  ASSERT_OK(disk.PutBoth(13, 14));
  ASSERT_OK(disk.DeleteRange(1, 2));
  ASSERT_OK(disk.DeleteRange(11, 12));
  ASSERT_OK(disk.PutBoth(15, 16));
  EXPECT_THAT(disk.FilesIn("containers"), ::testing::SizeIs(2));
  disk.ExpectExactly();
}

// Returns whether the work was interrupted.
bool CrashWithFourLanes(uint64_t step, uint64_t variant) {
  SCOPED_TRACE(absl::StrCat("step ", step, ", variant ", variant));
  FourLanes disk(/*keeps_index=*/variant % 2 == 0);
  disk.fs.FailAfter(step);
  disk.AppendToAll().IgnoreError();
  const bool interrupted = disk.fs.failed();
  Rng rng(step);
  disk.fs.Crash(variant < 2 ? nullptr : &rng);
  EXPECT_OK(disk.Restart());
  disk.ExpectReadable();
  for (const auto& [handle, facts, place, verified_s] :
       disk.store->ListChunks(ChunkHandle(0), 100)) {
    EXPECT_FALSE(disk.deleted.contains(handle.sequence())) << handle;
    EXPECT_OK(disk.Delete(handle.sequence()));
  }
  disk.fs.Crash(&rng);
  EXPECT_OK(disk.Start());
  EXPECT_EQ(disk.store->Usage().chunk_count, 0u) << "a second copy was left";
  return interrupted;
}

TEST(ContainerLanesTest, ACrashAtAnyStepWithAllLanesActiveLosesNothing) {
  SetLogLevel(LogLevel::kError);
  for (uint64_t variant = 0; variant < 4; ++variant) {
    const uint64_t stride = ::ballast::testing::Scaled(4, 1);
    uint64_t step = 1 + variant % stride;
    while (CrashWithFourLanes(step, variant) && !HasFailure()) step += stride;
    EXPECT_GT(step, 30u);
  }
  SetLogLevel(LogLevel::kInfo);
}

TEST(ContainerLanesTest, ASmallDiskHasSmallContainers) {
  for (const auto& [capacity, containers] :
       {std::pair(MiB(64), 3u), {MiB(768), 2u}, {GiB(2), 1u}}) {
    PackedStore disk(kContainerBytesMax);
    disk.fs.SetSpace(capacity);
    for (uint64_t n = 1; n <= 80; ++n) ASSERT_OK(disk.Put(n, KiB(64)));
    EXPECT_EQ(disk.FilesIn("containers").size(), containers) << capacity;
  }
}

// One disk of a store of 4+2 bundles: 85 % full, with 1/16 left free. An overwrite adds eleven records.
// Three replace old ones, and eight are replicas that are trimmed after three seconds. No write may fail.
double BytesCopiedPerClientByte(uint64_t capacity, const std::vector<uint64_t>& sizes,
                                int overwrites) {
  PackedStore disk(capacity / 64);
  disk.options.packing.chunk_bytes_max = kPackBytesDefault;
  disk.options.free_bytes_min = capacity / 16;
  disk.fs.SetSpace(capacity);
  CHECK_OK(disk.Start());
  Rng rng(1);
  const std::string data = RandomBytes(MiB(1), 1);
  uint64_t sequence = 0;
  const auto put = [&](uint64_t bytes) {
    EXPECT_OK(
        WriteChunk(*disk.store, PackedStore::Handle(++sequence), {data.data(), bytes}, bytes));
    return sequence;
  };
  std::map<uint64_t, std::vector<uint64_t>> lasting;  // by size
  while (disk.DiskBytes() < capacity * 85 / 100) {
    const uint64_t bytes = sizes[rng.Below(sizes.size())];
    lasting[bytes].push_back(put(bytes));
  }
  std::deque<uint64_t> surplus;
  uint64_t client_bytes = 0;
  uint64_t copied_bytes = 0;
  for (int i = 0; i < overwrites; ++i) {
    if (i == overwrites / 2) client_bytes = copied_bytes = 0;  // garbage has built up
    for (int record = 0; record < 11; ++record) {
      const uint64_t bytes = sizes[rng.Below(sizes.size())];
      client_bytes += bytes / 11;
      if (record % 4 == 0) {
        std::vector<uint64_t>& old = lasting[bytes];
        EXPECT_OK(disk.Delete(std::exchange(old[rng.Below(old.size())], put(bytes))));
      } else {
        surplus.push_back(put(bytes));
      }
    }
    for (; surplus.size() > 48; surplus.pop_front()) EXPECT_OK(disk.Delete(surplus.front()));
    disk.now = disk.now + absl::Milliseconds(500);
    disk.fs.SetObserver([&](const std::string& what) {
      if (absl::StartsWith(what, "write "))
        copied_bytes += std::stoul(what.substr(what.rfind('+')));
    });
    while (disk.compaction->Step(disk.now).value() > 0) {
    }
    disk.fs.SetObserver(nullptr);
  }
  const double ratio = static_cast<double>(copied_bytes) / static_cast<double>(client_bytes);
  std::cout << ratio << " bytes copied per client byte\n";
  return ratio;
}

// The worst case: garbage is spread evenly over containers of many records.
TEST(ContainerLanesTest, OverwritesOfBundlesOnAFullDiskCopyABoundedAmount) {
  EXPECT_LT(BytesCopiedPerClientByte(MiB(32), {KiB(16)}, 200), 70);
}

TEST(ContainerLanesTest, OverwritesOfMixedSizesCopyLess) {
  if (::ballast::testing::Scaled(0, 1) == 0) GTEST_SKIP() << "needs ./dev test --full";
  EXPECT_LT(
      BytesCopiedPerClientByte(
          MiB(512), {KiB(16), KiB(16), KiB(100), KiB(100), KiB(100), KiB(500), KiB(900)}, 400),
      15);
}

}  // namespace
}  // namespace ballast::chunkserver
