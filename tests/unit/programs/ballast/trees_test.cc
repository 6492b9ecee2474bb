// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/trees.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace ballast::client {
namespace {

using ::ballast::testing::HasReason;
using ::ballast::testing::IsOkAndHolds;

TEST(TreesTest, ANameThatLeavesItsFolderIsRefused) {
  EXPECT_THAT(PathBelow("out", "a"), IsOkAndHolds("out/a"));
  EXPECT_THAT(PathBelow("/tmp/out/", "a/..b/c."), IsOkAndHolds("/tmp/out/a/..b/c."));
  for (const char* name :
       {"", "..", "../a", "a/../../b", "a/..", "/etc/passwd", "a//b", "a/", "./a", "."}) {
    EXPECT_THAT(PathBelow("out", name), HasReason(v1::REASON_INVALID_ARGUMENT)) << name;
  }
}

TEST(TreesTest, TheLastMatchingPatternDecides) {
  const Selection all_but{.patterns = {{"*.tmp", false}, {"cache", false}, {"cache/keep*", true}}};
  EXPECT_TRUE(all_but.HasName("a/b.txt"));
  EXPECT_FALSE(all_but.HasName("a/b.tmp"));
  EXPECT_FALSE(all_but.HasName("cache/x/y"));
  EXPECT_TRUE(all_but.HasName("cache/keep.tmp"));
  EXPECT_TRUE(all_but.HasName("caches/x"));
  EXPECT_TRUE(all_but.MayHaveBelow("cache"));
  EXPECT_FALSE(Selection({.patterns = {{"*.jpg", true}, {"cache/", false}}}).MayHaveBelow("cache"));
  EXPECT_FALSE(Selection({.patterns = {{"cache/*", false}}}).MayHaveBelow("cache"));
}

TEST(TreesTest, AnIncludeAloneSelectsNothingElse) {
  const Selection only{.patterns = {{"*.tmp", true}}};
  EXPECT_TRUE(only.HasName("dir/a.tmp"));
  EXPECT_FALSE(only.HasName("dir/a.txt"));
  EXPECT_TRUE(only.MayHaveBelow("dir"));
}

TreeEntry FileAt(double modified_s, double changed_s) {
  return {.size_bytes = 5,
          .modified = absl::UnixEpoch() + absl::Seconds(modified_s),
          .changed = absl::UnixEpoch() + absl::Seconds(changed_s)};
}

TreeEntry ObjectAt(double modified_s, const std::string& etag = "abc-2") {
  return {.size_bytes = 5, .modified = absl::UnixEpoch() + absl::Seconds(modified_s), .etag = etag};
}

TEST(TreesTest, OnlyAFileFromBeforeTheObjectsSecondCountsAsUploaded) {
  const std::string md5(32, 'a');
  EXPECT_EQ(Compare(FileAt(99.9, 99.9), ObjectAt(100.5), true), Likeness::kIfUploaded);
  EXPECT_EQ(Compare(FileAt(100.1, 100.1), ObjectAt(100.5), true), Likeness::kDifferent);
  EXPECT_EQ(Compare(FileAt(100.1, 100.1), ObjectAt(100.5, md5), true), Likeness::kIfChecksum);
  // An older file was moved into its place.
  EXPECT_EQ(Compare(FileAt(1, 200), ObjectAt(100), true), Likeness::kDifferent);
  EXPECT_EQ(Compare(FileAt(1, 1), ObjectAt(100, md5), false), Likeness::kIfChecksum);
}

TEST(TreesTest, AStampTellsTwoObjectsOfOneSecondApart) {
  TreeEntry file = FileAt(0, 500);
  file.modified = StampOf(ObjectAt(100.7));
  EXPECT_EQ(Compare(ObjectAt(100), file, true), Likeness::kSame);
  EXPECT_EQ(Compare(file, ObjectAt(100), true), Likeness::kSame);
  EXPECT_EQ(Compare(ObjectAt(100, "other-2"), file, true), Likeness::kDifferent);
}

TEST(TreesTest, TheChecksumsOfTwoObjectsOutrankTheirTimes) {
  EXPECT_EQ(Compare(ObjectAt(200), ObjectAt(100), true), Likeness::kSame);
  EXPECT_EQ(Compare(ObjectAt(1, std::string(32, 'a')), ObjectAt(9, std::string(32, 'b')), true),
            Likeness::kDifferent);
  EXPECT_EQ(Compare(ObjectAt(1), ObjectAt(9, "other-2"), true), Likeness::kDifferent);
  EXPECT_EQ(Compare(ObjectAt(1), ObjectAt(9, std::string(32, 'a')), true), Likeness::kSame);
  EXPECT_EQ(Compare(ObjectAt(1), ObjectAt(9, std::string(32, 'a')), false), Likeness::kDifferent);
}

}  // namespace
}  // namespace ballast::client
