// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/disks/disk_survey.h"

#include "gtest/gtest.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"

namespace ballast::standalone {
namespace {

TEST(DiskSurveyTest, ANewDirectoryIsDurableAlsoIfAKilledStartCreatedIt) {
  const std::string disk = "/simulated/store/disk";
  for (uint64_t step = 1;; ++step) {
    ballast::testing::MemFileSystem fs;
    fs.FailAfter(step);
    SurveyDisks(fs, {disk}, /*metadata=*/{}, /*degraded=*/false).IgnoreError();
    const bool finished = !fs.failed();
    fs.EndProcess();
    ASSERT_OK(SurveyDisks(fs, {disk}, /*metadata=*/{}, /*degraded=*/false).status());
    fs.Crash(nullptr);
    EXPECT_TRUE(fs.Exists(disk).value_or(false)) << step;
    if (finished) break;
  }
}

}  // namespace
}  // namespace ballast::standalone
