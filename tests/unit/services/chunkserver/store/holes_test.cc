// SPDX-License-Identifier: Apache-2.0
// Deleted records become holes.
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/uuid.h"
#include "common/env/files/file_system.h"
#include "common/env/files/private_files.h"
#include "common/types/error.h"
#include "services/chunkserver/store/stored_index.h"
#include "tests/support/scaled.h"
#include "tests/unit/services/chunkserver/store/packed_fixture.h"

namespace ballast::chunkserver {
namespace {

struct PunchingStore : PackedStore {
  explicit PunchingStore(uint64_t container_bytes) : PackedStore(container_bytes) {
    options.packing.chunk_bytes_max = kPackBytesDefault;
    options.keeps_index = true;
  }

  absl::Status StartOn(FileSystem& disk, bool from_index) {
    compaction.reset();
    ++options.packing.seed;
    store = std::make_unique<ChunkStore>(disk, options);
    compaction = std::make_unique<Compaction>(*store);
    if (!from_index) return RecoverChunks(*store, nullptr).status();
    return RecoverFromIndex(*store, nullptr, [] { return true; }).status();
  }
};

// On the machine's file system, since the one in memory frees nothing. A container has 20 records.
class HolesTest : public ::testing::Test, public PunchingStore {
 protected:
  static constexpr uint64_t kLengthBytes = KiB(100);

  HolesTest() : PunchingStore(KiB(258)) {
    options.folder = JoinPath(::testing::TempDir(), "holes-" + MakeUuid());
  }
  ~HolesTest() override { EXPECT_OK(RemoveTree(disk_, options.folder)); }

  void SetUp() override {
    ASSERT_OK(FormatFolder(disk_, options.folder, kCluster, kServer));
    const std::string probe = JoinPath(options.folder, "probe");
    ASSERT_OK(WriteFileAtomically(disk_, probe, RandomBytes(kPunchedBytesMin * 2, 1)));
    disk_.Open(probe, OpenMode::kReadWrite).value()->ReleaseZeros(KiB(4), kPunchedBytesMin);
    if (AllocatedBytes(probe) != kPunchedBytesMin) GTEST_SKIP() << "needs holes of whole pages";
    ASSERT_OK(StartOn(disk_, /*from_index=*/true));
    for (uint64_t n = 1; n <= 36; ++n) ASSERT_OK(Put(n, kLengthBytes));
    containers_ = Containers();
    ASSERT_EQ(containers_.size(), 2u);
  }

  static uint64_t AllocatedBytes(const std::string& path) {
    struct stat info = {};
    EXPECT_EQ(stat(path.c_str(), &info), 0);
    return static_cast<uint64_t>(info.st_blocks) * 512;
  }
  std::vector<std::string> Containers() {
    const std::string folder = ContainersFolder(options.folder);
    std::vector<std::string> paths = *disk_.List(folder);
    for (std::string& path : paths) path = JoinPath(folder, path);
    return paths;
  }
  // As bundling does. The disk is busy at the first step, and idle later.
  void TrimAndCompact() {
    for (uint64_t n = 1; n <= 36; ++n) {
      if (n % 6 < 4) {
        ASSERT_OK(Delete(n));
      }
    }
    ASSERT_OK(Compact());
    ASSERT_OK(Compact());
  }

