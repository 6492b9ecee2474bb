// SPDX-License-Identifier: Apache-2.0
#include "common/cli/command_line.h"

#include <stdlib.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Unique to the process, as other users may run this test too. The file is removed at the exit.
const std::string& ConfigPath() {
  static const auto* const path = [] {
    std::atexit([] { unlink(ConfigPath().c_str()); });
    return new std::string(::testing::TempDir() + "command_line_" + std::to_string(getpid()));
  }();
  return *path;
}

struct Program {
  CommandLine line{"tool", "A tool.", "BALLAST_TESTTOOL"};
  std::string listen = "127.0.0.1:1";
  uint64_t bytes = 5;
  uint32_t count = 1;
  absl::Duration wait = absl::Seconds(5);
  bool json = false;
  std::vector<std::string> peers;
  std::vector<std::string> notes;
  std::vector<std::string> keys;
  std::string group;

  Program() {
    line.global().Bool("--json", &json, "Print JSON.");
    FlagSet& run = line.Verb("run", "Runs.");
    run.String("--listen", &listen, "Address.");
    run.Bytes("--size-limit", &bytes, "Limit.");
    run.Uint("--count", &count, "Count.");
    run.Duration("--wait", &wait, "Wait.");
    run.Addresses("--peers", &peers, "Peers.");
    run.Texts("--note", &notes, "Notes.");
    line.Verb("rm", "Removes.").Positionals("KEY", &keys, "Keys.");
    line.Verb("group join", "Joins.").String("--id", &group, "Group.").Required();
    line.Verb("group leave", "Leaves.").String("--id", &group, "Group.");
  }
};

TEST(CommandLineTest, ReadsFlagsWithUnits) {
  Program p;
  const auto outcome = p.line.Parse({"run", "--listen", "h:2", "--size-limit=64MiB", "--count", "7",
                                     "--wait", "1m30s", "--peers", "a:1,b:2", "--json"});
  ASSERT_TRUE(outcome.proceed) << outcome.text;
  EXPECT_EQ(outcome.verb, "run");
  EXPECT_EQ(p.listen, "h:2");
  EXPECT_EQ(p.bytes, uint64_t{64} << 20);
  EXPECT_EQ(p.count, 7u);
  EXPECT_EQ(p.wait, absl::Seconds(90));
  EXPECT_THAT(p.peers, ElementsAre("a:1", "b:2"));
  EXPECT_TRUE(p.json);
}

TEST(CommandLineTest, TextsKeepTheirCommas) {
  Program p;
  ASSERT_TRUE(p.line.Parse({"run", "--note", "a,b", "--note", "c"}).proceed);
  EXPECT_THAT(p.notes, ElementsAre("a,b", "c"));
}

TEST(CommandLineTest, MisuseIsOneLineAndExitCodeTwo) {
  const std::vector<std::vector<std::string>> cases = {{},
                                                       {"dance"},
                                                       {"run", "--nope"},
                                                       {"run", "--size-limit", "many"},
                                                       {"run", "--size-limit", "99999999TiB"},
                                                       {"run", "--wait", "5"},
                                                       {"run", "--wait", "-5s"},
                                                       {"run", "--count", "-1"},
                                                       {"run", "--count", "1.4"},
                                                       {"run", "--count", "0x10"},
                                                       {"run", "--count", " 1"},
                                                       {"run", "--count", "+1"},
                                                       {"run", "--count", ""},
                                                       {"run", "--count", "4294967297"},
                                                       {"run", "--count", "1", "--count", "2"},
                                                       {"run", "--size-limit", "0.4"},
                                                       {"run", "--wait", "inf"},
                                                       {"run", "--peers", "::1:7400"},
                                                       {"run", "--listen"},
                                                       {"run", "extra"},
                                                       {"group"},
                                                       {"group", "join"},
                                                       {"rm"}};
  for (const auto& arguments : cases) {
    Program p;
    const auto outcome = p.line.Parse(arguments);
    EXPECT_FALSE(outcome.proceed) << ::testing::PrintToString(arguments);
    EXPECT_EQ(outcome.exit_code, 2) << ::testing::PrintToString(arguments);
    EXPECT_EQ(std::count(outcome.text.begin(), outcome.text.end(), '\n'), 1) << outcome.text;
    EXPECT_THAT(outcome.text, HasSubstr("tool: "));
  }
}

