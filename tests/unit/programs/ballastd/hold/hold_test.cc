// SPDX-License-Identifier: Apache-2.0
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <thread>

#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/uuid.h"
#include "common/env/files/private_files.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "programs/ballastd/hold/hold_files.h"
#include "services/chunkserver/core/container_format.h"
#include "services/chunkserver/store/server_identity.h"
#include "tests/support/status_matchers.h"

namespace {
thread_local std::vector<std::filesystem::path>* synced_files = nullptr;
}  // namespace

// A rollback uses the machine's file system, so its syncs are observed here.
extern "C" int fdatasync(int fd) {
  if (synced_files != nullptr) {
    synced_files->push_back(std::filesystem::read_symlink(absl::StrFormat("/proc/self/fd/%d", fd)));
  }
  return static_cast<int>(syscall(SYS_fdatasync, fd));
}

namespace ballast::hold {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr char kFormat1[] = R"(ballast file hold, format 1
origin 131 1798708800000000000 1798708800004000000
directories 2
saved 65536 mirror
kept 0 chunkserver/chunks/11/0003000000000011
kept 24664 chunkserver/containers/8899aabbccddeeff
crc32c 34e65486
)";

TEST(HoldManifestTest, FormatOneIsReadAndWritten) {
  ASSERT_OK_AND_ASSIGN(const Manifest manifest, DecodeManifest(kFormat1));
  EXPECT_EQ(manifest.directories, 2u);
  EXPECT_EQ(manifest.origin.inode, 131u);
  EXPECT_EQ(manifest.saved.at("mirror"), 65536u);
  EXPECT_EQ(manifest.kept.size(), 2u);
  EXPECT_EQ(EncodeManifest(manifest), kFormat1);
}

TEST(HoldManifestTest, RefusesTruncationAndPathsOutsideTheDirectory) {
  for (std::string text = kFormat1; !text.empty();) {
    text.pop_back();
    EXPECT_FALSE(DecodeManifest(text).ok());
  }
  for (const char* path : {"", "/a", "../a", "a/../.."}) {
    Manifest manifest;
    manifest.saved[path] = 1;
    EXPECT_FALSE(DecodeManifest(EncodeManifest(manifest)).ok()) << path;
  }
}

TEST(HoldRulesTest, TellsAnOriginalFromItsCopies) {
  EXPECT_EQ(JudgeOrigin({1, 5, 5}, {1, 5, 9}), Origin::kOriginal);  // after chown
  EXPECT_EQ(JudgeOrigin({1, 0, 5}, {2, 0, 5}), Origin::kOriginal);  // renumbered by a mount
  EXPECT_EQ(JudgeOrigin({1, 5, 5}, {1, 9, 9}), Origin::kCopy);      // the inode was reused
  EXPECT_EQ(JudgeOrigin({1, 5, 5}, {2, 0, 9}), Origin::kCopy);
  EXPECT_EQ(JudgeOrigin({1, 0, 5}, {1, 0, 9}), Origin::kUnknown);
}

TEST(HoldRulesTest, ChoosesTheNewestHoldThatAllDirectoriesHaveCompletely) {
  std::vector<FoundHold> holds(2, {.id = "", .directories = 2, .copied = 2});
  EXPECT_EQ(ChooseHold(holds, 2), &holds[1]);
  holds[1].missing_files = 1;
  EXPECT_EQ(ChooseHold(holds, 3), &holds[0]);
  holds[0].copied = 1;
  holds[1].continued = true;
  EXPECT_EQ(ChooseHold(holds, 2), nullptr);
  EXPECT_EQ(ChooseHold(holds, 1), &holds[0]);
  holds[1].chosen = true;
  EXPECT_EQ(ChooseHold(holds, 1), &holds[1]);
}

TEST(HoldRulesTest, AFullStoreIsHeldUntilDeletedDataIsInTheWay) {
  EXPECT_FALSE(IsShortOfSpace(GiB(100), GiB(1), 0));
  EXPECT_TRUE(IsShortOfSpace(GiB(100), GiB(1), MiB(1)));
  EXPECT_FALSE(IsShortOfSpace(GiB(100), GiB(10), GiB(50)));
  EXPECT_TRUE(IsShortOfSpace(GiB(100), MiB(1), 0));
}

constexpr char kChunk[] = "chunkserver/chunks/01/0000000000000001";
constexpr char kLaterChunk[] = "chunkserver/chunks/01/0000000000000101";
constexpr char kSealed[] = "chunkserver/containers/000000000000000a";
constexpr char kActive[] = "chunkserver/containers/000000000000000b";
constexpr char kStaged[] = "chunkserver/staging/new";

