// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/process/restart.h"

#include <sstream>
#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace ballast::standalone {
namespace {

using Words = std::vector<std::string>;

Words AfterRestart(const Words& words) {
  std::stringstream command_line;
  for (const std::string& word : words) command_line << word << '\0';
  return ArgumentsForRestart(command_line);
}

TEST(RestartTest, RecoverLosesItsValueAndStillEndsTheListOfMetadataDirectories) {
  const Words expected = {"ballastd", "--metadata", "ssd", "--recover=", "disk"};
  EXPECT_EQ(AfterRestart({"ballastd", "--metadata", "ssd", "--recover", "id", "disk"}), expected);
  EXPECT_EQ(AfterRestart({"ballastd", "--metadata", "ssd", "--recover=id", "disk"}), expected);
  EXPECT_EQ(AfterRestart(expected), expected);
}

TEST(RestartTest, OtherArgumentsStayAsTheyAre) {
  const Words words = {"ballastd", "--zone", "", "a disk", "--recovery", "./--recover"};
  EXPECT_EQ(AfterRestart(words), words);
}

}  // namespace
}  // namespace ballast::standalone
