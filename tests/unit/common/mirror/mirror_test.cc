// SPDX-License-Identifier: Apache-2.0
#include <atomic>
#include <map>
#include <thread>

#include "absl/synchronization/notification.h"
#include "common/mirror/copy_check.h"
#include "common/mirror/mirrored_file_system.h"
#include "common/mirror/tree_copy.h"
#include "common/raft/storage/wire_bytes.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/common/mirror/mirrored_store.h"

namespace ballast::mirror {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class MirrorTest : public ::testing::Test, public MirroredStore {
 protected:
  using Image = std::map<std::string, std::string>;

  void SetUp() override {
    ASSERT_OK(Start(both_));
    Maintain(2);
    ASSERT_TRUE(Write(6) && Snapshot() && Write(6));
  }

  Image Save(const std::string& directory) {
    Image image;
    for (const std::string& path : fs.Files()) {
      if (!absl::StartsWith(path, directory)) continue;
      image[path.substr(directory.size())] = *ReadFile(fs, path);
    }
    return image;
  }

  void Restore(const std::string& directory, const Image& image) {
    Kill();
    for (const auto& [name, content] : Save(directory)) ASSERT_OK(fs.Remove(directory + name));
    for (const auto& [name, content] : image) {
      ASSERT_OK(WriteFileAtomically(fs, directory + name, content));
    }
  }

  void ExpectRefused(const Paths& disks, const std::string& reason) {
    Kill();
    const Image before = Save("/");
    EXPECT_THAT(Start(disks).ToString(), HasSubstr(reason));
    EXPECT_TRUE(Save("/") == before) << "a refused start changed a disk";
  }

  void ExpectRebuilt(const std::string& disk) {
    ASSERT_OK(Start(both_));
    Maintain(2);
    EXPECT_EQ(Members(), both_);
    EXPECT_OK(Start({disk}));
  }

  std::string LastSegment(const std::string& disk) {
    return disk + "/master/" + ListSegments(fs, disk + "/master").back();
  }

  std::string ImageFile() {
    return "/master/log/snapshot/" + fs.List("/a/master/log/snapshot")->front();
  }

  DiskSet BothDisks(absl::Duration timeout) {
    const Record record = ReadRecord(fs, "/a")->record;
    return DiskSet(
        fs, {{"/a", Role::kMember, {}, record.epoch}, {"/b", Role::kMember, {}, record.epoch}},
        record, 99, timeout);
  }

