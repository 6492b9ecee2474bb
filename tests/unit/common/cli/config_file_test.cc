// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/cli/command_line.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

struct ConfiguredServer {
  ConfiguredServer() {
    line.global()
        .Address("--listen", &listen, "")
        .Alias("--address")
        .Secret("--secret", &secret, "")
        .Bool("--verbose", &verbose, "")
        .Positionals("DISK", &disks, "", /*required=*/false)
        .Alias("disks");
  }

  // The error, or "".
  std::string Load(const std::string& text, std::vector<std::string> arguments = {}) {
    const std::string path = absl::StrCat(::testing::TempDir(), "/config_file_test.", getpid());
    std::ofstream(path, std::ios::binary) << text;
    arguments.push_back("--config=" + path);
    std::string error = line.Parse(arguments).text;
    std::remove(path.c_str());
    return error;
  }

  CommandLine line{"server", "A server.", "BALLAST_TESTSERVER"};
  std::string listen;
  std::string secret = "swordfish";
  bool verbose = false;
  std::vector<std::string> disks;
};

TEST(ConfigFileTest, LineEndsAndAByteOrderMarkMakeNoDifference) {
  for (const char* mark : {"", "\xef\xbb\xbf"}) {
    for (const char* end : {"\n", "\r\n", "\r"}) {
      const std::string text = absl::StrCat(mark, "# comment", end, "listen = h:1", end,
                                            "verbose # a = b", end, "disks = [a, 'b c']", end);
      ConfiguredServer server;
      ASSERT_EQ(server.Load(text), "");
      EXPECT_EQ(server.listen, "h:1");
      EXPECT_TRUE(server.verbose);
      EXPECT_THAT(server.disks, ElementsAre("a", "b c"));
      EXPECT_THAT(ConfiguredServer().Load(text + "colour = 1"),
                  HasSubstr("line 5: unknown flag 'colour'"));
    }
  }
}

TEST(ConfigFileTest, TheCommandLineWinsUnderEitherName) {
  ConfiguredServer server;
  ASSERT_EQ(server.Load("listen = h:1\ndisks = [a, b]", {"--address", ":2", "c"}), "");
  EXPECT_EQ(server.listen, ":2");
  EXPECT_THAT(server.disks, ElementsAre("c"));
}

TEST(ConfigFileTest, ErrorsNameTheCause) {
  EXPECT_THAT(ConfiguredServer().Load(std::string("#\0\n\0", 4)), HasSubstr("UTF-16"));
  EXPECT_THAT(ConfiguredServer().Load("= h:1"), HasSubstr("name before '=' is missing"));
  EXPECT_THAT(ConfiguredServer().Load("version = 1"), HasSubstr("unknown flag 'version'"));
  EXPECT_THAT(ConfiguredServer().Load("disks = [\u201ca\u201d]"), HasSubstr("typographic"));
  EXPECT_THAT(ConfiguredServer().Load("disks\u00a0= a"), HasSubstr("no-break space"));
  EXPECT_THAT(ConfiguredServer().line.Parse({"--config", "/"}).text, HasSubstr("Is a directory"));
  EXPECT_THAT(ConfiguredServer().line.Parse({"--config", "/dev/zero"}).text, HasSubstr("1 MiB"));
}

TEST(ConfigFileTest, NoMessageQuotesASecret) {
  for (const char* text : {"secret: swordfish", "secret swordfish=1", "swordfish",
                           "swordfish==", "secret = 'swordfish", "secert = swordfish"}) {
    const std::string error = ConfiguredServer().Load(text);
    EXPECT_THAT(error, HasSubstr("line 1")) << text;
    EXPECT_THAT(error, Not(HasSubstr("swordfish")));
  }
  const std::vector<std::vector<std::string>> commands = {{"--help"},
                                                          {"-secret=swordfish"},
                                                          {"--secret swordfish"},
                                                          {"--secert=swordfish"},
                                                          {"--listen", "--secret", "swordfish"},
                                                          {"--listen", "--secret=swordfish"},
                                                          {"--listen", "http://me:swordfish@h:1"}};
  for (const std::vector<std::string>& arguments : commands) {
    const CommandLine::Outcome outcome = ConfiguredServer().line.Parse(arguments);
    EXPECT_FALSE(outcome.proceed) << arguments.back();
    EXPECT_THAT(outcome.text, Not(HasSubstr("swordfish")));
  }
}

}  // namespace
}  // namespace ballast
