// SPDX-License-Identifier: Apache-2.0
// The subcommand `protection`, and the updates of the settings that it makes.
#include "client/health/protection.h"

#include "programs/ballast/cli_options.h"
#include "programs/ballast/output/text_output.h"
#include "tests/support/message_text.h"
#include "tests/support/status_matchers.h"

namespace ballast::client {
namespace {

// In a store of three replicas whose bucket "own" survives one failure.
std::string PlannedUpdate(const std::string& bucket, const std::string& erasure,
                          std::optional<uint32_t> failures) {
  v1::Settings now;
  now.set_default_replicas(3);
  now.add_protections();
  now.add_protections()->set_bucket("own");
  now.mutable_protections(1)->set_failures(1);
  v1::Protection protection = ParseErasure(erasure).value();
  protection.set_bucket(bucket);
  const auto request = PlanProtection(now, protection, failures);
  return request.ok() ? testing::MessageText(*request) : std::string(request.status().message());
}

TEST(PlanProtectionTest, TheStoresFailuresAreItsDefaultReplicas) {
  EXPECT_EQ(PlannedUpdate("", "auto", 1),
            "default_replicas: 2 min_replicas: 1 set_protection { mode: ERASURE_MODE_AUTO }");
  EXPECT_EQ(PlannedUpdate("", "off", 0), "default_replicas: 1 min_replicas: 1 set_protection { }");
  EXPECT_EQ(PlannedUpdate("", "6+3", std::nullopt),
            "default_replicas: 4 min_replicas: 3 set_protection { mode: ERASURE_MODE_FIXED "
            "data_fragments: 6 parity_fragments: 3 }");
}

TEST(PlanProtectionTest, WithoutANumberAsManyFailuresAreSurvivedAsBefore) {
  EXPECT_EQ(PlannedUpdate("", "off", std::nullopt), "set_protection { }");
  EXPECT_EQ(PlannedUpdate("own", "off", std::nullopt),
            R"(set_protection { bucket: "own" failures: 1 })");
  EXPECT_EQ(PlannedUpdate("new", "off", std::nullopt),
            R"(set_protection { bucket: "new" failures: 2 })");
}

TEST(PlanProtectionTest, ABucketLeavesTheStoresSettingsAlone) {
  EXPECT_EQ(PlannedUpdate("own", "auto", 4),
            R"(set_protection { bucket: "own" failures: 4 mode: ERASURE_MODE_AUTO })");
}

TEST(ProtectionTextTest, ShowsPendingBundlesWithoutABacklog) {
  ProtectionStatus status;
  status.settings.set_default_replicas(3);
  status.state.set_bundles(true);
  EXPECT_THAT(ProtectionText(status), ::testing::Not(::testing::HasSubstr("converting")));
  status.state.set_converting(true);
  EXPECT_THAT(ProtectionText(status), ::testing::HasSubstr("converting: recent changes"));
}

TEST(ProtectionVerbTest, AcceptsItsDocumentedForms) {
  const std::vector<std::vector<std::string>> forms = {
      {"protection"},
      {"protection", "--wait"},
      {"protection", "--survive", "0"},
      {"protection", "--survive", "2", "--erasure", "4+2"},
      {"protection", "photos", "--erasure", "off", "--survive", "4"},
      {"protection", "photos", "--inherit", "--wait"}};
  for (const auto& arguments : forms) {
    const CliParse parse = ParseCli(arguments);
    EXPECT_TRUE(parse.proceed) << parse.text;
  }
}

TEST(ProtectionVerbTest, BadInputIsOneLineThatSaysWhatIsWrong) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases = {
      {{"--survive", "5"}, "0 to 4"},
      {{"--survive", "4294967297"}, "0 to 4"},
      {{"--survive", "-1"}, "--survive"},
      {{"--survive", "two"}, "--survive"},
      {{"--survive", ""}, "--survive"},
      {{"--erasure", ""}, "auto, off or K+M"},
      {{"--erasure", "on\n"}, "auto, off or K+M"},
      {{"--erasure", "1+0"}, "2 to 8 data fragments"},
      {{"--erasure", "10+4"}, "2 to 8 data fragments"},
      {{"--erasure", "2+3"}, "M at most K"},
      {{"--erasure", "4+2", "--survive", "3"}, "4+2 survives 2, not 3"},
      {{"--inherit"}, "needs a bucket"},
      {{"photos", "--inherit", "--survive", "1"}, "excludes"},
      {{"", "--survive", "1"}, "BUCKET is empty"}};
  for (auto [arguments, text] : cases) {
    arguments.insert(arguments.begin(), "protection");
    SCOPED_TRACE(::testing::PrintToString(arguments));
    const CliParse parse = ParseCli(arguments);
    EXPECT_FALSE(parse.proceed);
    EXPECT_EQ(parse.exit_code, 2);
    EXPECT_THAT(parse.text, ::testing::HasSubstr(text));
    EXPECT_EQ(parse.text.find('\n'), parse.text.size() - 1);
  }
}

}  // namespace
}  // namespace ballast::client
