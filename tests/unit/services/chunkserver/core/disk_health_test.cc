// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/disk_health.h"

#include "gtest/gtest.h"

namespace ballast::chunkserver {
namespace {

class DiskHealthTest : public ::testing::Test {
 protected:
  DiskState After(const DiskLook& look, absl::Duration pause = absl::Seconds(5)) {
    now_ = now_ + pause;
    health_.OnLook(look, now_);
    EXPECT_EQ(health_.state() == DiskState::kGood, health_.why().empty()) << health_.why();
    return health_.state();
  }
  static DiskLook Tried(uint32_t tried, uint32_t unreadable) {
    DiskLook look;
    look.tried = tried;
    look.tried_unreadable = unreadable;
    return look;
  }
  static DiskLook Unreadable(uint64_t chunk) {
    DiskLook look = Tried(8, 1);
    look.unreadable = {ChunkHandle(chunk)};
    return look;
  }

  DiskHealth health_;
  SteadyTime now_ = SteadyTime::FromOrigin(absl::Hours(3));
};

TEST_F(DiskHealthTest, AFolderThatIsGoneIsAFailedDiskUntilItIsBack) {
  DiskLook gone;
  gone.folder = absl::NotFoundError("where is it?");
  EXPECT_EQ(After(DiskLook()), DiskState::kGood);
  EXPECT_EQ(After(gone), DiskState::kFailed);
  EXPECT_EQ(health_.why(), "where is it?");
  EXPECT_EQ(After(DiskLook()), DiskState::kGood);
}

TEST_F(DiskHealthTest, ADiskThatReadsNothingHasFailedUntilItReadsMostOfItAgain) {
  EXPECT_EQ(After(Tried(3, 3)), DiskState::kGood) << "that may be three bad files";
  EXPECT_EQ(After(Tried(8, 7)), DiskState::kGood);
  EXPECT_EQ(After(Tried(4, 4)), DiskState::kFailed);
  EXPECT_EQ(After(Tried(8, 6)), DiskState::kFailed);
  EXPECT_EQ(After(Tried(8, 4)), DiskState::kGood);
}

TEST_F(DiskHealthTest, ADegradedDiskIsGoodOnceItPassesAProbeAndUntilItsNextError) {
  After(Unreadable(1));
  After(Unreadable(2));
  EXPECT_EQ(After(Unreadable(3)), DiskState::kDegraded);
  DiskLook probe = Tried(8, 1);
  probe.probed = true;
  EXPECT_EQ(After(probe), DiskState::kDegraded);
  probe.tried_unreadable = 0;
  EXPECT_EQ(After(probe), DiskState::kGood);
  EXPECT_EQ(After(DiskLook()), DiskState::kGood);
  EXPECT_EQ(After(Unreadable(4)), DiskState::kDegraded);
}

TEST_F(DiskHealthTest, OneBadSectorIsNoBadDiskHoweverOftenItIsRead) {
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(After(Unreadable(1)), DiskState::kGood);
  }
}

TEST_F(DiskHealthTest, SeveralBadFilesOfLateDegradeItAndTimeMendsThat) {
  EXPECT_EQ(After(Unreadable(1)), DiskState::kGood);
  EXPECT_EQ(After(Unreadable(2)), DiskState::kGood);
  EXPECT_EQ(After(Unreadable(3)), DiskState::kDegraded);
  EXPECT_EQ(After(Tried(1, 0), DiskHealth::kMemory / 2), DiskState::kDegraded);
  EXPECT_EQ(After(Tried(1, 0), DiskHealth::kMemory / 2), DiskState::kGood);
  EXPECT_EQ(After(Unreadable(4)), DiskState::kGood);
}

TEST_F(DiskHealthTest, RefusedWritesDegradeItWhileTheyLastAndWhenTheyComeBack) {
  DiskLook refused;
  refused.write_errors = 1;
  refused.writable = false;
  DiskLook mended;
  mended.write_errors = 1;
  EXPECT_EQ(After(refused), DiskState::kDegraded);
  EXPECT_EQ(After(DiskLook()), DiskState::kGood);
  EXPECT_EQ(After(mended), DiskState::kGood);
  EXPECT_EQ(After(mended), DiskState::kDegraded) << "failed repeatedly";
  EXPECT_EQ(After(DiskLook(), absl::Minutes(1)), DiskState::kDegraded);
  EXPECT_EQ(After(DiskLook(), DiskHealth::kMemory), DiskState::kGood);
}

}  // namespace
}  // namespace ballast::chunkserver
