// SPDX-License-Identifier: Apache-2.0
// A crash at every disk operation of a move to, between and from metadata directories.
#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/common/mirror/crash_points.h"
#include "tests/unit/common/mirror/mirrored_store.h"

namespace ballast::mirror {
namespace {

struct Move {
  Paths disks;
  Paths from;  // metadata directories
  Paths to;
  std::string absent;  // the one that the start after the crash lacks
};

void Settle(MirroredStore& store, const Paths& disks, const Paths& directories) {
  ASSERT_OK(store.StartWithMetadata(disks, directories));
  store.Maintain(2);
  ASSERT_TRUE(store.Write(2));
  Paths members = store.Members();
  std::sort(members.begin(), members.end());
  ASSERT_EQ(members, directories.empty() ? disks : directories);
}

// Returns whether it started. Either way it must leave the absent directory usable.
bool RunDegraded(MirroredStore& store, const Move& move) {
  store.fs.Vanish(move.absent, /*leaves_mount_point=*/false);
  const absl::Status started = store.StartWithMetadata(move.disks, std::nullopt, /*degraded=*/true);
  if (started.ok()) {
    store.Maintain(2);
    EXPECT_TRUE(store.Write(2));
  } else {
    EXPECT_TRUE(absl::IsFailedPrecondition(started)) << started;  // not a lost write
  }
  store.Kill();
  store.fs.Return();
  return started.ok();
}

// Every start checks that all acknowledged writes are there.
void CheckEveryCrash(const Move& move) {
  int degraded_starts = 0;
  ForEveryCrash([&](MirroredStore& store) { Settle(store, move.disks, move.from); },
                [&](MirroredStore& store) {
                  if (!store.StartWithMetadata(move.disks, move.to).ok()) return;
                  store.Maintain(2);
                  store.Write(2);
                },
                [&](MirroredStore& store) {
                  degraded_starts += RunDegraded(store, move) ? 1 : 0;
                  ASSERT_OK(store.StartWithMetadata(move.disks, std::nullopt));
                  ASSERT_TRUE(store.Write());
                  Settle(store, move.disks, {move.absent});
                  Settle(store, move.disks, move.to);
                });
  EXPECT_GT(degraded_starts, 0);
}

TEST(MoveCrashTest, AReplacedMasterIsWhollyTheOldOrTheNewOne) {
  const Paths disks = {"/a", "/b"};
  std::vector<uint64_t> old_writes;
  std::set<std::string> outcomes;
  ForEveryCrash(
      [&](MirroredStore& store) {
        Settle(store, disks, {});
        ASSERT_TRUE(store.Write(8) && store.Snapshot());
        old_writes = store.acknowledged;
      },
      [&](MirroredStore& store) {
        if (!store.ReplaceMaster().ok() || !store.Write()) return;
        store.Maintain(2);
        store.Write();
      },
      [&](MirroredStore& store) {
        ASSERT_OK(store.Start(disks));
        const auto identity = ReadMemberIdentity(store.mirror->file_system(),
                                                 JoinPath(store.mirror->root(), "master"));
        ASSERT_OK(identity.status());
        outcomes.insert(identity->address());
        if (identity->address() == "host:1") store.acknowledged = old_writes;
        Settle(store, disks, {});
        for (const std::string& disk : disks) {
          EXPECT_THAT(*store.fs.List(disk), ::testing::ElementsAre("master", "mirror", "shardctl"));
          ASSERT_OK(store.Start(disks));
        }
      });
  EXPECT_EQ(outcomes.size(), 2U);
}

TEST(MoveCrashTest, FromOneDiskToOneDirectory) { CheckEveryCrash({{"/a"}, {}, {"/c"}, "/c"}); }

TEST(MoveCrashTest, FromTwoDisksToTwoDirectories) {
  CheckEveryCrash({{"/a", "/b"}, {}, {"/c", "/d"}, "/c"});
}

TEST(MoveCrashTest, FromOneDirectoryToAnother) {
  CheckEveryCrash({{"/a"}, {"/c"}, {"/d"}, "/c"});
  CheckEveryCrash({{"/a"}, {"/c"}, {"/d"}, "/d"});
}

TEST(MoveCrashTest, BackToTheDisks) { CheckEveryCrash({{"/a", "/b"}, {"/c"}, {}, "/c"}); }

// The window is a few operations long, so this takes every one of them.
TEST(MoveCrashTest, TheDiskThatIsLeftLastCannotDivergeFromTheDirectory) {
  const Move move = {{"/a"}, {}, {"/c"}, "/c"};
  int refusals = 0;
  for (int point = 1; refusals < 10 && !HasFailure(); ++point) {
    SCOPED_TRACE(point);
    MirroredStore store;
    Settle(store, move.disks, move.from);
    ASSERT_OK(store.StartWithMetadata(move.disks, move.to));
    bool copied = false;
    int operations = 0;
    store.fs.SetObserver([&](const std::string& operation) {
      copied |= absl::StrContains(operation, "/c/shardctl/identity");
      if (copied && ++operations == point) store.fs.FailAfter(1);
    });
    store.Maintain(2);
    store.fs.SetObserver(nullptr);
    ASSERT_TRUE(store.fs.failed());
    store.Kill();
    store.fs.Crash(nullptr);
    refusals += RunDegraded(store, move) ? 0 : 1;
    Settle(store, move.disks, move.to);
  }
}

TEST(MoveCrashTest, AnInterruptedStartWithOneDirectoryCannotDivergeFromAStartWithTheOther) {
  const Move move = {{"/a"}, {"/c", "/d"}, {"/c", "/d"}, "/c"};
  bool interrupted = true;
  for (uint64_t point = 1; interrupted && !HasFailure(); ++point) {
    SCOPED_TRACE(point);
    MirroredStore store;
    Settle(store, move.disks, move.from);
    store.Kill();
    store.fs.Vanish("/d", /*leaves_mount_point=*/false);
    store.fs.FailAfter(point);
    interrupted = !store.StartWithMetadata(move.disks, std::nullopt, /*degraded=*/true).ok();
    store.Kill();
    store.fs.Return();
    store.fs.Crash(nullptr);
    RunDegraded(store, move);
    Settle(store, move.disks, move.to);
  }
}

}  // namespace
}  // namespace ballast::mirror
