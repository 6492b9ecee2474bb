// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/oidc/provider.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ballast::s3::oidc {
namespace {

using testing::ElementsAre;

Provider ClaimProvider() {
  return {.name = "id",
          .config_url = "https://id.test/c",
          .client_id = "store",
          .policy_claim = "policy"};
}

Identity IdentityFrom(const Provider& provider, const char* claims) {
  return IdentityOf(provider, Json::parse(claims)).value();
}

TEST(IdentityTest, AClaimNamesPoliciesAsAListOrAnArray) {
  Provider provider = ClaimProvider();
  EXPECT_THAT(IdentityFrom(provider, R"({"policy": "b.c, a:d,,b.c"})").policies,
              ElementsAre("a:d", "b.c"));
  EXPECT_THAT(IdentityFrom(provider, R"({"policy": ["x,admin", {}, "b"]})").policies,
              ElementsAre("admin", "b", "x"));
  EXPECT_THAT(IdentityFrom(provider, R"({"Policy": "a", "groups": "g"})").policies, ElementsAre());
  provider.policy_claim = "realm.roles";
  provider.groups_claim = "https://id.test/groups";
  const Identity nested =
      IdentityFrom(provider, R"({"realm": {"roles": ["r"]}, "https://id.test/groups": ["g"]})");
  EXPECT_THAT(nested.policies, ElementsAre("r"));
  EXPECT_THAT(nested.groups, ElementsAre("g"));
}

TEST(IdentityTest, ARoleIgnoresThePolicyClaimAndNeedsEveryCondition) {
  Provider provider = ClaimProvider();
  provider.policy_claim = "";
  provider.role_policies = {"deploy"};
  provider.conditions = {{"sub", {"repo:acme/*", "bot"}}, {"Trusted", {"true"}}};
  const Identity identity =
      IdentityFrom(provider, R"({"sub": "repo:acme/app", "Trusted": true, "policy": "admin"})");
  EXPECT_THAT(identity.policies, ElementsAre("deploy"));
  EXPECT_THAT(identity.claims.at("trusted"), ElementsAre("true"));
  for (const char* const claims :
       {R"({"sub": "bot"})", R"({"sub": "repo:acme2/app", "Trusted": true})",
        R"({"sub": "BOT", "Trusted": true})"}) {
    EXPECT_FALSE(IdentityOf(provider, Json::parse(claims)).ok()) << claims;
  }
}

TEST(IdentityTest, KeepsOnlyStandardClaimsAndSurvivesEncoding) {
  const Identity identity =
      IdentityFrom(ClaimProvider(), R"({"sub": "u", "name": "A\nB", "preferred_username": "",
      "groups": ["g", "h"], "picture": "data:", "nonce": "n", "policy": "p"})");
  EXPECT_THAT(identity.claims,
              ElementsAre(testing::Key("groups"), testing::Key("name"), testing::Key("sub")));
  EXPECT_EQ(DisplayNameOf(identity), "A\\nB");
  EXPECT_THAT(EncodeIdentity(identity), testing::Not(testing::HasSubstr("\n")));
  EXPECT_EQ(DecodeIdentity(EncodeIdentity(identity)), identity);
  EXPECT_EQ(DecodeIdentity(""), std::nullopt);
}

TEST(ProviderTest, ARoleNeedsARealConditionOrTheWaiver) {
  Provider provider = ClaimProvider();
  provider.role_policies = {"deploy"};
  EXPECT_FALSE(ValidateProvider(provider).ok());
  provider.policy_claim = "";
  EXPECT_FALSE(ValidateProvider(provider).ok());
  provider.conditions = {{"sub", {"a", "*"}}, {"aud", {"store"}}};
  EXPECT_FALSE(ValidateProvider(provider).ok());
  provider.conditions = {{"sub", {"repo:acme/*"}}};
  EXPECT_TRUE(ValidateProvider(provider).ok());
  provider.conditions = {};
  provider.any_subject = true;
  EXPECT_TRUE(ValidateProvider(provider).ok());
}

TEST(ProviderTest, AcceptsOnlyPlainHttpUrls) {
  EXPECT_TRUE(IsHttpUrl("http://[::1]:80/a?b=c@d"));
  for (const char* const url : {"", "https://", "https:///a", "file:///a", "javascript:a",
                                "http://u:p@h/", "http://h/a b", "http://h/#a", "http://h/\r\n"}) {
    EXPECT_FALSE(IsHttpUrl(url)) << url;
  }
  EXPECT_TRUE(IsRedirectUri("https://h/store/oauth_callback"));
  for (const char* const url : {"https://h/", "https://oauth_callback",
                                "https://h/a;b/oauth_callback", "https://h/?/oauth_callback"}) {
    EXPECT_FALSE(IsRedirectUri(url)) << url;
  }
}

TEST(ProviderTest, ARoleIsTheNameOrTheHashOfTheClientId) {
  Provider provider = ClaimProvider();
  provider.client_id = "abc";  // the SHA-1 example of FIPS 180
  EXPECT_TRUE(IsRoleOf(provider, "arn:minio:iam:eu::role/qZk-NkcGgWq6PiVxeFDCbJzQ2J0"));
  EXPECT_TRUE(IsRoleOf(provider, RoleArnOf(provider)));
  EXPECT_FALSE(IsRoleOf(provider, "arn:minio:iam:::role/grid"));
}

}  // namespace
}  // namespace ballast::s3::oidc
