// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/folder_transfer.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace ballast::client {
namespace {

using ::ballast::testing::HasReason;
using ::ballast::testing::IsOkAndHolds;

TEST(FolderTransferTest, ANameThatLeavesItsFolderIsRefused) {
  EXPECT_THAT(PathBelow("out", "a"), IsOkAndHolds("out/a"));
  EXPECT_THAT(PathBelow("/tmp/out/", "a/..b/c."), IsOkAndHolds("/tmp/out/a/..b/c."));
  for (const char* name :
       {"", "..", "../a", "a/../../b", "a/..", "/etc/passwd", "a//b", "a/", "./a", "."}) {
    EXPECT_THAT(PathBelow("out", name), HasReason(v1::REASON_INVALID_ARGUMENT)) << name;
  }
}

}  // namespace
}  // namespace ballast::client
