// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/cli_options.h"

#include <stdlib.h>

#include <functional>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "programs/ballast/verbs.h"

namespace ballast::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;

CliOptions Parsed(const std::vector<std::string>& arguments) {
  const CliParse parse = ParseCli(arguments, AddDiskStateVerbs);
  EXPECT_TRUE(parse.proceed) << parse.text;
  EXPECT_TRUE(parse.run) << "a verb without code";
  return parse.options;
}

TEST(CliOptionsTest, PutTakesAFileAKeyAndItsFlags) {
  const CliOptions options =
      Parsed({"put", "f.mkv", "films/f.mkv", "--replicas", "2", "--if-generation-match", "0",
              "--meta", "a=1,2", "--meta", "b=x=y", "--chunk-size", "1MiB", "--parallel", "4"});
  EXPECT_EQ(options.verb, "put");
  EXPECT_EQ(options.file, "f.mkv");
  EXPECT_EQ(options.key, "films/f.mkv");
  EXPECT_EQ(options.replicas, 2u);
  EXPECT_EQ(options.if_generation_match, 0u);
  EXPECT_THAT(options.metadata, ElementsAre(Pair("a", "1,2"), Pair("b", "x=y")));
  EXPECT_EQ(options.chunk_bytes, MiB(1));
  EXPECT_EQ(options.parallel, 4u);
  EXPECT_THAT(options.cluster, ElementsAre("127.0.0.1:7400"));
  EXPECT_EQ(Parsed({"put", "-", "k"}).file, "-");
  EXPECT_EQ(Parsed({"put", "-", "k"}).if_generation_match, std::nullopt);
}

TEST(CliOptionsTest, AKeyMayBeAVerbOrBeginWithADash) {
  EXPECT_EQ(Parsed({"stat", "rm"}).key, "rm");
  EXPECT_EQ(Parsed({"put", "f", "ls"}).key, "ls");
  EXPECT_EQ(Parsed({"stat", "--", "-key"}).key, "-key");
}

// Every option and argument that takes free text takes it byte for byte.
TEST(CliOptionsTest, FreeTextArrivesAsItWasGiven) {
  using Options = const CliOptions&;
  struct Case {
    std::vector<std::string> arguments;  // "@" is the text
    std::function<std::vector<std::string>(Options)> get;
  };
  const auto keys = [](Options o) { return o.keys; };
  const auto servers = [](Options o) { return o.servers; };
  const std::vector<Case> cases = {
      {{"put", "--", "@", "@"},
       [](Options o) {
         return std::vector{o.file, o.key};
       }},
      {{"put", "f", "k", "--meta", "n=@", "--meta", "m=@"},
       [](Options o) {
         return std::vector{o.metadata[0].second, o.metadata[1].second};
       }},
      {{"get", "--", "@", "@"},
       [](Options o) {
         return std::vector{o.key, o.file};
       }},
      {{"cp", "--", "@", "b"}, [](Options o) { return std::vector{o.key}; }},
      {{"cp", "--", "b", "@"}, [](Options o) { return std::vector{o.target_key}; }},
      {{"replicas", "--", "@", "2"}, [](Options o) { return std::vector{o.key}; }},
      {{"ls", "--start-after", "@", "--", "@"},
       [](Options o) {
         return std::vector{o.prefix, o.start_after};
       }},
      {{"stat", "--", "@"}, [](Options o) { return std::vector{o.key}; }},
      {{"rm", "--", "@", "@"}, keys},
      {{"disk", "drain", "--", "@", "@"}, servers},
      {{"disk", "undrain", "--", "@"}, servers},
      {{"fsck", "--purge", "@", "--server", "@"},
       [](Options o) {
         return std::vector{o.purge, o.servers[0]};
       }},
      {{"explain", "--", "@"}, [](Options o) { return std::vector{o.key}; }},
      {{"pool", "create", "--", "@"}, [](Options o) { return std::vector{o.pool}; }},
      {{"pool", "delete", "--", "@"}, [](Options o) { return std::vector{o.pool}; }},
      {{"pool", "show", "--", "@"}, [](Options o) { return std::vector{o.pool}; }},
      {{"pool", "add", "--", "p", "@", "@"}, servers},
      {{"pool", "remove", "--", "p", "@"}, servers},
      {{"pool", "drain", "--", "p", "@"}, servers},
      {{"pool", "undrain", "--", "p", "@"}, servers},
      {{"pool", "route", "--", "p", "@", "@"}, keys}};
  for (const char* text : {"[draft]", "[a,b]", "a,b", "{}", "++", "%%", " a ", "'a'", "\"a\"", "ls",
                           "-x", "a\nb", "\\n", "a=b"}) {
    for (const Case& one : cases) {
      std::vector<std::string> arguments = one.arguments;
      size_t texts = 0;
      for (std::string& argument : arguments) {
        const size_t at = argument.find('@');
        if (at != std::string::npos) {
          argument.replace(at, 1, text);
          ++texts;
        }
      }
      EXPECT_EQ(one.get(Parsed(arguments)), std::vector<std::string>(texts, text))
          << ::testing::PrintToString(arguments);
    }
  }
}