  FileSystem& disk_ = PosixFileSystem();
  std::vector<std::string> containers_;
};

TEST_F(HolesTest, TrimsAreFreedWithoutCopyingAndEveryStartKnowsIt) {
  TrimAndCompact();
  ASSERT_EQ(Containers(), containers_);
  const uint64_t allocated = AllocatedBytes(containers_[0]) + AllocatedBytes(containers_[1]);
  EXPECT_LE(allocated, 12 * kLengthBytes * 110 / 100);
  ASSERT_OK(store->stored_index().Save());
  EXPECT_EQ(store->Usage().chunk_bytes, allocated);
  options.capacity_bytes = 2 * allocated;  // less than the lengths of the files
  for (const bool from_index : {true, false}) {
    ASSERT_OK(StartOn(disk_, from_index));
    EXPECT_EQ(store->Usage().chunk_bytes, allocated) << from_index;
    EXPECT_OK(store->StartWrite(Handle(100), kLengthBytes));
    ExpectExactly();
    for (const auto& [sequence, data] : expected) EXPECT_OK(store->Verify(Handle(sequence)));
  }
  while (!expected.empty()) ASSERT_OK(Delete(expected.begin()->first));
  EXPECT_EQ(store->Usage().chunk_bytes, 0u);
}

TEST_F(HolesTest, ACopyWithoutHolesGetsThemBack) {
  TrimAndCompact();
  ASSERT_OK(store->stored_index().Save());
  const uint64_t before = store->Usage().chunk_bytes;
  for (const std::string& path : containers_) {
    ASSERT_OK(WriteFileAtomically(disk_, path, *ReadFile(disk_, path)));
  }
  ASSERT_OK(StartOn(disk_, /*from_index=*/true));
  RunAudit(*store);
  EXPECT_GT(store->Usage().chunk_bytes, 2 * before);
  ASSERT_OK(Compact());
  EXPECT_EQ(Containers(), containers_);
  EXPECT_EQ(store->Usage().chunk_bytes, before);
  ExpectExactly();
}

TEST_F(HolesTest, AReaderOfATrimmedReplicaIsNotToldOfDamage) {
  ASSERT_OK_AND_ASSIGN(const auto open, store->Open(Handle(2)));
  TrimAndCompact();
  std::string data(2 * kBlockBytes, '\0');
  EXPECT_EQ(ReasonOf(store->ReadBlocks(*open, 0, 2, data.data()).status()),
            v1::REASON_CHUNK_NOT_FOUND);
  ASSERT_OK(Put(2, kLengthBytes));
  EXPECT_OK(store->ReadBlocks(*open, 0, 2, data.data()));
  EXPECT_EQ(store->Usage().corrupt_count, 0u);
}

TEST_F(HolesTest, AHeldFileAndOneWithASecondNameKeepTheirData) {
  for (uint64_t n = 1; n <= 20; n += 2) ASSERT_OK(Delete(n));
  const std::string path = std::ranges::max(containers_, {}, AllocatedBytes);
  const std::string before = *ReadFile(disk_, path);
  const auto punch_changes_it = [&] {
    const ContainerKey key{kCluster, *ParseContainerName(path.substr(path.rfind('/') + 1))};
    EXPECT_OK(PunchHoles(disk_, options.folder, key, [](const auto&) { return false; }));
    return *ReadFile(disk_, path) != before;
  };
  files_are_held = true;
  EXPECT_FALSE(punch_changes_it());
  files_are_held = false;
  const std::string copy = JoinPath(options.folder, "copy");
  ASSERT_EQ(link(path.c_str(), copy.c_str()), 0);
  EXPECT_FALSE(punch_changes_it());
  ASSERT_OK(disk_.Remove(copy));
  EXPECT_TRUE(punch_changes_it());
}

TEST_F(HolesTest, AScanFindsTheRecordsBetweenHolesWithoutTheTrailer) {
  TrimAndCompact();
  for (const std::string& path : containers_) {
    ASSERT_OK(disk_.Open(path, OpenMode::kReadWrite).value()->Truncate(*disk_.FileSize(path) - 1));
  }
  ASSERT_OK(StartOn(disk_, /*from_index=*/false));
  ExpectExactly();
}

TEST(HolePlanTest, CopyingIsLeftForWhatHolesCannotFree) {
  const auto plan = [](const ContainerUsage& container, bool idle) {
    const CompactionLimits limits{.container_bytes = MiB(8),
                                  .room_bytes = GiB(1),
                                  .idle = idle,
                                  .credit_bytes = GiB(1),
                                  .has_headroom = true,
                                  .punches = true};
    return absl::StrCat(PlanHoles({container}, limits).empty() ? "" : "punch",
                        PlanCompaction({container}, limits).has_value() ? "copy" : "");
  };
  ContainerUsage container{
      .file_bytes = MiB(60), .live_bytes = MiB(20), .active = true, .holes = Holes::kOutdated};
  EXPECT_EQ(plan(container, /*idle=*/false), "");
  EXPECT_EQ(plan(container, /*idle=*/true), "punch");
  container.live_bytes = MiB(1);
  EXPECT_EQ(plan(container, /*idle=*/true), "copy") << "too little for a file of its own";
  container = {.file_bytes = MiB(60), .live_bytes = MiB(20), .indexed = true};
  EXPECT_EQ(plan(container, /*idle=*/false), "copy") << "holes have freed nothing";
  container.hole_bytes = MiB(40) - KiB(400);
  EXPECT_EQ(plan(container, /*idle=*/true), "");
  container.live_bytes = MiB(3);
  container.hole_bytes = MiB(57);
  EXPECT_EQ(plan(container, /*idle=*/false), "copy") << "it is mostly holes";
}

// Returns whether the work was interrupted. A killed process leaves unsynced marks, which the next one
// reads. Its holes must not outlast them.
bool CrashWhilePunching(uint64_t step, uint64_t seed, uint64_t& punches) {
  SCOPED_TRACE(absl::StrCat("step ", step, ", seed ", seed));
  Rng rng(step * 100 + seed);
  PunchingStore disk(KiB(200));
  CHECK_OK(disk.StartOn(disk.fs, /*from_index=*/true));
  const uint64_t length_bytes = KiB(seed % 2 == 0 ? 40 : 260);
  for (uint64_t n = 1; n <= 7; ++n) CHECK_OK(disk.Put(n, length_bytes));
  CHECK_OK(disk.store->stored_index().Save());
  bool loses_power = false;
  disk.fs.SetObserver([&](const std::string& what) {
    if (!absl::StartsWith(what, "punch ")) return;
    ++punches;
    if (loses_power) disk.fs.FailAfter(2);
  });
  std::set<uint64_t> deleted;
  const auto work = [&]() -> absl::Status {
    for (const uint64_t n : {1, 3}) {
      RETURN_IF_ERROR(disk.Delete(n));
      deleted.insert(n);
    }
    RETURN_IF_ERROR(disk.compaction->Step(disk.now).status());
    return disk.store->stored_index().Save();
  };
  disk.fs.FailAfter(step);
  work().IgnoreError();
  const bool interrupted = disk.fs.failed();
  if (seed / 2 % 2 == 0) {
    disk.fs.EndProcess();
    EXPECT_OK(disk.StartOn(disk.fs, rng.OneIn(2)));
    loses_power = true;
    disk.Compact().IgnoreError();
  }
  disk.fs.SetObserver(nullptr);
  disk.fs.Crash(&rng);
  EXPECT_OK(disk.StartOn(disk.fs, rng.OneIn(2)));
  disk.ExpectReadable();
  for (const auto& [handle, facts, place, verified_s] :
       disk.store->ListChunks(ChunkHandle(0), 100)) {
    EXPECT_FALSE(deleted.contains(handle.sequence())) << handle;
    EXPECT_OK(disk.store->Verify(handle)) << handle;
  }
  return interrupted;
}

TEST(HolesCrashTest, AfterACrashAtAnyStepEachChunkIsWholeOrDeleted) {
  SetLogLevel(LogLevel::kError);
  for (uint64_t seed = 0; seed < ::ballast::testing::Scaled(4, 40); ++seed) {
    uint64_t punches = 0;
    for (uint64_t step = 1; CrashWhilePunching(step, seed, punches) && !HasFailure();) ++step;
    EXPECT_GT(punches, 0u) << "seed " << seed;
  }
  SetLogLevel(LogLevel::kInfo);
}

}  // namespace
}  // namespace ballast::chunkserver
