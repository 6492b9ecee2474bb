// SPDX-License-Identifier: Apache-2.0
#include "importer/s3/space_forecast.h"

#include "common/base/byte_units.h"
#include "gtest/gtest.h"

namespace ballast::s3::importer {
namespace {

constexpr double kMegabyte = MiB(1);
constexpr BucketLayout kFourDisks = {3, {2, 2}};

Volume VolumeWith(double megabytes) {
  return {megabytes * kMegabyte, 1000 * kMegabyte, 1, {"host"}};
}
SpaceUse UseOfObject(uint64_t bytes, const BucketLayout& layout = {}) {
  return SpaceOfVersion(layout, {bytes}, /*is_multipart=*/false, 0);
}

TEST(SpaceForecastTest, RedundancyDependsOnTheSizeOfEachChunk) {
  EXPECT_EQ(UseOfObject(KiB(4), kFourDisks).chunk_bytes, 0);
  EXPECT_GT(UseOfObject(KiB(4), kFourDisks).metadata_bytes, 4096);
  EXPECT_NEAR(UseOfObject(KiB(512), kFourDisks).chunk_bytes / kMegabyte, 1.5, 0.1);
  EXPECT_NEAR(UseOfObject(MiB(8) + KiB(512), kFourDisks).chunk_bytes / kMegabyte, 17.5, 0.1);
}

TEST(SpaceForecastTest, BundlesLetAMinioMoveThatIs70PercentFullOfSmallObjects) {
  for (const bool bundles : {false, true}) {
    SpaceForecast forecast(std::vector<Volume>(6, VolumeWith(300)), /*with_reserves=*/true);
    const SpaceUse use =
        UseOfObject(KiB(900), {.copies = 3, .profile = {4, 2}, .bundles = bundles});
    for (int key = 0; key < 3000; ++key) {
      forecast.Write(0, use);
      for (size_t disk = 0; disk < 6; ++disk) forecast.Free(0, disk, 700 * kMegabyte / 3000);
    }
    forecast.EndBucket();
    EXPECT_EQ(forecast.missing_bytes() == 0, bundles);
  }
}

// Four machines with four disks of 4 TiB.
std::vector<Volume> SixteenDisks() {
  constexpr double kCapacity = GiB(4096);
  std::vector<Volume> volumes;
  for (const char* host : {"a", "b", "c", "d"})
    volumes.insert(volumes.end(), 4, {kCapacity - GiB(1), kCapacity, 1, {host}});
  return volumes;
}

// Whether the last step fits, if MinIO has filled them at 12+4 with objects of one size. Its files
// take whole blocks, and its directories none, as on XFS.
bool FitsInPlaceOf12Plus4(double used_share, uint64_t bytes, const BucketLayout& layout) {
  const uint64_t shard = bytes / 12;
  const uint64_t blocks =
      shard < KiB(128) ? CeilDiv(shard + 512, KiB(4)) : 1 + CeilDiv(shard, KiB(4));
  const double count = used_share * GiB(4096) / static_cast<double>(blocks * KiB(4));
  SpaceUse use = UseOfObject(bytes, layout);
  for (double* sum :
       {&use.chunk_bytes, &use.row_bytes, &use.metadata_bytes, &use.bundling_saves_bytes})
    *sum *= count;
  return SpaceLeft(SixteenDisks(), use, /*with_reserves=*/true) >= 0;
}

constexpr BucketLayout kWidest = {.copies = 5, .profile = {8, 4}, .bundles = true};

TEST(SpaceForecastTest, SixteenDisksThatAre85PercentFullFitAtLeastWithLessParity) {
  const BucketLayout less = WithLessParity(kWidest, SixteenDisks());
  for (const uint64_t bytes : {KiB(1), KiB(4), KiB(16), KiB(40), KiB(100), KiB(256), KiB(900),
                               MiB(1), MiB(3), MiB(8), GiB(1)}) {
    EXPECT_EQ(FitsInPlaceOf12Plus4(0.85, bytes, kWidest), bytes != KiB(900)) << bytes;
    EXPECT_TRUE(FitsInPlaceOf12Plus4(0.85, bytes, less)) << bytes;
  }
  EXPECT_FALSE(FitsInPlaceOf12Plus4(0.88, GiB(1), kWidest));
  EXPECT_TRUE(FitsInPlaceOf12Plus4(0.94, GiB(1), less));
}

TEST(SpaceForecastTest, LessParityStillSurvivesAMachine) {
  std::vector<Volume> volumes = SixteenDisks();
  EXPECT_EQ(WithLessParity(kWidest, volumes).profile, (ErasureProfile{8, 3}));
  volumes.resize(12);
  EXPECT_FALSE(WithLessParity(kWidest, volumes).profile.coded());
  volumes.resize(4);
  EXPECT_EQ(WithLessParity(kFourDisks, volumes).profile, (ErasureProfile{3, 1}));
  EXPECT_FALSE(WithLessParity({2, {3, 1}}, volumes).profile.coded());
}

TEST(SpaceForecastTest, BorrowedSpaceMustFitButDoesNotAddUp) {
  SpaceForecast forecast({VolumeWith(50)}, false);
  forecast.Borrow(0, UseOfObject(MiB(60)));
  forecast.Borrow(0, UseOfObject(MiB(60)));
  forecast.EndBucket();
  EXPECT_EQ(forecast.missing_bytes() / MiB(1), 10u);
}

TEST(SpaceForecastTest, OneLargeDiskDoesNotHoldTwoCopies) {
  const SpaceUse use = UseOfObject(MiB(100), {2});
  EXPECT_LT(SpaceLeft({VolumeWith(900), VolumeWith(90)}, use, false), 0);
  EXPECT_GT(SpaceLeft({VolumeWith(105), VolumeWith(105)}, use, false), 0);
  EXPECT_LT(SpaceLeft({VolumeWith(105), VolumeWith(105)}, use, true), 0);
}

TEST(SpaceForecastTest, MetadataMustFitOnItsOwnVolume) {
  const Volume ssd = {kMegabyte, 1000 * kMegabyte, 1};
  EXPECT_LT(SpaceLeft({VolumeWith(900), ssd}, {.metadata_bytes = kMegabyte}, false), 0);
}

TEST(SpaceForecastTest, TheFullestStepCountsAndNotTheLast) {
  SpaceForecast forecast({VolumeWith(50)}, false);
  forecast.Write(0, UseOfObject(MiB(60)));
  forecast.Free(0, 0, 500 * kMegabyte);
  forecast.EndBucket();
  EXPECT_EQ(forecast.missing_bytes() / MiB(1), 10u);
}

TEST(SpaceForecastTest, AKeyIsFreedOnlyInItsLastPass) {
  for (const size_t last_pass : {0, 1}) {
    SpaceForecast forecast({VolumeWith(50)}, false);
    for (int key = 0; key < 10; ++key) {
      forecast.Write(0, UseOfObject(MiB(10)));
      forecast.Write(last_pass, UseOfObject(MiB(10)));
      forecast.Free(last_pass, 0, 20 * kMegabyte);
    }
    forecast.EndBucket();
    EXPECT_EQ(forecast.missing_bytes() / MiB(1), last_pass * 60);
  }
}

}  // namespace
}  // namespace ballast::s3::importer