class HoldTest : public ::testing::Test {
 protected:
  HoldTest() { fs_.SetHeld(true); }
  ~HoldTest() override {
    fs_.SetHeld(false);
    EXPECT_OK(RemoveTree(PosixFileSystem(), disk_));
  }

  std::string At(const std::string& path) const { return JoinPath(disk_, path); }
  std::string OnDisk(const std::string& path) const {
    return ReadFile(PosixFileSystem(), At(path)).value_or("absent");
  }
  std::unique_ptr<File> Write(const std::string& path, const std::string& data, uint64_t at = 0) {
    EXPECT_OK(CreateDirectories(ParentPath(At(path))));
    std::unique_ptr<File> file = fs_.Open(At(path), OpenMode::kCreate).value();
    EXPECT_OK(file->WriteAt(at, data));
    return file;
  }

  const std::string disk_ = JoinPath(::testing::TempDir(), "hold-" + MakeUuid());
  const std::string name_ = HoldName(1);
  HoldingFileSystem fs_;
};

TEST_F(HoldTest, ARemovedChunkIsHiddenUntilTheHoldEnds) {
  Write(kChunk, "data");
  ASSERT_OK(fs_.Remove(At(kChunk)));
  fs_.RemoveHidden();
  EXPECT_EQ(OnDisk(kChunk), "data");
  EXPECT_EQ(fs_.HiddenBytes(disk_), 4u);
  EXPECT_FALSE(fs_.Exists(At(kChunk)).value());
  EXPECT_THAT(fs_.List(ParentPath(At(kChunk))).value(), IsEmpty());
  EXPECT_TRUE(absl::IsNotFound(fs_.Open(At(kChunk), OpenMode::kRead).status()));
  fs_.SetHeld(false);
  fs_.RemoveHidden();
  EXPECT_EQ(OnDisk(kChunk), "absent");
  EXPECT_EQ(fs_.HiddenBytes(disk_), 0u);
}

TEST_F(HoldTest, AChunkThatReturnsOutlivesTheHold) {
  Write(kChunk, "data");
  ASSERT_OK(fs_.Remove(At(kChunk)));
  Write(kStaged, "data");
  ASSERT_OK(fs_.RenameExclusive(At(kStaged), At(kChunk)));
  EXPECT_EQ(OnDisk(kStaged), "");
  fs_.SetHeld(false);
  fs_.RemoveHidden();
  EXPECT_EQ(OnDisk(kChunk), "data");
  EXPECT_EQ(OnDisk(kStaged), "absent");
}

TEST_F(HoldTest, OnlyAHoldThatLostItsProcessOnThisMachineWasInterrupted) {
  ASSERT_OK(CreateDirectories(disk_));
  ASSERT_OK_AND_ASSIGN(auto lock, MarkOpen(disk_, name_));
  EXPECT_FALSE(WasInterrupted(disk_, name_));
  lock.reset();
  EXPECT_TRUE(WasInterrupted(disk_, name_));
  ASSERT_OK(MarkEnded(disk_, name_));
  EXPECT_FALSE(WasInterrupted(disk_, name_));

  Write("hold-" + name_, "origin 131 1798708800000000000 1798708800004000000\n");
  std::filesystem::last_write_time(At("hold-" + name_),
                                   std::filesystem::last_write_time(disk_) - std::chrono::hours(1));
  EXPECT_FALSE(WasInterrupted(disk_, name_));  // restored from a backup
}

TEST_F(HoldTest, AWriterEndsAPauseThatTakesTooLong) {
  const auto look = [&](const std::set<std::string>&) {
    Write("mirror", "written");
    return absl::OkStatus();
  };
  EXPECT_TRUE(absl::IsDeadlineExceeded(
      fs_.Pause({disk_}, absl::Milliseconds(1), std::make_shared<ChangeRecord>(), look)));
  EXPECT_EQ(OnDisk("mirror"), "written");
}

TEST_F(HoldTest, SavesOneMomentWhileWritesContinue) {
  const auto first = Write("master/file", "000000000");
  const auto second = Write("shardctl/file", "000000000");
  std::atomic<bool> stop{false};
  std::thread writer([&] {
    for (int n = 0; !stop; ++n) {
      EXPECT_OK(first->WriteAt(0, absl::StrFormat("%09d", n)));
      EXPECT_OK(second->WriteAt(0, absl::StrFormat("%09d", n)));
    }
  });
  for (int round = 0; round < 5; ++round) {
    const absl::Status captured = Capture(fs_, {disk_}, name_);
    if (absl::IsDeadlineExceeded(captured)) continue;
    EXPECT_OK(captured);
    const std::string saved = JoinPath(kHoldsName, name_);
    EXPECT_THAT(
        std::stoi(OnDisk(saved + "/master/file")) - std::stoi(OnDisk(saved + "/shardctl/file")),
        ::testing::AnyOf(0, 1));
  }
  stop = true;
  writer.join();
}

