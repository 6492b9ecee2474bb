// SPDX-License-Identifier: Apache-2.0
// A stale copy stays, and can be started, until its replacement is complete.
#include <utility>

#include "absl/strings/match.h"
#include "common/base/byte_units.h"
#include "common/mirror/layout.h"
#include "common/mirror/mirror.h"
#include "common/mirror/tree_copy.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/common/mirror/crash_points.h"
#include "tests/unit/common/mirror/mirrored_store.h"

namespace ballast::mirror {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// The controller's log does not run here, so nothing deletes this as unused.
constexpr char kTable[] = "/shardctl/log/snapshot/table-1";

class StaleCopyTest : public ::testing::Test {
 protected:
  // Leaves /b stale and out of use.
  void Stall(MirroredStore& store) {
    ASSERT_OK(store.Start(both_));
    store.Maintain(2);
    ASSERT_OK(
        WriteFileAtomically(store.mirror->file_system(), store.mirror->root() + kTable, table_));
    ASSERT_TRUE(store.Write(3) && store.Snapshot() && store.Write(6));
    before_stall_ = store.acknowledged;
    store.fs.FailSyncs("/b/");
    ASSERT_TRUE(store.Write(3));
    store.fs.FailSyncs("");
    ASSERT_THAT(store.Members(), ElementsAre("/a"));
  }

  static void Rounds(MirroredStore& store) {
    for (int round = 0; round < 3; ++round) store.Maintain(2);
  }

  static void LeaveFree(MirroredStore& store, uint64_t bytes) {
    const SpaceInfo space = *store.fs.Space("/");
    store.fs.SetSpace(space.capacity_bytes - space.free_bytes + bytes);
  }

  void ExpectOldDataOnB(MirroredStore& store) {
    store.acknowledged = before_stall_;
    ASSERT_OK(store.StartEvenIfStale({"/b"}));
    EXPECT_TRUE(ReadFile(store.fs, absl::StrCat("/b", kTable)).value_or("") == table_);
    EXPECT_FALSE(*store.fs.Exists("/b/master/next") || *store.fs.Exists("/b/master/stale"));
    EXPECT_TRUE(store.Write());
  }

  // /b is back, and has no space for a table that is new.
  void StallWithoutSpace() {
    table_.assign(MiB(1), 't');
    Stall(store_);
    ASSERT_OK(store_.fs.Rename(absl::StrCat("/a", kTable), absl::StrCat("/a", kTable, "0")));
    LeaveFree(store_, KiB(512));
    Rounds(store_);
    ASSERT_THAT(store_.Members(), ElementsAre("/a"));
  }

  // The page cache keeps the intact bytes.
  void DamageImagesOnDevice(const std::string& disk) {
    for (const std::string& path : store_.fs.Files()) {
      if (path.starts_with(disk + "/master/log/snapshot/image-"))
        store_.fs.FlipBitOnDevice(path, 0, 0).IgnoreError();  // some are empty
    }
  }

