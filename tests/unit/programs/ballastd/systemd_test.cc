// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "programs/ballastd/process/pending_mounts.h"
#include "programs/ballastd/process/systemd.h"

namespace ballast::standalone {
namespace {

TEST(JournalTest, ALogLineHasItsLevelAndOtherTextIsAnError) {
  const std::string time = "2026-01-02T03:04:05.678Z ";
  EXPECT_EQ(WithPriorities(time + "D a\n", false), "<7>" + time + "D a\n");
  EXPECT_EQ(WithPriorities(time + "I a\n", false), "<6>" + time + "I a\n");
  EXPECT_EQ(WithPriorities(time + "W a\n", false), "<4>" + time + "W a\n");
  EXPECT_EQ(WithPriorities(time + "E a\n", false), "<3>" + time + "E a\n");
  EXPECT_EQ(WithPriorities("CHECK failed\nmore", false), "<3>CHECK failed\n<3>more");
}

TEST(JournalTest, ALineThatIsWrittenInPiecesHasOnePrefix) {
  EXPECT_EQ(WithPriorities("rest\nnext\n", true), "rest\n<3>next\n");
  EXPECT_EQ(WithPriorities("", false), "");
}

TEST(BootMountPointsTest, AreTheAutomaticOnesOfFstabAndThoseOfMountUnits) {
  const std::string fstab =
      "x /a ext4 nofail\nx /manual xfs ro,noauto 0 0\nx\t/b ext4 noauto_da_alloc\n\n"
      " #x /old ext4\nx none swap\nx\nx /c\\040d ext4";
  const std::string unit = "[Mount]\nWhat=/source\n#Where=/old\nWhere = /my disk\n";
  EXPECT_EQ(BootMountPoints(fstab, {unit, ""}),
            (std::vector<std::string>{"/a", "/b", "/c d", "/my disk"}));
}

}  // namespace
}  // namespace ballast::standalone