TEST(CliOptionsTest, AnEmptyValueIsNoAbsentFlag) {
  for (const std::vector<std::string>& arguments :
       std::vector<std::vector<std::string>>{{"put", "f", "k", "--if-generation-match", ""},
                                             {"rm", "k", "--if-generation-match="},
                                             {"get", "k", "-", "--range", ""},
                                             {"get", "k", "-", "--length", ""},
                                             {"get", "k", ""},
                                             {"settings", "--grace", ""},
                                             {"pool", "add", "p", "s", "--weight", ""}}) {
    EXPECT_EQ(ParseCli(arguments).exit_code, 2) << ::testing::PrintToString(arguments);
  }
}

TEST(CliOptionsTest, ExplainTakesAThingOrAShard) {
  EXPECT_EQ(Parsed({"explain", "k"}).key, "k");
  EXPECT_EQ(Parsed({"explain", "--shard", "5"}).shards, std::vector<uint32_t>{5});
  for (const std::vector<std::string>& arguments : std::vector<std::vector<std::string>>{
           {"explain"}, {"explain", "k", "--shard", "5"}, {"explain", "--shard", "five"}}) {
    EXPECT_EQ(ParseCli(arguments).exit_code, 2) << ::testing::PrintToString(arguments);
  }
}

TEST(CliOptionsTest, WeightsOfGroupsAreOneToAThousand) {
  EXPECT_EQ(Parsed({"group", "weight", "2", "1000"}).group_weight, 1000u);
  EXPECT_EQ(Parsed({"group", "join", "2", "h:1", "--weight", "3"}).group_weight, 3u);
  EXPECT_EQ(Parsed({"group", "join", "2", "h:1"}).group_weight, 0u);
  for (const char* weight : {"0", "1001", "-1", "two", ""}) {
    EXPECT_EQ(ParseCli({"group", "weight", "2", weight}).exit_code, 2) << weight;
    EXPECT_EQ(ParseCli({"group", "join", "2", "h:1", "--weight", weight}).exit_code, 2) << weight;
  }
}

TEST(CliOptionsTest, HealthTakesOneAddress) {
  EXPECT_EQ(Parsed({"health", "127.0.0.1:7600"}).address, "127.0.0.1:7600");
  EXPECT_EQ(Parsed({"health", "chunkserver-1:7600"}).address, "chunkserver-1:7600");
  for (const char* address : {"7600", "host", ":", "host:port"}) {
    EXPECT_EQ(ParseCli({"health", address}).exit_code, 2) << address;
  }
  EXPECT_EQ(ParseCli({"health"}).exit_code, 2);
}

TEST(CliOptionsTest, GetNamesItsFileAfterTheKeyUnlessTold) {
  EXPECT_EQ(Parsed({"get", "films/f.mkv"}).file, "f.mkv");
  EXPECT_EQ(Parsed({"get", "films/f.mkv", "-"}).file, "-");
  EXPECT_EQ(Parsed({"get", "films/f.mkv", "other"}).file, "other");
  for (const char* key : {"films/", "a/..", "."}) {
    EXPECT_EQ(ParseCli({"get", key}).exit_code, 2) << key;
  }
}

TEST(CliOptionsTest, CpTakesTwoKeysAndWhatPutHas) {
  const CliOptions options = Parsed({"cp", "a", "b", "--replicas", "2", "--if-generation-match",
                                     "0", "--parallel", "5", "--json"});
  EXPECT_EQ(options.verb, "cp");
  EXPECT_EQ(options.key, "a");
  EXPECT_EQ(options.target_key, "b");
  EXPECT_EQ(options.replicas, 2u);
  EXPECT_EQ(options.if_generation_match, 0u);
  EXPECT_EQ(options.parallel, 5u);
  EXPECT_TRUE(options.json);
  EXPECT_EQ(ParseCli({"cp", "a"}).exit_code, 2);
  EXPECT_EQ(ParseCli({"cp", "a", "b", "--replicas", "6"}).exit_code, 2);
  const CliParse same = ParseCli({"cp", "a", "a"});
  EXPECT_EQ(same.exit_code, 2);
  EXPECT_THAT(same.text, HasSubstr("onto itself"));
}