  const Paths both_ = {"/a", "/b"};
  std::string table_ = "a table";
  std::vector<uint64_t> before_stall_;
  MirroredStore store_;
};

TEST_F(StaleCopyTest, AMoveReadsTheNewCopyBeforeItRemovesTheOldOne) {
  ASSERT_OK(store_.Start(both_));
  ASSERT_TRUE(store_.Write(3) && store_.Snapshot());
  bool damaged = false;
  store_.fs.SetObserver([&](const std::string& what) {
    if (absl::StrContains(what, "/b/master/identity") && !std::exchange(damaged, true))
      DamageImagesOnDevice("/b");
  });
  store_.Maintain(1, {{"/a", Intent::kVacate}});
  store_.fs.SetObserver(nullptr);
  ASSERT_TRUE(damaged);
  EXPECT_THAT(store_.Members(), ElementsAre("/b"));
  store_.Kill();
  store_.fs.Crash(nullptr);
  EXPECT_OK(store_.Start(both_));
}

TEST_F(StaleCopyTest, ACachedReadJustifiesNoRemoval) {
  StallWithoutSpace();
  DamageImagesOnDevice("/a");
  store_.Maintain(1, {{"/b", Intent::kVacate}});
  EXPECT_TRUE(*store_.fs.Exists("/b/master/stale"));
}

TEST_F(StaleCopyTest, ACachedIdentityJustifiesNoRemoval) {
  StallWithoutSpace();
  ASSERT_OK(store_.fs.FlipBitOnDevice("/a/master/identity", 0, 0));
  store_.Maintain(1, {{"/b", Intent::kVacate}});
  EXPECT_TRUE(*store_.fs.Exists("/b/master/stale"));
}

TEST_F(StaleCopyTest, TheMarkerHasTheDocumentedForm) {
  StallWithoutSpace();
  EXPECT_THAT(ReadFile(store_.fs, "/b/master/stale").value_or(""),
              ::testing::MatchesRegex("[0-9a-f]{16}\n"));
}

TEST_F(StaleCopyTest, SurvivesACrashAndTheLossOfTheSourceAtEveryStep) {
  const Action restart = [&](MirroredStore& store) {
    if (store.Start(both_).ok()) Rounds(store);
  };
  for (const Action& work : {Action(Rounds), restart}) {
    ForEveryCrash([&](MirroredStore& store) { Stall(store); }, work,
                  [&](MirroredStore& store) { ExpectOldDataOnB(store); });
  }
}

TEST_F(StaleCopyTest, SurvivesEveryStepOfARescueFromDisksThatCannotBeWritten) {
  const Paths all = {"/a", "/b", "/d/a"};
  ForEveryCrash(
      [&](MirroredStore& store) {
        Stall(store);
        ASSERT_OK(EnsureDirectory(store.fs, "/d/a"));
        ASSERT_OK(store.Start({"/a", "/d/a"}));
        store.Maintain(2);
        store.fs.FailSyncs("/a/");  // both current copies
      },
      [&](MirroredStore& store) {
        if (!store.Start(all).ok() && store.fs.failed()) return;
        ASSERT_NE(store.mirror, nullptr);
        EXPECT_THAT(store.Members(), ElementsAre("/b"));
      },
      [&](MirroredStore& store) { ExpectOldDataOnB(store); });
}

TEST_F(StaleCopyTest, IsNotReplacedByTheCopyOfASourceThatLosesAFile) {
  Stall(store_);
  for (const std::string& lost : store_.fs.Files()) {
    if (!absl::StartsWith(lost, "/a/master/")) continue;
    SCOPED_TRACE(lost);
    MirroredStore store;
    Stall(store);
    const std::vector<uint64_t> all = store.acknowledged;
    bool removed = false;
    store.fs.SetObserver([&](const std::string& operation) {
      if (!absl::StrContains(operation, "/b/master/next") || std::exchange(removed, true)) return;
      EXPECT_OK(store.fs.Remove(lost));
    });
    Rounds(store);
    store.fs.SetObserver(nullptr);
    ASSERT_TRUE(removed);
    if (store.Members().back() == "/b") before_stall_ = all;
    ExpectOldDataOnB(store);
  }
}

TEST_F(StaleCopyTest, SharesIdenticalTablesWithItsReplacement) {
  table_.assign(MiB(1), 't');
  Stall(store_);
  LeaveFree(store_, KiB(512));
  Rounds(store_);
  EXPECT_EQ(store_.Members(), both_);
  before_stall_ = store_.acknowledged;
  ExpectOldDataOnB(store_);
}

TEST_F(StaleCopyTest, DoesNotShareATableThatIsDamagedOnItsDevice) {
  Stall(store_);
  ASSERT_OK(store_.fs.FlipBitOnDevice(absl::StrCat("/b", kTable), 1, 1));
  Rounds(store_);
  EXPECT_EQ(store_.fs.DurableContent(absl::StrCat("/b", kTable)), table_);
}

TEST_F(StaleCopyTest, StaysWithoutSpaceForBothUntilThatIsFreed) {
  StallWithoutSpace();
  EXPECT_TRUE(absl::IsFailedPrecondition(RemoveCopy(store_.fs, "/b")));
  ASSERT_TRUE(store_.mirror->missing_space().contains("/b"));
  // The margin grows with the capacity, which this raises.
  LeaveFree(store_, KiB(512 + 64) + store_.mirror->missing_space().at("/b"));
  Rounds(store_);
  EXPECT_EQ(store_.Members(), both_);
  EXPECT_TRUE(store_.mirror->missing_space().empty());
}

TEST_F(StaleCopyTest, CanBeGivenUpByTheOperator) {
  StallWithoutSpace();
  ASSERT_OK(store_.fs.Remove("/b/master/stale"));
  Rounds(store_);
  EXPECT_EQ(store_.Members(), both_);
}

TEST_F(StaleCopyTest, StartsOnlyWithConsentAndNeverOverwritesTheNewerCopy) {
  StallWithoutSpace();
  const std::vector<uint64_t> all = store_.acknowledged;
  const absl::Status refused = store_.Start({"/b"});
  EXPECT_THAT(LossOf(refused).value_or(""), HasSubstr("/b is stale"));
  ASSERT_OK(store_.StartEvenIfStale(both_));
  EXPECT_EQ(store_.mirror->stale_source(), "");
  ExpectOldDataOnB(store_);
  EXPECT_EQ(store_.mirror->stale_source(), "/b");
  ASSERT_TRUE(store_.Write(20));
  EXPECT_THAT(store_.StartEvenIfStale(both_).ToString(), HasSubstr("has diverged"));
  store_.acknowledged = all;
  EXPECT_OK(store_.Start({"/a"}));
}

TEST_F(StaleCopyTest, IsDeletedOnceAnotherDiskHasACopy) {
  Stall(store_);
  ASSERT_OK(store_.Start({"/a", "/c", "/b"}));
  store_.fs.SetObserver([&](const std::string& operation) {
    if (!absl::StartsWith(operation, "remove /b/")) return;
    EXPECT_THAT(store_.Members(), ElementsAre("/a", "/c"));
  });
  Rounds(store_);
  store_.fs.SetObserver(nullptr);
  EXPECT_THAT(*store_.fs.List("/b"), ElementsAre("mirror"));
}

TEST_F(StaleCopyTest, StaysWhileTheMasterOfAnotherGroupIsCopied) {
  ForEveryCrash(
      [&](MirroredStore& store) {
        ASSERT_OK(store.Start(both_));
        store.Maintain(2);
        ASSERT_OK(store.ReplaceMaster());
      },
      Rounds, [](MirroredStore& store) { EXPECT_OK(store.StartEvenIfStale({"/b"})); });
}

TEST_F(StaleCopyTest, TheMarkerHasTheDocumentedFormat) {
  ASSERT_OK(KeepCopy(store_.fs, "/a", 0xb3));
  EXPECT_EQ(*ReadFile(store_.fs, "/a/master/stale"), "00000000000000b3\n");
  EXPECT_EQ(*KeptEpoch(store_.fs, "/a"), 0xb3U);
  ASSERT_OK(WriteFileAtomically(store_.fs, "/a/master/stale", "rubbish"));
  EXPECT_EQ(*KeptEpoch(store_.fs, "/a"), 0U);
}

TEST_F(StaleCopyTest, CanBeKeptOnADiskWithoutAFreeByte) {
  LeaveFree(store_, 0);
  ASSERT_OK(KeepCopy(store_.fs, "/a", 0xb3));
  EXPECT_TRUE(absl::IsFailedPrecondition(RemoveCopy(store_.fs, "/a")));
}

TEST(StaleStartTest, PrefersTheNewestCopyAndRefusesDivergedDisks) {
  Finding witness;
  witness.record = Record{.epoch = 5, .history = {{1}, {3}, {5}}, .places = {}};
  witness.has_metadata = true;
  const auto starts = PlanStaleStarts({witness, witness}, {{0, 1}, {1, 3}}, 7);
  ASSERT_EQ(starts.size(), 2U);
  EXPECT_EQ(starts[0].disk, 1U);
  EXPECT_THAT(starts[0].record.history, ElementsAre(Epoch{1}, Epoch{3}, Epoch{5, 1}, Epoch{7}));
  EXPECT_TRUE(PlanStaleStarts({witness}, {}, 7).empty());
  Finding other = witness;
  other.record = Record{.epoch = 9, .history = {{1}, {9}}, .places = {}};
  EXPECT_TRUE(PlanStaleStarts({witness, other}, {{0, 1}}, 7).empty());
}

TEST(IsReplacedTest, CountsOnlyTheCurrentCopiesOfOtherDisks) {
  const Candidate member{.member = true, .usable = true, .space = {}};
  const Candidate removed{.intent = Intent::kVacate, .space = {}};
  const Candidate ssd{.member = true, .usable = true, .space = {}, .dedicated = true};
  EXPECT_FALSE(IsReplaced({member, member, removed}, 0, 1, 0));
  EXPECT_TRUE(IsReplaced({member, member, member}, 0, 2, 0));
  EXPECT_FALSE(IsReplaced({member, member, member}, 0, 3, 0));
  EXPECT_TRUE(IsReplaced({removed, member}, 0, 3, 0));
  EXPECT_TRUE(IsReplaced({member, ssd}, 0, 3, 1));
  EXPECT_FALSE(IsReplaced({member, ssd}, 0, 3, 2));
}

}  // namespace
}  // namespace ballast::mirror