TEST(CommandLineTest, VerbsMayHaveTwoWords) {
  Program p;
  const auto outcome = p.line.Parse({"group", "join", "--id", "3"});
  ASSERT_TRUE(outcome.proceed) << outcome.text;
  EXPECT_EQ(outcome.verb, "group join");
  EXPECT_EQ(p.group, "3");
}

TEST(CommandLineTest, ASubcommandsNameAloneIsAnArgumentOfAVerbThatTakesOne) {
  const auto parse = [](const std::vector<std::string>& arguments) {
    CommandLine line("tool", "A tool.", "BALLAST_TESTTOOL");
    std::string value;
    line.Verb("show", "Show.").Positional("WHAT", &value, "What.", /*required=*/false);
    line.Verb("show rights", "Show rights.").Positional("WHOSE", &value, "Whose.");
    const auto outcome = line.Parse(arguments);
    return outcome.proceed ? outcome.verb + ": " + value : "refused";
  };
  EXPECT_EQ(parse({"show", "x"}), "show: x");
  EXPECT_EQ(parse({"show", "rights"}), "show: rights");
  EXPECT_EQ(parse({"show", "--", "rights"}), "show: rights");
  EXPECT_EQ(parse({"show", "rights", "x"}), "show rights: x");
  EXPECT_EQ(parse({"show", "x", "rights"}), "refused");
}

TEST(CommandLineTest, HelpAndVersionSucceed) {
  {
    Program p;
    const auto outcome = p.line.Parse({"run", "--help"});
    EXPECT_FALSE(outcome.proceed);
    EXPECT_EQ(outcome.exit_code, 0);
    EXPECT_THAT(outcome.text, HasSubstr("--size-limit"));
  }
  Program p;
  const auto outcome = p.line.Parse({"--version"});
  EXPECT_EQ(outcome.exit_code, 0);
  EXPECT_THAT(outcome.text, HasSubstr(VersionText()));
}

// Whatever an argument looks like, it arrives as it was given.
const std::vector<std::string>& FreeTexts() {
  static const auto* const texts = new std::vector<std::string>{
      "[draft]", "[a,b]", "a,b", "{}",    "",       " a ",   "\"a\"", "'a'",  "a=b",
      "++",      "%%",    "run", "group", "#",      "a # b", "a\nb",  "\\n",  "\xff",
      "true",    "1.50",  "--",  "-",     "--json", "-x",    "[]",    "[[a]]"};
  return *texts;
}

TEST(CommandLineTest, OneArgumentIsOneValueByteForByte) {
  for (const std::string& text : FreeTexts()) {
    Program p;
    ASSERT_TRUE(
        p.line.Parse({"run", "--listen", text, "--note", text, "--note", "x", "--note", text})
            .proceed)
        << text;
    EXPECT_EQ(p.listen, text);
    EXPECT_THAT(p.notes, ElementsAre(text, "x", text));
    Program joined;
    ASSERT_TRUE(joined.line.Parse({"run", "--listen=" + text, "--note=" + text}).proceed) << text;
    EXPECT_EQ(joined.listen, text);
    EXPECT_THAT(joined.notes, ElementsAre(text));
    Program several;
    ASSERT_TRUE(several.line.Parse({"rm", "--", text, "x", text}).proceed) << text;
    EXPECT_THAT(several.keys, ElementsAre(text, "x", text));
    if (text.size() < 2 || text[0] != '-') {
      Program undashed;
      ASSERT_TRUE(undashed.line.Parse({"rm", text, text}).proceed) << text;
      EXPECT_THAT(undashed.keys, ElementsAre(text, text));
    }
  }
}