TEST(CliOptionsTest, ReplicasAreOneToFive) {
  EXPECT_EQ(Parsed({"replicas", "k", "5"}).replicas, 5u);
  EXPECT_EQ(Parsed({"replicas", "k", "1"}).key, "k");
  for (const char* number : {"0", "6", "-1", "two", "", "4294967297"}) {
    EXPECT_EQ(ParseCli({"replicas", "k", number}).exit_code, 2) << number;
  }
  EXPECT_EQ(ParseCli({"replicas", "k"}).exit_code, 2);
}

TEST(CliOptionsTest, RangesIncludeBothEnds) {
  const CliOptions closed = Parsed({"get", "k", "-", "--range", "10-19"});
  EXPECT_EQ(closed.offset_bytes, 10u);
  EXPECT_EQ(closed.length_bytes, 10u);
  EXPECT_FALSE(closed.spread);
  EXPECT_TRUE(Parsed({"get", "k", "-", "--spread"}).spread);
  const CliOptions open = Parsed({"get", "k", "-", "--range", "5-"});
  EXPECT_EQ(open.offset_bytes, 5u);
  EXPECT_EQ(open.length_bytes, std::nullopt);
  const CliOptions parts = Parsed({"get", "k", "-", "--offset", "1MiB", "--length", "64KiB"});
  EXPECT_EQ(parts.offset_bytes, MiB(1));
  EXPECT_EQ(parts.length_bytes, KiB(64));
}

TEST(CliOptionsTest, SettingsShowOrChangeOnlyWhatIsNamed) {
  EXPECT_FALSE(Parsed({"settings"}).changes_settings);
  EXPECT_FALSE(Parsed({"settings", "show"}).changes_settings);
  for (const CliOptions& options :
       {Parsed({"settings", "--min-replicas", "1", "--grace", "10m"}),
        Parsed({"settings", "set", "--min-replicas", "1", "--grace", "10m"})}) {
    EXPECT_TRUE(options.changes_settings);
    EXPECT_EQ(options.settings.min_replicas(), 1u);
    EXPECT_EQ(options.settings.grace_ms(), 600000u);
    EXPECT_FALSE(options.settings.has_default_replicas());
    EXPECT_FALSE(options.settings.has_inline_bytes());
  }
}

TEST(CliOptionsTest, GroupJoinTakesANumberAndItsMasters) {
  const CliOptions options = Parsed({"group", "join", "2", "a:1", "b:2", "c:3"});
  EXPECT_EQ(options.verb, "group join");
  EXPECT_EQ(options.group, 2u);
  EXPECT_THAT(options.masters, ElementsAre(Pair(1, "a:1"), Pair(2, "b:2"), Pair(3, "c:3")));
  EXPECT_THAT(Parsed({"group", "join", "2", "3=c:1", "1=a:2", "4=d:1"}).masters,
              ElementsAre(Pair(1, "a:2"), Pair(3, "c:1"), Pair(4, "d:1")));
  EXPECT_EQ(Parsed({"group", "leave", "2"}).verb, "group leave");
  EXPECT_EQ(Parsed({"group", "list"}).verb, "group list");
}

TEST(CliOptionsTest, ShardsAreNumbersFromZero) {
  EXPECT_THAT(Parsed({"shards", "0", "65535"}).shards, ElementsAre(0u, 65535u));
  EXPECT_TRUE(Parsed({"shards"}).shards.empty());
  const CliOptions options = Parsed({"shard", "move", "17", "2"});
  EXPECT_EQ(options.verb, "shard move");
  EXPECT_THAT(options.shards, ElementsAre(17u));
  EXPECT_EQ(options.group, 2u);
}

TEST(CliOptionsTest, WhatMovesShardsWaitsUnlessToldNotTo) {
  for (std::vector<std::string> arguments : std::vector<std::vector<std::string>>{
           {"group", "join", "2", "a:1"}, {"group", "leave", "2"}, {"shard", "move", "1", "2"}}) {
    EXPECT_FALSE(Parsed(arguments).no_wait);
    arguments.push_back("--no-wait");
    EXPECT_TRUE(Parsed(arguments).no_wait);
  }
}

TEST(CliOptionsTest, TheClusterComesFromFlagOrEnvironment) {
  ASSERT_EQ(::setenv("BALLAST_CLUSTER", "far:1,near:2", 1), 0);
  EXPECT_THAT(Parsed({"status"}).cluster, ElementsAre("far:1", "near:2"));
  EXPECT_THAT(Parsed({"status", "--cluster", "here:3"}).cluster, ElementsAre("here:3"));
  EXPECT_THAT(Parsed({"--cluster", "here:3", "status"}).cluster, ElementsAre("here:3"));
  ASSERT_EQ(::unsetenv("BALLAST_CLUSTER"), 0);
}