  const Paths both_ = {"/a", "/b"};
};

TEST_F(MirrorTest, FilesThatEveryCopyLacksAreReportedWithTheRemedy) {
  Kill();
  const Image whole = Save("/");
  for (const char* service : kServices) {
    for (const char* part : {"/", "/identity", "/log/", "/log/wal/"}) {
      SCOPED_TRACE(absl::StrCat(service, part));
      Restore("/", whole);
      for (const std::string& disk : both_) Restore(absl::StrCat(disk, "/", service, part), {});
      EXPECT_THAT(Start(both_).ToString(),
                  ::testing::AllOf(HasSubstr("no disk has an intact copy of the metadata"),
                                   HasSubstr("'ballast restore --force'")));
    }
  }
}

TEST_F(MirrorTest, RepairsAnyFileThatIsDamagedCutOrMissing) {
  const Image intact = Save("/");
  for (const auto& [name, content] : intact) {
    for (size_t damage = 0; damage < 6 && !content.empty(); ++damage) {
      const std::string path = "/" + name;
      SCOPED_TRACE(absl::StrCat(path, ", damage ", damage));
      Restore("/", intact);
      ASSERT_OK(damage == 5   ? fs.Remove(path)
                : damage == 4 ? WriteFileAtomically(fs, path, content.substr(0, content.size() / 8))
                              : fs.FlipBit(path, content.size() * damage / 4, 3));
      ExpectRebuilt(path.substr(0, 2));
    }
  }
}

TEST_F(MirrorTest, CombinesTheIntactRecordsOfTwoDamagedLogs) {
  const size_t last_write = ReadFile(fs, LastSegment("/a"))->find_last_not_of('\0');
  ASSERT_OK(fs.FlipBit(LastSegment("/a"), last_write, 0));
  ASSERT_OK(fs.FlipBit(LastSegment("/b"), 100, 0));
  ExpectRebuilt("/a");
}

TEST_F(MirrorTest, CombinesTheIntactBlocksOfTwoDamagedFiles) {
  std::string content(3 * kRepairBlockBytes, 'x');
  PutU32(&content, ComputeCrc32c(content).value);
  ASSERT_OK(
      WriteFileAtomically(mirror->file_system(), mirror->root() + "/master/registry", content));
  ASSERT_OK(fs.FlipBit("/a/master/registry", 1, 0));
  ASSERT_OK(fs.FlipBit("/b/master/registry", 2 * kRepairBlockBytes, 0));
  ASSERT_OK(Start(both_));
  EXPECT_EQ(*ReadFile(fs, "/a/master/registry"), content);
  EXPECT_EQ(*ReadFile(fs, "/b/master/registry"), content);
}

TEST_F(MirrorTest, RefusesARecordThatIsDamagedInEveryCopy) {
  for (const std::string& disk : both_) ASSERT_OK(fs.FlipBit(LastSegment(disk), 100, 0));
  ExpectRefused(both_, "damaged in every copy");
}

TEST_F(MirrorTest, ADamagedCopyAloneDoesNotMakeTheIntactOneStale) {
  ASSERT_OK(fs.FlipBit("/a" + ImageFile(), 0, 0));
  ExpectRefused({"/a"}, "no intact snapshot");
  ExpectRebuilt("/a");
}

TEST_F(MirrorTest, ContinuesWithoutACopyThatCannotBeRead) {
  fs.FailReads("/a/master/log/wal/");
  ASSERT_OK(Start(both_));
  EXPECT_THAT(Members(), ElementsAre("/b"));
}

TEST_F(MirrorTest, AScrubRepairsDamageThatTheCacheHides) {
  ASSERT_OK(fs.FlipBitOnDevice("/a" + ImageFile(), 0, 0));
  ASSERT_OK(fs.FlipBitOnDevice(LastSegment("/a"), 100, 0));
  mirror->Scrub();
  ASSERT_TRUE(Write());
  Kill();
  fs.Crash(nullptr);
  EXPECT_OK(Start({"/a"}));
}

TEST_F(MirrorTest, ReportsCopiesThatEachTookWritesAndChangesNeither) {
  for (const std::string& disk : both_) {
    acknowledged.clear();
    ASSERT_OK(Start({disk}));
    ASSERT_TRUE(Write());
  }
  ExpectRefused(both_, "/a and on /b has diverged");
  EXPECT_OK(Start({"/b"}));
}

TEST_F(MirrorTest, ReportsAStaleCopyThatASeparateProgramWroteTo) {
  ASSERT_OK(Start({"/a"}));
  ASSERT_OK(StartWithoutMirror("/b"));
  ExpectRefused(both_, "has diverged");
}

TEST_F(MirrorTest, AWitnessExposesAStaleCopy) {
  ASSERT_OK(Start({"/b", "/c", "/d"}));
  Maintain(2);
  ExpectRefused({"/a", "/d"}, "/a is out of date according to /d; it was last stored on /b, /c");
}

TEST_F(MirrorTest, AnImageOfARunningDiskLosesToTheNewerCopy) {
  for (const bool trimmed : {false, true}) {
    ASSERT_OK(Start(both_));
    Maintain(2);
    const Image image = Save("/a");
    ASSERT_TRUE(Write(9) && (!trimmed || Snapshot()) && Write());
    Restore("/a", image);
    ExpectRebuilt("/a");
  }
}

TEST_F(MirrorTest, AnImageOfARunningDiskThatWasStartedAloneHasDiverged) {
  const Image image = Save("/a");
  ASSERT_TRUE(Write(2));
  Restore("/a", image);
  acknowledged.clear();
  ASSERT_OK(Start({"/a"}));
  ASSERT_TRUE(Write(9));
  ExpectRefused(both_, "has diverged");
}

TEST_F(MirrorTest, ANewerCopyThatLostItsRecordIsNotOverwritten) {
  ASSERT_OK(Start({"/b"}));
  ASSERT_TRUE(Write());
  ASSERT_OK(fs.Remove("/b/mirror"));
  ExpectRefused(both_, "has diverged");
}

TEST_F(MirrorTest, ADiskThatReturnsGetsANewCopy) {
  fs.Vanish("/a", /*leaves_mount_point=*/true);
  for (int i = 0; i < 5; ++i) Maintain(2);
  ASSERT_TRUE(Write());
  EXPECT_THAT(Members(), ElementsAre("/b"));
  EXPECT_TRUE(fs.List("/a")->empty());
  fs.Return();
  for (int i = 0; i < 5; ++i) Maintain(2);
  ASSERT_TRUE(Write());
  EXPECT_OK(Start({"/a"}));
}

TEST_F(MirrorTest, AcknowledgesNothingWhenTheLastCopyHasVanished) {
  ASSERT_OK(Start({"/a"}));
  fs.Vanish("/a", /*leaves_mount_point=*/false);
  EXPECT_FALSE(Write());
}

TEST_F(MirrorTest, ANewCopyHasWhatWasWrittenWhileItWasMade) {
  ASSERT_OK(Start({"/a", "/c"}));
  absl::Mutex& gate = static_cast<MirroredFileSystem&>(mirror->file_system()).gate();
  int writes = 0;
  fs.SetObserver([&](const std::string& what) {
    if (!absl::StrContains(what, " /c/master/") || !gate.TryLock()) return;
    gate.Unlock();
    EXPECT_TRUE(Write() && (++writes % 16 != 0 || Snapshot()));
  });
  Maintain(2);
  fs.SetObserver(nullptr);
  EXPECT_GT(writes, 16);
  EXPECT_TRUE(Save("/a/master") == Save("/c/master"));
  EXPECT_OK(Start({"/c"}));
}

TEST_F(MirrorTest, CopiesMoveWhileAnotherThreadWrites) {
  const Paths all = {"/a", "/b", "/c"};
  ASSERT_OK(Start(all, absl::Minutes(10)));
  std::atomic<bool> done{false};
  std::thread mover([&] {
    for (size_t i = 0; i < 12; ++i) Maintain(2, {{all[i % 3], Intent::kAvoid}});
    done = true;
  });
  while (!done && !HasFailure()) EXPECT_TRUE(Write(9) && Snapshot());
  mover.join();
  EXPECT_EQ(Members(), both_);
  EXPECT_OK(Start({"/b"}));
}

TEST_F(MirrorTest, ARestoredCopyDoesNotLoseToADiskThatWasLeftOut) {
  for (const char* name : {"/a/mirror", "/a/master/mirrored"}) ASSERT_OK(fs.Remove(name));
  ExpectRefused(both_, "has diverged");
}

TEST_F(MirrorTest, AnUnreadableCopyIsNotTakenForAnEmptyDisk) {
  ASSERT_OK(fs.Remove("/a/mirror"));
  const Image before = Save("/a");
  fs.FailReads("/a/");
  ASSERT_OK(Start(both_));
  fs.FailReads("");
  for (int i = 0; i < 5; ++i) Maintain(2);
  EXPECT_TRUE(Save("/a") == before);
}

TEST_F(MirrorTest, ADamagedLastCopyIsReportedAndReplacesNothingUntilASnapshotHealsIt) {
  ASSERT_OK(fs.FlipBit("/a" + ImageFile(), 0, 0));
  fs.FailSyncs("/b/");
  ASSERT_TRUE(Write());
  fs.FailSyncs("");
  const Image stale = Save("/b");
  for (int i = 0; i < 5; ++i) Maintain(2);
  EXPECT_TRUE(Save("/b") == stale);
  EXPECT_THAT(mirror->states()[0].problem.ToString(), HasSubstr("ballast backup"));
  ASSERT_TRUE(Snapshot());
  for (int i = 0; i < 65; ++i) Maintain(2);
  EXPECT_OK(mirror->states()[0].problem);
  EXPECT_OK(Start({"/b"}));
}

TEST_F(MirrorTest, WaitsForFileDescriptorsInsteadOfDroppingADisk) {
  DiskSet disks = BothDisks(absl::Minutes(10));
  int refusals = 2;
  const auto job = [&](size_t disk) {
    return disk == 0 && refusals-- > 0 ? absl::UnavailableError("") : absl::OkStatus();
  };
  EXPECT_OK(disks.RunOnMembers(job, Agreement::kStrict));
  EXPECT_THAT(disks.members(), ElementsAre(0, 1));
}

TEST_F(MirrorTest, MaintenanceAbandonsACallThatHangs) {
  absl::Notification released;
  {
    DiskSet disks = BothDisks(absl::Milliseconds(30));
    fs.SetObserver([&](const std::string&) { released.WaitForNotification(); });
    EXPECT_TRUE(absl::IsDeadlineExceeded(MakeTimedFileSystem(disks)->SyncDir("/a/master")));
    EXPECT_THAT(disks.members(), ElementsAre(1));
    released.Notify();
  }
  fs.SetObserver(nullptr);
}

TEST_F(MirrorTest, DropsADiskThatHangs) {
  absl::Notification released;
  const Record record = ReadRecord(fs, "/a")->record;
  DiskSet disks = BothDisks(absl::Milliseconds(30));
  EXPECT_OK(disks.RunOnMembers(
      [&](size_t disk) {
        if (disk == 0) released.WaitForNotification();
        return absl::OkStatus();
      },
      Agreement::kStrict));
  EXPECT_THAT(disks.members(), ElementsAre(1));
  EXPECT_NE(ReadRecord(fs, "/b")->record.epoch, record.epoch);
  released.Notify();
}

TEST_F(MirrorTest, ADiskThatIsAddedWhileItRunsGetsACopy) {
  ASSERT_OK(mirror->AddDisk("/c"));
  ASSERT_OK(mirror->AddDisk("/c"));
  Maintain(3);
  EXPECT_THAT(Members(), ElementsAre("/a", "/b", "/c"));
  ASSERT_TRUE(Write(3));
  EXPECT_OK(Start({"/c"}));
}

TEST_F(MirrorTest, AnEmptiedMemberIsUsedAgainOnlyWhenItIsAdded) {
  ASSERT_OK(RemoveCopy(fs, "/b"));
  ASSERT_OK(fs.Remove("/b/mirror"));
  for (int round = 0; round < 10; ++round) Maintain(2);
  EXPECT_THAT(Members(), ElementsAre("/a"));
  ASSERT_OK(mirror->AddDisk("/b"));
  Maintain(2);
  EXPECT_EQ(Members(), both_);
  ASSERT_TRUE(Write(3));
  EXPECT_OK(Start({"/b"}));
}

TEST_F(MirrorTest, ADivergedDiskIsNotAddedAndStaysAsItIs) {
  const std::vector<uint64_t> common = acknowledged;
  ASSERT_OK(Start({"/b"}));
  ASSERT_TRUE(Write(2));
  acknowledged = common;
  ASSERT_OK(Start({"/a"}));
  ASSERT_TRUE(Write(2));
  const Image before = Save("/b");
  EXPECT_THAT(mirror->CheckAddable("/b").ToString(), HasSubstr("diverged"));
  EXPECT_THAT(mirror->AddDisk("/b").ToString(), HasSubstr("diverged"));
  Maintain(2);
  EXPECT_TRUE(Save("/b") == before);
}

// The offset, if `operation` writes to the record of /a.
std::optional<size_t> RecordWriteOffset(const std::string& operation) {
  if (!absl::StartsWith(operation, "write /a/mirror ")) return std::nullopt;
  return absl::StartsWith(operation, "write /a/mirror 0+") ? 0 : kSlotBytes;
}

// A power loss can tear every unsynced write, so only one slot may have any.
TEST(MirrorRecordTest, ASlotIsOverwrittenOnlyWhenTheOtherIsDurable) {
  const auto record = [](uint64_t epoch) {
    return Record{.epoch = epoch, .history = {{.id = epoch}}, .places = {}};
  };
  for (uint64_t point = 1;; ++point) {
    SCOPED_TRACE(absl::StrCat("kill at operation ", point));
    testing::MemFileSystem fs;
    ASSERT_OK(EnsureDirectory(fs, "/a"));
    ASSERT_OK(WriteRecord(fs, "/a", record(1)));
    fs.FailAfter(point);
    if (WriteRecord(fs, "/a", record(3)).ok()) break;
    fs.EndProcess();
    int writes = 0;
    fs.SetObserver([&](const std::string& operation) {
      const std::optional<size_t> offset = RecordWriteOffset(operation);
      if (!offset.has_value()) return;
      ++writes;
      const size_t other = kSlotBytes - *offset;
      EXPECT_TRUE(fs.DurableContent("/a/mirror").value().substr(other, kSlotBytes) ==
                  ReadFile(fs, "/a/mirror").value().substr(other, kSlotBytes));
    });
    ASSERT_OK(WriteRecord(fs, "/a", record(5)));
    EXPECT_EQ(writes, 2);
  }
}

// After a failed sync the cache has bytes that the device lacks, and a later sync skips them.
TEST(MirrorRecordTest, ASlotThatIsOnlyCachedDoesNotCountAsIntact) {
  MirroredStore store;
  ASSERT_OK(store.Start({"/a", "/b"}));
  store.Maintain(1, {{"/b", Intent::kVacate}});
  ASSERT_EQ(store.Members(), Paths{"/a"});
  ASSERT_TRUE(store.Write());
  store.Kill();
  ASSERT_OK(store.fs.FlipBitOnDevice("/a/mirror", 20, 0));
  std::optional<size_t> torn;
  store.fs.SetObserver([&](const std::string& operation) {
    if (torn.has_value()) return;
    torn = RecordWriteOffset(operation);
    if (torn.has_value()) store.fs.FailAfter(1);
  });
  ASSERT_FALSE(store.Start({"/a", "/b"}).ok());
  store.fs.SetObserver(nullptr);
  store.fs.Crash(nullptr);
  ASSERT_TRUE(torn.has_value());
  ASSERT_OK(store.fs.FlipBit("/a/mirror", *torn + 20, 1));
  EXPECT_OK(store.Start({"/a", "/b"}));
}

}  // namespace
}  // namespace ballast::mirror
