// SPDX-License-Identifier: Apache-2.0
#include "common/cli/disk_arguments.h"

#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

using ::testing::HasSubstr;

// The disks with spaces between them, or the error.
std::string Expanded(const std::string& argument, bool is_disk = false) {
  const auto disks = ExpandDisks({argument}, [&](const std::string&) { return is_disk; });
  return disks.ok() ? absl::StrJoin(*disks, " ") : disks.status().ToString();
}

TEST(DiskArgumentsTest, RangesAreExpanded) {
  EXPECT_EQ(Expanded("d{9...11}/s3"), "d9/s3 d10/s3 d11/s3");
  EXPECT_EQ(Expanded("d{09...11}"), "d09 d10 d11");
  EXPECT_EQ(Expanded("d{0...1}"), "d0 d1");
  EXPECT_EQ(Expanded("d{1..2}"), "d1 d2");
  EXPECT_EQ(Expanded("{x}{a...b}/{1...2}"), "{x}a/1 {x}a/2 {x}b/1 {x}b/2");
}

TEST(DiskArgumentsTest, OtherNamesAndExistingDisksAreLiteral) {
  for (const char* name : {"../d", "{d}/../e", "d{", "a...b", "a,b"}) {
    EXPECT_EQ(Expanded(name), name);
  }
  EXPECT_EQ(Expanded("d{1...4}", /*is_disk=*/true), "d{1...4}");
}

TEST(DiskArgumentsTest, MistakesAreRejected) {
  for (const char* name :
       {"d{4...1}", "d{1...}", "d{1....4}", "d{1...4", "d{1...c}", "d{-1...1}", "d{1\u20264}"}) {
    EXPECT_THAT(Expanded(name), HasSubstr("invalid range"));
  }
  EXPECT_THAT(Expanded("d{0...18446744073709551615}"), HasSubstr("more than 1024"));
  EXPECT_THAT(Expanded("{1...999}{1...999}{1...999}"), HasSubstr("more than 1024"));
  EXPECT_THAT(Expanded("http://node{1...4}/data"), HasSubstr("not a URL"));
}

}  // namespace
}  // namespace ballast
