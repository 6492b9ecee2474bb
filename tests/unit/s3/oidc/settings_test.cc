// SPDX-License-Identifier: Apache-2.0
#include "s3/config/openid_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "protos/cluster_service.pb.h"

namespace ballast::s3 {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using Variables = std::map<std::string, std::string>;

// Names without MINIO_ get the prefix of OpenID's variables. `more` replaces those of a valid provider.
absl::StatusOr<OpenIdSettings> ReadWith(Variables more) {
  more.insert({{"CONFIG_URL", "https://id.test/config"}, {"CLIENT_ID", "store"}});
  Variables variables;
  for (const auto& [name, value] : more) {
    variables[name.starts_with("MINIO_") ? name : "MINIO_IDENTITY_OPENID_" + name] = value;
  }
  return ReadOpenIdSettings(variables);
}

TEST(OpenIdSettingsTest, ReadsProvidersWithAndWithoutASuffix) {
  const OpenIdSettings settings =
      ReadWith({{"CLIENT_SECRET", "secret\r"},
                {"SCOPES", "openid, groups"},
                {"CLAIM_USERINFO", "ON"},
                {"CONFIG_URL_MY_CI", "http://ci/config"},
                {"CLIENT_ID_MY_CI", "ci"},
                {"ROLE_POLICY_MY_CI", "a,b"},
                {"MINIO_BROWSER_REDIRECT_URL", "https://store.test/ui/"}})
          .value();
  ASSERT_EQ(settings.providers.size(), 2U);
  EXPECT_EQ(settings.providers[0].name, "MY_CI");
  EXPECT_THAT(settings.providers[0].role_policies, ElementsAre("a", "b"));
  EXPECT_EQ(settings.providers[1],
            (oidc::Provider{.name = "default",
                            .config_url = "https://id.test/config",
                            .client_id = "store",
                            .client_secret = "secret",
                            .scopes = {"openid", "groups"},
                            .redirect_uri = "https://store.test/ui/oauth_callback",
                            .claim_userinfo = true,
                            .policy_claim = "policy"}));
  EXPECT_EQ(settings.understood.size(), 9U);
  EXPECT_THAT(settings.warnings, ElementsAre(HasSubstr("ROLE_POLICY_MY_CI applies to everybody")));
}

TEST(OpenIdSettingsTest, DoesNotClaimVariablesThatHaveNoEffect) {
  const OpenIdSettings settings =
      ReadWith({{"REDIRECT_URI_DYNAMIC", "on"}, {"VENDOR", "keycloak"}, {"CLIENT_ID_OTHER", "x"}})
          .value();
  EXPECT_THAT(settings.understood,
              ElementsAre("MINIO_IDENTITY_OPENID_CLIENT_ID", "MINIO_IDENTITY_OPENID_CONFIG_URL"));
  EXPECT_THAT(settings.warnings, ElementsAre(HasSubstr("until MINIO_BROWSER_REDIRECT_URL")));
}

TEST(OpenIdSettingsTest, AnEmptyUrlOrTheSwitchTurnsAProviderOff) {
  EXPECT_TRUE(ReadWith({{"CONFIG_URL", ""}})->providers.empty());
  EXPECT_TRUE(ReadWith({{"ENABLE", "off"}})->providers.empty());
}

TEST(OpenIdSettingsTest, AnErrorNamesTheVariable) {
  const Variables wrong = {
      {"CONFIG_URL", "id.test"},   {"CLIENT_ID", ""},
      {"CLAIM_USERINFO", "maybe"}, {"REDIRECT_URI", "https://store.test/"},
      {"CLAIM_NAME", "roles"},     {"MINIO_BROWSER_REDIRECT_URL", "store.test"}};
  for (const auto& [name, value] : wrong) {
    const absl::Status status = ReadWith({{name, value}, {"ROLE_POLICY", "a"}}).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << name;
    EXPECT_THAT(std::string(status.message()), HasSubstr(name + " "));
  }
}

TEST(OpenIdSettingsTest, RemovedLockedOutAndUnlistedNodesHaveLeft) {
  v1::ListNodesResponse cluster;
  for (uint32_t id = 1; id <= 4; ++id) {
    v1::Node& node = *cluster.add_nodes();
    node.set_node_id(id);
    node.set_state(v1::NODE_STATE_ACTIVE);
    node.set_principal_id(std::to_string(id));
    cluster.add_principals()->set_id(node.principal_id());
  }
  cluster.mutable_nodes(1)->set_state(v1::NODE_STATE_LEAVING);
  cluster.mutable_nodes(2)->set_state(v1::NODE_STATE_REMOVED);
  cluster.mutable_principals(3)->set_revoked(true);
  for (const char* node : {"1", "2", "no id"}) EXPECT_FALSE(HasLeftCluster(cluster, node)) << node;
  for (const char* node : {"3", "4", "5"}) EXPECT_TRUE(HasLeftCluster(cluster, node)) << node;
}

}  // namespace
}  // namespace ballast::s3
