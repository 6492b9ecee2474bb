// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/start_proof.h"

#include "absl/algorithm/container.h"
#include "common/mirror/copy_check.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/hex_example.h"
#include "tests/support/scaled.h"
#include "tests/unit/common/mirror/mirrored_store.h"

namespace ballast::mirror {
namespace {

// A store on `count` disks, and its machine's record.
class HostedStore {
 public:
  HostedStore(size_t count, uint32_t replicas, const std::string& mountinfo = "") {
    for (size_t i = 0; i < count; ++i) {
      all.push_back({'/', static_cast<char>('a' + i)});
      CHECK(EnsureDirectory(store.fs, all.back()).ok());
    }
    store.witness = [this, mountinfo](const Record& next, const std::vector<DiskState>& disks) {
      if (host_works) {
        host = PlanHostRecord(next, disks, MountTable(mountinfo), "8:0");
      } else if (VouchesForDropped(host, next, disks)) {
        return absl::FailedPreconditionError("the host's record is read-only");
      }
      return absl::OkStatus();
    };
    CHECK(store.Start(all).ok());
    store.Maintain(replicas);
    CHECK(store.Write());
  }

  bool Proves(const Paths& present, bool with_host = true) {
    std::vector<Finding> findings;
    for (const std::string& path : all) {
      findings.emplace_back().path = path;
      if (absl::c_linear_search(present, path))
        findings.back() = InspectDisk(store.fs, path).value();
    }
    return ProveNewest(findings, with_host ? host : HostRecord()).ok();
  }

  Paths Without(const std::string& path) const {
    Paths rest = all;
    std::erase(rest, path);
    return rest;
  }

