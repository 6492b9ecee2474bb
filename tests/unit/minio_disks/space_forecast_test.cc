// SPDX-License-Identifier: Apache-2.0
#include "tools/import/space_forecast.h"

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
