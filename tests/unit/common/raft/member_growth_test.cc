// SPDX-License-Identifier: Apache-2.0

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/raft/log/member_log.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/set_machine.h"
#include "tests/support/status_matchers.h"

namespace ballast {
namespace {

using ::ballast::testing::MemFileSystem;
using ::ballast::testing::StatusIs;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kFolder[] = "/member";

MemberIdentity Alone() {
  MemberIdentity identity;
  identity.service = "master";
  identity.cluster_id = "00000000-0000-4000-8000-0000000000aa";
  identity.shard_count = 4;
  identity.group = GroupId(1);
  identity.node = NodeId(1);
  identity.voters = {{NodeId(1), "h:1"}};
  identity.format = kMemberFormatLegacy;
  return identity;
}

void Format(MemFileSystem& fs) {
  fs.SetSpace(MiB(4));  // so that little is allocated
  ASSERT_OK(FormatMemberFolder(fs, kFolder, Alone(), [&](const std::string& log) {
    return RaftLog::Format(fs, LogOptionsOf(Alone(), log));
  }));
}

absl::Status Grow(FileSystem& fs) {
  return GrowMember(fs, kFolder, "master", {"1=h:1", "2=h:2", "3=h:3"},
                    [](const MemberIdentity&) { return std::make_unique<testing::SetMachine>(); });
}

void ExpectGrown(FileSystem& fs) {
  ASSERT_OK_AND_ASSIGN(const auto folder, MemberFolder::Open(fs, kFolder, "master"));
  EXPECT_EQ(folder->identity().voters.size(), 3u);
  EXPECT_EQ(folder->identity().format, kMemberFormatCurrent);
}

// One line that says what is the matter, and what to do.
auto SaysWhatToDo(const std::string& matter) {
  return AllOf(HasSubstr(matter), HasSubstr("then try again"), Not(HasSubstr("\n")));
}

class MemberGrowthTest : public ::testing::Test {
 protected:
  MemberGrowthTest() { SetLogLevel(LogLevel::kError); }
};

TEST_F(MemberGrowthTest, EndsWhereverTheDiskFailsAndGrowsOnASoundOne) {
  bool failed = true;
  for (uint64_t operation = 1; failed; ++operation) {
    SCOPED_TRACE(absl::StrCat("the disk fails at operation ", operation));
    MemFileSystem fs;
    Format(fs);
    fs.FailAfter(operation);
    const absl::Status status = Grow(fs);
    failed = fs.failed();
    if (!status.ok()) {
      EXPECT_TRUE(failed);
      EXPECT_THAT(status.message(), SaysWhatToDo("disk"));
    }
    fs.Crash(nullptr);
    ASSERT_OK(Grow(fs));
    ExpectGrown(fs);
  }
}

TEST_F(MemberGrowthTest, EndsOnAFullDiskAndGrowsWhenThereIsRoom) {
  MemFileSystem fs;
  Format(fs);
  ASSERT_OK_AND_ASSIGN(const SpaceInfo space, fs.Space(kFolder));
  const uint64_t used = space.capacity_bytes - space.free_bytes;
  fs.SetSpace(used);
  EXPECT_THAT(Grow(fs).message(), SaysWhatToDo("disk full"));
  absl::Status status;
  for (uint64_t free = 0; !(status = Grow(fs)).ok(); free += 512) {
    ASSERT_LT(free, MiB(256));
    EXPECT_THAT(status, StatusIs(absl::StatusCode::kResourceExhausted));
    fs.SetSpace(used + free);
  }
  ExpectGrown(fs);
}

}  // namespace
}  // namespace ballast