  Paths all;
  HostRecord host;
  bool host_works = true;
  MirroredStore store;
};

TEST(StartProofTest, AnyOneDiskMayDieWhileTheMachineIsOff) {
  for (const size_t count : {2, 3, 6}) {
    HostedStore hosted(count, 3);
    for (const std::string& dead : hosted.all) {
      EXPECT_TRUE(hosted.Proves(hosted.Without(dead))) << count << dead;
    }
  }
}

TEST(StartProofTest, WithoutTheHostItTakesAllCopiesOrAMajorityAfterACleanStop) {
  for (const size_t count : {2, 3, 6}) {
    HostedStore hosted(count, 2);
    EXPECT_TRUE(hosted.Proves({"/a", "/b"}, /*with_host=*/false));
    EXPECT_FALSE(hosted.Proves(hosted.Without("/a"), /*with_host=*/false));
    hosted.store.mirror->Seal();
    EXPECT_EQ(hosted.Proves(hosted.Without("/a"), /*with_host=*/false), count > 2);
  }
}

TEST(StartProofTest, OnlyOneHalfStarts) {
  HostedStore hosted(2, 2);
  ASSERT_TRUE(hosted.store.Start({"/a"}).ok());
  for (const bool with_host : {true, false}) {
    EXPECT_TRUE(hosted.Proves({"/a"}, with_host));
    EXPECT_FALSE(hosted.Proves({"/b"}, with_host));
  }
}

TEST(StartProofTest, AMajorityThatWasDroppedAtOnceDoesNotStart) {
  HostedStore hosted(3, 3);
  ASSERT_TRUE(hosted.store.Start({"/a"}).ok());
  EXPECT_FALSE(hosted.Proves({"/b", "/c"}));
  EXPECT_FALSE(hosted.Proves({"/b", "/c"}, /*with_host=*/false));
}

TEST(StartProofTest, ARecordThatMissedARunProvesNothing) {
  HostedStore hosted(2, 2);
  hosted.store.witness = nullptr;
  ASSERT_TRUE(hosted.store.Start(hosted.all).ok());
  EXPECT_FALSE(hosted.Proves({"/b"}));
}

TEST(StartProofTest, AnUnwritableRecordStopsOnlyAHalf) {
  for (const size_t count : {2, 3}) {
    HostedStore hosted(count, 3);
    hosted.host_works = false;
    hosted.store.fs.FailSyncs("/b/");
    EXPECT_EQ(hosted.store.Write(), count == 3);
  }
}

TEST(StartProofTest, TheRecordMayFailTogetherWithTheDiskThatItIsOn) {
  HostedStore hosted(2, 2, "1 0 8:0 / / rw - ext4 x rw\n2 1 8:16 / /a rw - ext4 x rw\n");
  hosted.host_works = false;
  hosted.store.fs.FailSyncs("/b/");
  EXPECT_TRUE(hosted.store.Write());
  EXPECT_FALSE(hosted.Proves({"/b"}));
}

TEST(StartProofTest, NoWitnessLearnsOfAnEpochThatTheHostRefuses) {
  HostedStore hosted(3, 2);
  ASSERT_TRUE(hosted.store.Start({"/a", "/b"}).ok());
  hosted.host_works = false;
  ASSERT_FALSE(hosted.store.Start({"/a", "/c"}).ok());
  hosted.host_works = true;
  ASSERT_TRUE(hosted.Proves({"/b"}));
  ASSERT_TRUE(hosted.store.Start({"/b"}).ok());
  EXPECT_EQ(hosted.store.Start(hosted.all), absl::OkStatus());
}

TEST(StartProofTest, NoSequenceOfProvenStartsLosesAWrite) {
  int partial_starts = 0;
  for (uint64_t seed = 1; seed <= ballast::testing::Scaled(15, 600); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    Rng rng(seed);
    const auto one_in = [&rng](uint64_t n) { return rng.Next() % n == 0; };
    const uint32_t replicas = one_in(2) ? 2 : 3;
    HostedStore hosted(2 + seed % 5, replicas);
    MirroredStore& store = hosted.store;
    for (int boot = 0; boot < 12; ++boot) {
      store.Kill();
      store.fs.Crash(&rng);
      Paths present = hosted.all;
      std::erase_if(present, [&](const std::string&) { return one_in(3); });
      hosted.host_works = !one_in(5);
      if (!hosted.Proves(present, /*with_host=*/!one_in(5))) continue;
      if (one_in(4)) store.fs.FailAfter(1 + rng.Next() % 60);
      const absl::Status started = store.Start(present);
      ASSERT_TRUE(started.ok() || store.fs.failed() || !hosted.host_works) << started;
      ASSERT_THAT(std::string(started.message()), ::testing::Not(::testing::HasSubstr("is lost")));
      if (!started.ok()) continue;
      if (present != hosted.all) ++partial_starts;
      if (!one_in(3)) store.Maintain(replicas);
      if (one_in(3)) store.fs.FailSyncs(present[rng.Next() % present.size()] + "/");
      if (store.Write() && one_in(2)) store.mirror->Seal();
    }
    store.Kill();
    store.fs.Crash(&rng);
    hosted.host_works = true;
    ASSERT_EQ(store.Start(hosted.all), absl::OkStatus());
  }
  EXPECT_GT(partial_starts, 20);
}

TEST(HostRecordTest, TheDocumentsExampleIsReadAndEveryChangeIsDetected) {
  const HostRecord record{.epoch = 0xb3,
                          .disks = {{"/d1/s", {"/d1", "/s"}, true, true, false},
                                    {"/d2", {"/", "/d2"}, true, false, true}}};
  const std::string bytes = EncodeHostRecord(record);
  EXPECT_EQ(testing::HexDump(bytes), testing::HexExample("common/mirror/FORMATS.md", "host"));
  EXPECT_TRUE(DecodeHostRecord(bytes).value() == record);
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string changed = bytes;
    changed[i] ^= 4;
    EXPECT_FALSE(DecodeHostRecord(changed).ok()) << i;
    EXPECT_FALSE(DecodeHostRecord(bytes.substr(0, i)).ok()) << i;
  }
}

TEST(MountTableTest, TellsAMissingMountFromAReplacedOrNewOne) {
  const auto with = [](const std::string& mount) {
    return MountTable("1 0 8:0 / / rw - ext4 x rw\n2 1 " + mount + " - ext4 x rw")
        .Locate("/my disk/s");
  };
  const Location mounted = with("8:16 / /my\\040disk rw");
  EXPECT_TRUE(IsMountMissing(mounted, with("")));
  EXPECT_TRUE(IsMountMissing(mounted, with("8:16 / /my rw")));
  EXPECT_TRUE(IsMountMissing(mounted, with("8:0 /mnt/host /my\\040disk rw")));
  EXPECT_FALSE(IsMountMissing(mounted, with("8:32 / /my\\040disk rw")));
  EXPECT_FALSE(IsMountMissing(with(""), mounted));
  EXPECT_FALSE(IsMountMissing(with("8:0 /my\\040disk /my\\040disk rw"), with("")));
  EXPECT_FALSE(IsMountMissing(mounted, MountTable("").Locate("/my disk/s")));
}

TEST(MountTableTest, FindsWhatFstabExpects) {
  const MountTable mounts("1 0 8:0 / / rw - ext4 x rw\n2 1 8:16 / /a rw - ext4 x rw\n");
  const std::string fstab = "x / ext4\nx /a ext4\nx\t/b/  xfs nofail\n#x /c ext4\nx none swap\nx\n";
  EXPECT_EQ(mounts.FindUnmounted(fstab, "/b/s"), "/b");
  for (const char* path : {"/a/s", "/bb", "/c"}) EXPECT_EQ(mounts.FindUnmounted(fstab, path), "");
}

}  // namespace
}  // namespace ballast::mirror