TEST_F(HoldTest, ARollbackUndoesEveryKindOfChangeAlsoAfterAnInterruption) {
  constexpr char kTable[] = "master/log/snapshot/table-1";
  constexpr char kLabels[] = "chunkserver/labels/0001";
  constexpr uint64_t kRecords = chunkserver::kContainerPrefixBytes;
  Write(kTable, "end", MiB(9));
  for (const char* path : {kChunk, kLabels, "mirror", "security/sealing.key"}) Write(path, "old");
  Write(kSealed, "record", kRecords);
  const auto active = Write(kActive, "record and zeros", kRecords);
  std::map<std::string, std::string> before;
  for (const char* path : {kTable, kLabels, kChunk, kLaterChunk, kSealed, kActive, "mirror",
                           "security/sealing.key", "added-disks", "chunkserver/index"}) {
    before[path] = OnDisk(path);
  }
  ASSERT_OK(Capture(fs_, {disk_}, name_));
  ASSERT_OK(WriteActiveHolds(disk_, {name_}));

  Write(kSealed, "mark", chunkserver::kContainerHeaderBytes);
  ASSERT_OK(active->WriteAt(kRecords + 7, "second"));
  for (const char* path : {kTable, kChunk, kSealed}) ASSERT_OK(RemoveInSteps(fs_, At(path)));
  for (const char* path : {kLaterChunk, kLabels, "mirror", "security/sealing.key", "added-disks",
                           "chunkserver/index"}) {
    Write(path, "new", 3);
  }
  Write("after-hold/chunkserver", "in the way");
  EXPECT_FALSE(RollBack(disk_, name_).ok());
  EXPECT_THAT(ReadActiveHolds(disk_), ElementsAre(name_));
  ASSERT_OK(fs_.Remove(At("after-hold/chunkserver")));
  ASSERT_OK(RollBack(disk_, name_));

  for (const auto& [path, content] : before) EXPECT_TRUE(OnDisk(path) == content) << path;
  EXPECT_EQ(OnDisk("after-hold/security/sealing.key"), "oldnew");
  EXPECT_THAT(ReadActiveHolds(disk_), IsEmpty());
}

TEST_F(HoldTest, ARollbackBringsBackDeletedRecordsButNoHoles) {
  const std::string cluster_id = MakeUuid();
  ASSERT_OK(CreateDirectories(disk_));
  ASSERT_OK(
      chunkserver::FormatFolder(PosixFileSystem(), At("chunkserver"), cluster_id, MakeUuid()));
  const chunkserver::ContainerKey key{cluster_id, 0xa};
  const std::string data(KiB(40), 'x');
  std::string file = chunkserver::EncodeContainerPrefix(key);
  std::vector<chunkserver::ContainerRecord> records;
  for (const uint64_t handle : {1, 2}) {
    records.push_back({ChunkHandle(handle), static_cast<uint32_t>(file.size()),
                       static_cast<uint32_t>(data.size()), ComputeCrc32c(data)});
    chunkserver::AppendRecord(key, records.back(), data, file);
  }
  Write(kSealed, file + chunkserver::EncodeContainerIndex(key, records));
  Write(kSealed, chunkserver::EncodeMark(key, records[0]), chunkserver::MarkOffset(records[0]));
  Write(kSealed, std::string(KiB(40), '\0'), records[0].offset_bytes);
  const std::string before = OnDisk(kSealed);
  ASSERT_OK(Capture(fs_, {disk_}, name_));
  Write(kSealed, chunkserver::EncodeMark(key, records[1]), chunkserver::MarkOffset(records[1]));
  ASSERT_OK(RollBack(disk_, name_));
  EXPECT_TRUE(OnDisk(kSealed) == before);
}

TEST_F(HoldTest, ARollbackSyncsTheMarksThatAKilledOneHasCleared) {
  Write(kSealed, "record", chunkserver::kContainerPrefixBytes);
  ASSERT_OK(Capture(fs_, {disk_}, name_));
  Write(kSealed, "mark", chunkserver::kContainerHeaderBytes);
  Write(kSealed, std::string(4, '\0'), chunkserver::kContainerHeaderBytes);
  std::vector<std::filesystem::path> synced;
  synced_files = &synced;
  EXPECT_OK(RollBack(disk_, name_));
  synced_files = nullptr;
  EXPECT_THAT(synced, ::testing::Contains(std::filesystem::canonical(At(kSealed))));
}

}  // namespace
}  // namespace ballast::hold
