// SPDX-License-Identifier: Apache-2.0

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_join.h"
#include "catalog/protocol/s3_error.h"
#include "s3/integrations/oidc/provider.h"

namespace ballast::s3::oidc {
namespace {

// The policies, or the error's code.
std::string GrantedTo(const std::string& rules, const std::string& account,
                      const std::string& prefix = "system:serviceaccount:") {
  const Provider provider{.name = "kubernetes",
                          .service_accounts = ParseServiceAccountRules({rules}).value()};
  const auto identity = IdentityOf(provider, {{"sub", prefix + account}, {"policy", "claimed"}});
  if (!identity.ok()) return std::string(ErrorOf(identity.status()).name);
  return absl::StrJoin(identity->policies, " ");
}

TEST(ServiceAccountsTest, RulesComeFromListsLinesAndRepeatedFlags) {
  ServiceAccountRules expected;
  expected["shop/web"] = {"a", "b", "team:c"};
  expected["ci-*/job.?"] = {"d"};
  EXPECT_EQ(
      ParseServiceAccountRules({"shop/web = a, b;\r\nci-*/job.?=d\n", "shop/web=team:c"}).value(),
      expected);
  EXPECT_TRUE(ParseServiceAccountRules({" ; "})->empty());
}

TEST(ServiceAccountsTest, AWrongRuleIsQuoted) {
  for (const char* rule : {"web=a", "*=a", "shop/=a", "/web=a", "shop/web", "shop/web=,",
                           "shop:web=a", "Shop/web=a", "a/b/c=d", "a/b=c,d/e=f", "a/b=c d/e=f"}) {
    const absl::Status status = ParseServiceAccountRules({"good/rule=a", rule}).status();
    EXPECT_THAT(std::string(status.message()), testing::StartsWith(std::string("'") + rule + "'"));
  }
  EXPECT_FALSE(ParseServiceAccountRules({"a/b=" + std::string(70'000, 'p')}).ok());
}

TEST(ServiceAccountsTest, NamespaceAndNameMustMatchTheSameRule) {
  const std::string rules = "shop/web=a;ci/job=b;team-*/backup=c";
  EXPECT_EQ(GrantedTo(rules, "shop:web"), "a");
  EXPECT_EQ(GrantedTo(rules, "team-1:backup"), "c");
  for (const char* other : {"shop:job", "ci:web", "shop:web2", "myshop:web", "team-1:no-backup"})
    EXPECT_EQ(GrantedTo(rules, other), "AccessDenied") << other;
}

TEST(ServiceAccountsTest, AllMatchingRulesApply) {
  EXPECT_EQ(GrantedTo("shop/*=b,a;*/web=c,a;shop/db=d", "shop:web"), "a b c");
}

TEST(ServiceAccountsTest, WildcardsMatchOnlyServiceAccounts) {
  EXPECT_EQ(GrantedTo("*/*=a", "shop:web", ""), "AccessDenied");
  for (const char* other : {"shop", ":web", "a:b:c", "a/b:c", "*:*"})
    EXPECT_EQ(GrantedTo("*/*=a", other), "AccessDenied") << other;
}

}  // namespace
}  // namespace ballast::s3::oidc
