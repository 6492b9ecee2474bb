// SPDX-License-Identifier: Apache-2.0
// A fault at every disk operation of a mirrored log.
#include "absl/algorithm/container.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/common/mirror/crash_points.h"
#include "tests/unit/common/mirror/mirrored_store.h"

namespace ballast::mirror {
namespace {

Action Mirrored(const Paths& disks, uint32_t replicas) {
  return [=](MirroredStore& store) {
    ASSERT_OK(store.Start(disks));
    store.Maintain(replicas);
    ASSERT_TRUE(store.Write(3) && store.Snapshot() && store.Write(2));
    ASSERT_EQ(store.Members().size(), replicas);
  };
}

Action RestartAndWrite(const Paths& disks, uint32_t replicas) {
  return [=](MirroredStore& store) {
    if (!store.Start(disks).ok()) return;
    store.Maintain(replicas);
    if (store.Write(5) && store.Snapshot() && store.Write(2)) store.mirror->Seal();
  };
}

// Starts on the survivors and writes. Then all disks return, and the last one must suffice.
Action Recovers(const Paths& survivors, const Paths& all) {
  return [=](MirroredStore& store) {
    ASSERT_OK(store.Start(survivors));
    ASSERT_TRUE(store.Write());
    ASSERT_OK(store.Start(all));
    store.Maintain(all.size());
    ASSERT_EQ(store.Members(), all);
    ASSERT_TRUE(store.Write());
    store.Kill();
    store.fs.Crash(nullptr);
    ASSERT_OK(store.Start({all.back()}));
  };
}

TEST(MirrorCrashTest, AnExistingStoreIsMirroredSafelyAtEveryStep) {
  const Paths all = {"/a", "/b", "/c"};
  ForEveryCrash(
      [](MirroredStore& store) {
        ASSERT_OK(store.StartWithoutMirror("/a"));
        ASSERT_TRUE(store.Write(3) && store.Snapshot() && store.Write(2));
      },
      RestartAndWrite(all, 3), Recovers(all, all));
}

TEST(MirrorCrashTest, EitherOfTwoDisksSufficesAfterACrashAtEveryStep) {
  const Paths all = {"/a", "/b"};
  for (const Paths& survivors : {all, Paths{"/a"}, Paths{"/b"}}) {
    ForEveryCrash(Mirrored(all, 2), RestartAndWrite(all, 2), Recovers(survivors, all));
  }
}

TEST(MirrorCrashTest, AnyOfThreeDisksSufficesAfterACrashAtEveryStep) {
  const Paths all = {"/a", "/b", "/c"};
  for (const std::string& survivor : all) {
    ForEveryCrash(Mirrored(all, 3), RestartAndWrite(all, 3), Recovers({survivor}, all));
  }
}

TEST(MirrorCrashTest, ADrainSurvivesACrashAndTheLossOfAnyDiskAtEveryStep) {
  const Paths all = {"/a", "/b", "/c"};
  for (const Paths& survivors : {Paths{"/a", "/b"}, Paths{"/a", "/c"}, Paths{"/b", "/c"}}) {
    ForEveryCrash(
        Mirrored(all, 2),
        [](MirroredStore& store) {
          store.Maintain(2, {{"/a", Intent::kAvoid}});
          store.Write(2);
        },
        Recovers(survivors, survivors));
  }
}

TEST(MirrorCrashTest, AStaleCopyNeverWinsWhereverItsReplacementIsInterrupted) {
  const Paths all = {"/a", "/b"};
  ForEveryCrash(
      [&](MirroredStore& store) {
        Mirrored(all, 2)(store);
        RestartAndWrite({"/b"}, 2)(store);
      },
      RestartAndWrite(all, 2), Recovers(all, {"/b", "/a"}));
}

TEST(MirrorCrashTest, ACopyUsedBySeparateProgramsWinsWhereverTheNextStartIsInterrupted) {
  const Paths all = {"/a", "/b"};
  ForEveryCrash(
      [&](MirroredStore& store) {
        Mirrored(all, 2)(store);
        ASSERT_OK(store.StartWithoutMirror("/b"));
        ASSERT_TRUE(store.Write(2));
      },
      RestartAndWrite(all, 2), Recovers(all, {"/b", "/a"}));
}

TEST(MirrorCrashTest, ARepairOfBothCopiesCanBeInterruptedAtEveryStep) {
  const Paths all = {"/a", "/b"};
  ForEveryCrash(
      [&](MirroredStore& store) {
        Mirrored(all, 2)(store);
        store.Kill();
        size_t turn = 0;
        for (const std::string& path : store.fs.Files()) {
          if (!absl::StartsWith(path, "/a/") || *store.fs.FileSize(path) < 8) continue;
          ASSERT_OK(store.fs.FlipBit(all[turn++ % 2] + path.substr(2), 7, 1));
        }
      },
      RestartAndWrite(all, 2), Recovers(all, all));
}

// Returns whether the run was long enough to meet the fault.
bool SurvivesDiskFailure(const std::string& victim, uint64_t point, int kind) {
  const Paths all = {"/a", "/b", "/c"};
  MirroredStore store;
  Mirrored(all, 2)(store);
  uint64_t seen = 0;
  store.fs.SetObserver([&](const std::string&) {
    if (++seen != point) return;
    kind == 0 ? store.fs.FailSyncs(victim + "/") : store.fs.Vanish(victim, kind == 1);
  });
  EXPECT_TRUE(store.Write(5) && store.Snapshot());
  store.Maintain(3);
  EXPECT_TRUE(store.Write(2));
  store.fs.SetObserver(nullptr);
  store.Kill();
  Rng rng(point);
  store.fs.Crash(&rng);
  Paths survivors = all;
  if (point % 2 == 0) std::erase(survivors, victim);  // otherwise it is back, stale
  Recovers(survivors, all)(store);
  return seen >= point;
}

TEST(MirrorCrashTest, NoWriteFailsOrIsLostWhenADiskFailsAtAnyStep) {
  for (const char* victim : {"/a", "/b", "/c"}) {
    for (int kind = 0; kind < 3; ++kind) {
      for (uint64_t point = FirstPoint(); !HasFailure(); point += kStride) {
        SCOPED_TRACE(absl::StrCat(victim, ", fault ", kind, " at operation ", point));
        if (!SurvivesDiskFailure(victim, point, kind)) break;
      }
    }
  }
}

}  // namespace
}  // namespace ballast::mirror