TEST(CliOptionsTest, MisuseIsOneLineAndExitStatusTwo) {
  const std::vector<std::vector<std::string>> cases = {
      {},
      {"dance"},
      {"put"},
      {"put", "file"},
      {"put", "file", "key", "extra"},
      {"put", "file", "key", "--nope"},
      {"put", "file", "key", "--replicas", "6"},
      {"put", "file", "key", "--replicas", "many"},
      {"put", "file", "key", "--meta", "novalue"},
      {"put", "file", "key", "--meta", "=novalue"},
      {"put", "file", "key", "--if-generation-match", "-1"},
      {"put", "file", "key", "--chunk-size", "100"},
      {"put", "file", "key", "--chunk-size", "128MiB"},
      {"put", "file", "key", "--parallel", "0"},
      {"get", "key", "-", "--range", "9-1"},
      {"get", "key", "-", "--range", "x"},
      {"get", "key", "-", "--range", "1"},
      {"get", "key", "-", "--range", "1-2", "--offset", "3"},
      {"get", "key", "-", "--length", "much"},
      {"get", "key", "-", "--json"},
      {"rm"},
      {"rm", "a", "b", "--if-generation-match", "4"},
      {"group", "join", "0", "a:1"},
      {"group", "join", "1", "nowhere"},
      {"group", "join", "1"},
      {"group"},
      {"group", "leave"},
      {"group", "list", "1"},
      {"shards", "-1"},
      {"shards", "65536"},
      {"shard"},
      {"shard", "move", "1"},
      {"shard", "move", "one", "2"},
      {"shard", "move", "1", "0"},
      {"migrations", "1"},
      {"settings", "--grace", "5"},
      {"settings", "--grace", "0.4ms"},
      {"settings", "--rebalance-mbps", "0.4"},
      {"settings", "--repair-mbps", "10MB"},
      {"settings", "--min-replicas", "1.4"},
      {"settings", "--default-replicas", "3.0"},
      {"settings", "--scrub-days", "7.5"},
      {"settings", "--inline-bytes", "0.5"},
      {"status", "--timeout", "11m"},
      {"ls", "-0", "--json"},
      {"ls", "-0", "--long"},
      {"ls", "--limit", "1e3"},
      {"health", "::1:7400"},
      {"group", "join", "1", "::1:7500"},
      {"settings", "--master-groups", "65"},
      {"settings", "erase"},
      {"settings", "set"},
      {"settings", "show", "--min-replicas", "1"},
      {"status", "--cluster", "nowhere"},
  };
  for (const auto& arguments : cases) {
    const CliParse parse = ParseCli(arguments, AddDiskStateVerbs);
    const std::string shown = ::testing::PrintToString(arguments);
    EXPECT_FALSE(parse.proceed) << shown;
    EXPECT_EQ(parse.exit_code, 2) << shown;
    EXPECT_EQ(parse.text.find('\n'), parse.text.size() - 1) << shown << parse.text;
    EXPECT_THAT(parse.text, HasSubstr("--help")) << shown;
  }
}

// Words of the verbs that a help text lists.
std::vector<std::string> VerbsIn(const std::string& help) {
  std::vector<std::string> verbs;
  const size_t list = help.find("\nSubcommands:\n");
  const std::string rest = list == std::string::npos ? "" : help.substr(list + 14);
  for (absl::string_view line : absl::StrSplit(rest, '\n')) {
    if (!absl::ConsumePrefix(&line, "  ")) {
      break;
    }
    verbs.emplace_back(line.substr(0, line.find(' ')));
  }
  return verbs;
}

TEST(CliOptionsTest, ExamplesFitTheirCommand) {
  std::vector<std::vector<std::string>> paths = {{}};
  for (size_t i = 0; i < paths.size(); ++i) {
    const std::vector<std::string> path = paths[i];
    std::vector<std::string> arguments = path;
    arguments.push_back("--help");
    const std::string help = ParseCli(arguments).text;
    for (const std::string& verb : VerbsIn(help)) {
      paths.push_back(path);
      paths.back().push_back(verb);
    }
    const size_t example = help.find("Example");
    if (example != std::string::npos) {
      EXPECT_THAT(help.substr(example), HasSubstr("ballast " + absl::StrJoin(path, " ")));
    }
  }
  EXPECT_GT(paths.size(), 30u);
}

TEST(CliOptionsTest, HelpAndVersionSucceed) {
  const CliParse help = ParseCli({"--help"});
  EXPECT_EQ(help.exit_code, 0);
  EXPECT_THAT(help.text, HasSubstr("Examples:"));
  EXPECT_THAT(help.text, HasSubstr("127.0.0.1:7400"));
  EXPECT_THAT(ParseCli({"put", "--help"}).text, HasSubstr("--replicas"));
  EXPECT_THAT(ParseCli({"--version"}).text, HasSubstr("ballast 2."));
}

}  // namespace
}  // namespace ballast::client
