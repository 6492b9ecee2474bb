// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/deployment.h"

#include "gtest/gtest.h"

namespace ballast::s3::importer::minio {
namespace {

TEST(ServerConfigTest, NamesOnlyWhatIsChangedOrInUse) {
  const auto config = ParseServerConfig(R"({
    "api": {"_": [{"key": "root_access", "value": "off"}, {"key": "requests_max", "value": "0"}]},
    "audit_webhook": {"_": [{"key": "enable", "value": "off"}, {"key": "endpoint", "value": "x"}],
                      "siem": [{"key": "enable", "value": "on"}, {"key": "endpoint", "value": "x"}]},
    "cache": {"_": null}, "site": {"_": [{"key": "region", "value": "eu"}]}})");
  ASSERT_TRUE(config.ok());
  EXPECT_FALSE(config->root_access);
  EXPECT_EQ(s3::config::Classify(config->settings).carried,
            (std::vector<std::string>{"api root_access", "audit_webhook:siem", "site region"}));
  EXPECT_TRUE(ParseServerConfig(R"({"api": {"_": []}})")->root_access);
}

TEST(ServerConfigTest, AnUnknownFormIsNotTakenForTheDefaults) {
  for (const char* file : {"", "[]", R"({"api": 1})", R"({"api": {"_": "off"}})",
                           R"({"api": {"_": [{"key": "root_access", "value": false}]}})"}) {
    EXPECT_TRUE(absl::IsDataLoss(ParseServerConfig(file).status())) << file;
  }
}

}  // namespace
}  // namespace ballast::s3::importer::minio