TEST(CommandLineTest, VariablesAndFilesGiveValuesByteForByte) {
  const std::string& path = ConfigPath();
  for (const std::string& text : FreeTexts()) {
    setenv("BALLAST_TESTTOOL_NOTE", text.c_str(), 1);
    setenv("BALLAST_TESTTOOL_LISTEN", text.c_str(), 1);
    Program by_variable;
    const bool parsed = by_variable.line.Parse({"run"}).proceed;
    unsetenv("BALLAST_TESTTOOL_NOTE");
    unsetenv("BALLAST_TESTTOOL_LISTEN");
    ASSERT_TRUE(parsed) << text;
    EXPECT_EQ(by_variable.listen, text.empty() ? "127.0.0.1:1" : text);
    EXPECT_EQ(by_variable.notes.size(), text.empty() ? 0u : 1u);

    std::string quoted;
    for (const char c : text) {
      quoted += c == '\n'               ? std::string("\\n")
                : c == '"' || c == '\\' ? std::string("\\") + c
                                        : std::string(1, c);
    }
    std::ofstream(path) << "[run]\nlisten = \"" << quoted << "\"  # a comment\nnote = [\"" << quoted
                        << "\", 'x']\n[rm]\n[group.join]\nid = 5\n";
    Program by_file;
    const auto outcome = by_file.line.Parse({"--config", path, "run"});
    ASSERT_TRUE(outcome.proceed) << text << outcome.text;
    EXPECT_EQ(by_file.listen, text);
    EXPECT_THAT(by_file.notes, ElementsAre(text, "x"));
    EXPECT_EQ(by_file.group, "") << "is for another verb";
  }
}

TEST(CommandLineTest, AConfigFileThatSaysNothingKnownIsRefusedWithItsLine) {
  const std::string& path = ConfigPath();
  for (const char* text : {"\nlisten = h:1", "\n[run]x", "\n[dance]\nlisten = 1", "\njson = maybe",
                           "\n[run]\nlisten", "\n[run]\nlisten = \"a", "\n[run]\nlisten = [a, b]",
                           "\n[run]\nlisten =", "\n[run]\nlisten = 'a' b"}) {
    std::ofstream(path) << text << "\n";
    Program p;
    const auto outcome = p.line.Parse({"--config", path, "run"});
    EXPECT_EQ(outcome.exit_code, 2) << text;
    EXPECT_THAT(outcome.text, HasSubstr("line ")) << text;
  }
  Program p;
  EXPECT_THAT(p.line.Parse({"--config", "/no/such", "run"}).text, HasSubstr("/no/such"));
}

TEST(CommandLineTest, SwitchesAndLettersStandAnywhere) {
  Program p;
  ASSERT_TRUE(p.line.Parse({"--json=false", "run", "--count=3"}).proceed);
  EXPECT_FALSE(p.json);
  EXPECT_EQ(p.count, 3u);
  bool all = false, quiet = false;
  std::string file;
  CommandLine line("tool", "A tool.", "BALLAST_TESTTOOL");
  line.global()
      .Bool("-a,--all", &all, "All.")
      .Bool("-q,--quiet", &quiet, "Quiet.")
      .String("-f,--file", &file, "File.");
  const auto outcome = line.Parse({"-aqf", "x"});
  ASSERT_TRUE(outcome.proceed) << outcome.text;
  EXPECT_TRUE(all && quiet);
  EXPECT_EQ(file, "x");
  EXPECT_TRUE(outcome.given.contains("--file"));
}

TEST(CommandLineTest, ErrorsShowWhatWasGivenAndNothingThatATerminalObeys) {
  Program p;
  const std::string text = p.line.Parse({"run", "\x1b[2J\xc2\x9b"}).text;
  EXPECT_EQ(text.find('\x1b'), std::string::npos);
  EXPECT_EQ(text.find('\x9b'), std::string::npos);
  EXPECT_THAT(text, HasSubstr("tool run --help"));
}

