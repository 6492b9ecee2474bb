// SPDX-License-Identifier: Apache-2.0
#include "common/env/files/disk_reserve.h"

#include <unistd.h>

#include "gtest/gtest.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"

namespace ballast {
namespace {

using ::ballast::testing::MemFileSystem;
using ::ballast::testing::StatusIs;

TEST(DiskReserveTest, TakesWhatThereIsAndLeavesOthersTheirPart) {
  MemFileSystem fs;
  fs.SetSpace(1000);
  DiskReserve reserve(fs, "/reserve");
  EXPECT_EQ(reserve.bytes(), 0u);
  EXPECT_FALSE(reserve.GiveBack(10));
  reserve.Fill(300, 100);
  EXPECT_EQ(reserve.bytes(), 300u);
  reserve.Fill(5000, 100);
  EXPECT_EQ(reserve.bytes(), 900u);
  reserve.Fill(200, 100);
  EXPECT_EQ(reserve.bytes(), 200u);
  ASSERT_OK_AND_ASSIGN(const SpaceInfo space, fs.Space("/"));
  EXPECT_EQ(space.free_bytes, 800u);
}

TEST(DiskReserveTest, IsThereAfterARestart) {
  MemFileSystem fs;
  { DiskReserve(fs, "/reserve").Fill(300, 0); }
  EXPECT_EQ(DiskReserve(fs, "/reserve").bytes(), 300u);
}

TEST(DiskReserveTest, AnEmptyOneOpensWithoutAnError) {
  const std::string path = ::testing::TempDir() + "reserve-" + std::to_string(getpid());
  ASSERT_OK(PosixFileSystem().Open(path, OpenMode::kCreate));
  EXPECT_OK(DiskReserve(PosixFileSystem(), path).TakeError());
  EXPECT_OK(PosixFileSystem().Remove(path));
}

TEST(DiskReserveTest, IsSpentWhenTheDiskIsFullAndOnlyThen) {
  MemFileSystem fs;
  fs.SetSpace(1000);
  DiskReserve reserve(fs, "/reserve");
  reserve.Fill(600, 0);
  const auto write = [&fs](const char* path, size_t bytes) {
    return [&fs, path, bytes] { return WriteFileAtomically(fs, path, std::string(bytes, 'x')); };
  };
  ASSERT_OK(reserve.Spend(300, write("/a", 300)));
  EXPECT_EQ(reserve.bytes(), 600u);
  ASSERT_OK(reserve.Spend(300, write("/b", 300)));
  EXPECT_EQ(reserve.bytes(), 300u);
  EXPECT_THAT(reserve.Spend(800, write("/c", 800)), StatusIs(absl::StatusCode::kResourceExhausted));
  EXPECT_EQ(fs.Files().size(), 3u) << "a write that failed leaves nothing";
}

}  // namespace
}  // namespace ballast
