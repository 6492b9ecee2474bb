// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/output/text_output.h"

#include "gtest/gtest.h"

namespace ballast::client {
namespace {

MemberStatus MasterAt(uint32_t group, const std::string& address, uint32_t level,
                      uint32_t supported, bool leads) {
  v1::GetGroupStatusResponse status;
  status.set_is_leader(leads);
  status.set_feature_level(level);
  status.set_feature_level_supported(supported);
  return {.group = group, .address = address, .status = status};
}

TEST(UpgradeTextTest, IsEmptyBeforeAndAfterAnUpgradeAndWithoutALeader) {
  EXPECT_EQ(UpgradeText({}, {MasterAt(1, "a:1", 0, 0, true)}), "");
  EXPECT_EQ(UpgradeText({}, {MasterAt(1, "a:1", 1, 1, true)}), "");
  EXPECT_EQ(UpgradeText({}, {MasterAt(1, "a:1", 0, 1, false)}), "");
}

TEST(UpgradeTextTest, NamesWhatEachGroupWaitsFor) {
  v1::GetControllerStatusResponse old;
  old.set_is_leader(true);
  EXPECT_EQ(UpgradeText({{"s:1", old}}, {MasterAt(1, "a:1", 0, 1, true),
                                         MasterAt(1, "b:1", 0, 0, false),
                                         {1, "c:1", absl::UnavailableError("down")},
                                         MasterAt(2, "d:1", 0, 1, true)}),
            "upgrade   shardctl is at feature level 0 of 1; waiting for s:1 (older release)\n"
            "upgrade   group 1 is at feature level 0 of 1; waiting for b:1 (older release), c:1 "
            "(unreachable)\n"
            "upgrade   group 2 is at feature level 0 of 1; all members are upgraded, the raise is "
            "pending\n");
}

}  // namespace
}  // namespace ballast::client