TEST(CommandLineTest, ConfigFileThenEnvironmentFillWhatIsNotGiven) {
  const std::string& path = ConfigPath();
  std::ofstream(path) << "[run]\ncount = 9\n";
  setenv("BALLAST_TESTTOOL_LISTEN", "from-env:1", 1);
  setenv("BALLAST_TESTTOOL_COUNT", "4", 1);
  Program p;
  const auto outcome = p.line.Parse({"--config", path, "run", "--wait", "2s"});
  unsetenv("BALLAST_TESTTOOL_LISTEN");
  unsetenv("BALLAST_TESTTOOL_COUNT");
  ASSERT_TRUE(outcome.proceed) << outcome.text;
  EXPECT_EQ(p.count, 9u) << "the file wins over the environment";
  EXPECT_EQ(p.listen, "from-env:1");
  EXPECT_EQ(p.wait, absl::Seconds(2));
}

TEST(CommandLineTest, AFlagMayNameItsVariable) {
  std::vector<std::string> cluster;
  CommandLine line("tool", "A tool.", "BALLAST_TESTTOOL");
  line.global().Addresses("--cluster", &cluster, "Addresses.").Environment("BALLAST_OTHER");
  setenv("BALLAST_OTHER", "a:1,b:2", 1);
  setenv("BALLAST_TESTTOOL_CLUSTER", "wrong:1", 1);
  const auto outcome = line.Parse({});
  unsetenv("BALLAST_OTHER");
  unsetenv("BALLAST_TESTTOOL_CLUSTER");
  ASSERT_TRUE(outcome.proceed) << outcome.text;
  EXPECT_THAT(cluster, ElementsAre("a:1", "b:2"));
}

TEST(CommandLineTest, FlagsAfterNoEnvironmentHaveNoVariable) {
  std::string first;
  std::string second;
  CommandLine line("tool", "A tool.", "BALLAST_TESTTOOL");
  line.global()
      .String("--first", &first, "A text.")
      .NoEnvironment()
      .String("--second", &second, "A text.");
  setenv("BALLAST_TESTTOOL_FIRST", "1", 1);
  setenv("BALLAST_TESTTOOL_SECOND", "2", 1);
  const auto outcome = line.Parse({});
  unsetenv("BALLAST_TESTTOOL_FIRST");
  unsetenv("BALLAST_TESTTOOL_SECOND");
  ASSERT_TRUE(outcome.proceed) << outcome.text;
  EXPECT_EQ(first, "1");
  EXPECT_EQ(second, "");
}

TEST(ParseBytesTest, KnowsUnitsAndBounds) {
  uint64_t bytes = 0;
  EXPECT_TRUE(ParseBytes("4096", &bytes) && bytes == 4096);
  EXPECT_TRUE(ParseBytes("1.5GiB", &bytes) && bytes == (uint64_t{3} << 29));
  EXPECT_TRUE(ParseBytes("10GB", &bytes) && bytes == 10000000000u);
  EXPECT_TRUE(ParseBytes("0.5KiB", &bytes) && bytes == 512);
  EXPECT_TRUE(ParseBytes("1.0", &bytes) && bytes == 1);
  EXPECT_TRUE(ParseBytes("18446744073709551615", &bytes) && bytes == UINT64_MAX);
  for (const char* bad : {"", "MiB", "1 MiB", "-1", "1XB", "20000000TiB", "1.2.3", "nan", "0.4",
                          "1.4", "0.3KiB", ".5GiB", "5.", "+1", "18446744073709551616"}) {
    EXPECT_FALSE(ParseBytes(bad, &bytes)) << bad;
  }
}

TEST(ParseTimeSpanTest, TakesWholeUnitsOnly) {
  absl::Duration span;
  EXPECT_TRUE(ParseTimeSpan("1m30s", absl::Milliseconds(1), &span) && span == absl::Seconds(90));
  EXPECT_TRUE(ParseTimeSpan("0.2s", absl::Milliseconds(1), &span));
  for (const char* bad : {"", "5", "-5s", "inf", "0.4ms", "1us", "soon"}) {
    EXPECT_FALSE(ParseTimeSpan(bad, absl::Milliseconds(1), &span)) << bad;
  }
}

}  // namespace
}  // namespace ballast
