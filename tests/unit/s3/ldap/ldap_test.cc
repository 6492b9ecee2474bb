// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "absl/strings/match.h"
#include "s3/integrations/ldap/accounts.h"
#include "s3/integrations/ldap/lookup.h"
#include "s3/integrations/ldap/person.h"

namespace ballast::s3::ldap {
namespace {

constexpr absl::Time kNow = absl::FromUnixSeconds(1'800'000'000);

Person Alice() { return {"UID=Alice, dc=org", "Alice", {"CN=Staff,dc=org"}, "01"}; }

absl::StatusOr<Settings> With(config::Values values) {
  values.insert({{"server_addr", "example.org"},
                 {"user_dn_search_base_dn", "dc=org; DC=com"},
                 {"user_dn_search_filter", "(uid=%s)"}});
  return SettingsOf({{kEntry, values}}, kEntry, "");
}

TEST(DnTest, SpellingsShareOneKey) {
  for (const char* dn : {"cn=Zoé\\, Ж+sn=Ł,dc=org", " SN = ł + CN = ZOÉ\\2c ж ; DC=Org",
                         "cn=zo\\c3\\a9\\2C ж+sn=ł,dc=org", "cn=zoE\u0301\\, ж+sn=ł,dc=org"})
    EXPECT_EQ(DnKey(dn), "cn=zoé\\, ж+sn=ł,dc=org") << dn;
  EXPECT_EQ(*NormalizeDn("CN=\\20Zo\\c3\\a9\\0a\\  , DC=Org"), "cn=\\ Zoé\\0a\\ ,dc=Org");
  EXPECT_EQ(Fold("山😀Ẩ"), "山😀ẩ");
}

TEST(DnTest, DifferentNamesStayApart) {
  EXPECT_NE(DnKey("cn=zoe"), DnKey("cn=zoé"));
  EXPECT_NE(DnKey("cn=k"), DnKey("cn=\u212a"));
  EXPECT_NE(DnKey("cn=a\\,ou=b"), DnKey("cn=a,ou=b"));
  EXPECT_FALSE(IsBelow("cn=a\\,ou=b,dc=org", "ou=b,dc=org"));
  EXPECT_TRUE(IsBelow("cn=a,OU=B,dc=org", "ou=b, dc=org"));
}

TEST(DnTest, RefusesMalformedNames) {
  for (const char* dn :
       {"", "alice", "cn=", "=a", "cn=a,", "cn=a+", "cn=a\\", "cn=\\4", "cn=\\zz", "cn=\\ff"})
    EXPECT_FALSE(NormalizeDn(dn).ok()) << dn;
}

TEST(EntryTest, FiltersTakeValuesAsText) {
  EXPECT_EQ(FillFilter("(|(a=%s)(b=%d))", "*)(%d", "cn=\\,%s"),
            "(|(a=\\2a\\29\\28%d)(b=cn=\\5c,%s))");
  EXPECT_EQ(FilterForAnyName("(|(a:caseExactMatch:=%s)(b=%s@x)(c=%s*))"), "(|(a=*)(b=*@x)(c=*))");
  EXPECT_EQ(LoginNamesOf({"", {{"mail", "a@y"}, {"mail", "b@y"}, {"upn", "Al@X"}}},
                         "(&(c=d)(|(UPN=%s@x)(mail=%s)))"),
            (std::vector<std::string>{"Al", "a@y", "b@y"}));
}

TEST(EntryTest, OnlyAUserOfActiveDirectoryNeedsItsAccountState) {
  EXPECT_TRUE(HidesAccountState({"", {{"objectguid", "1"}}}));
  EXPECT_TRUE(HidesAccountState(
      {"", {{"objectguid", "1"}, {"objectclass", "top"}, {"objectclass", "user"}}}));
  EXPECT_FALSE(HidesAccountState({"", {{"objectguid", "1"}, {"objectclass", "contact"}}}));
  EXPECT_FALSE(HidesAccountState({"", {{"objectguid", "1"}, {"useraccountcontrol", "512"}}}));
  EXPECT_FALSE(HidesAccountState({"", {{"entryuuid", "1"}}}));
}

TEST(EntryTest, ALockoutDisablesNobody) {
  const auto disabled = [](const char* name, const char* value) {
    return IsDisabled({"", {{name, value}}}, kNow);
  };
  EXPECT_TRUE(disabled("useraccountcontrol", "514"));
  EXPECT_FALSE(disabled("useraccountcontrol", "528"));
  EXPECT_TRUE(disabled("accountexpires", "132000000000000000"));
  EXPECT_FALSE(disabled("accountexpires", "0"));
  EXPECT_FALSE(disabled("accountexpires", "9223372036854775807"));
  EXPECT_TRUE(disabled("nsaccountlock", "TRUE"));
  EXPECT_TRUE(disabled("pwdaccountlockedtime", "000001010000Z"));
  EXPECT_FALSE(disabled("pwdaccountlockedtime", "20270101000000Z"));
}

TEST(EntryTest, ReadsBothFormsOfTime) {
  for (const char* time : {"20270115080000Z", "20270115080000.0Z"})
    EXPECT_EQ(CreatedUnixMs({"", {{"createtimestamp", time}}}), 1'800'000'000'000U);
}

TEST(LdapSettingsTest, TlsIsTheDefaultAndStartTlsOverridesInsecure) {
  EXPECT_EQ(With({})->servers[0].port, 636);
  EXPECT_EQ(With({})->transport, Settings::Transport::kTls);
  const Settings both =
      *With({{"server_addr", "[::1], b:1"}, {"server_insecure", "on"}, {"server_starttls", "on"}});
  EXPECT_EQ(both.transport, Settings::Transport::kStartTls);
  EXPECT_EQ(both.servers, (std::vector<Server>{{"::1", 389}, {"b", 1}}));
}

TEST(LdapSettingsTest, AnErrorNamesItsKey) {
  const config::Values wrong = {{"server_addr", "ldaps://a"},
                                {"server_insecure", "maybe"},
                                {"user_dn_search_filter", "(uid=a)"},
                                {"group_search_base_dn", "groups"},
                                {"sync_interval", "0"},
                                {"srv_record_name", "x"}};
  for (const auto& one : wrong)
    EXPECT_TRUE(absl::StrContains(With({one}).status().message(), one.first)) << one.first;
}

TEST(SrvTest, OrdersServersAndTrustsOnlyTheDomain) {
  const char bytes[] =
      "\0\0\0\0\0\1\0\2\0\0\0\0\3org\0\0\41\0\1"
      "\300\14\0\41\0\1\0\0\0\0\0\12\0\2\0\0\0\7\1x\300\14"
      "\300\14\0\41\0\1\0\0\0\0\0\12\0\1\0\0\2\174\1y\300\14";
  const std::string response(bytes, sizeof bytes - 1);
  EXPECT_EQ(ParseSrvResponse(response), (std::vector<Server>{{"y.org", 636}, {"x.org", 7}}));
  for (size_t size = 0; size < response.size(); ++size)
    EXPECT_LT(ParseSrvResponse(response.substr(0, size)).size(), 2U);
  const Settings settings = *With({{"srv_record_name", "ldaps"}});
  EXPECT_EQ(settings.srv_record, "_ldaps._tcp.example.org");
  EXPECT_EQ(CertifiedName(settings, {"dc.example.org"}), "dc.example.org");
  EXPECT_EQ(CertifiedName(settings, {"badexample.org"}), "example.org");
}

TEST(PersonTest, AnAbsentUserIsSuspendedAndLaterRemoved) {
  const client::User suspended = *PlanAccount(UserOf(Alice()), std::nullopt, kNow);
  EXPECT_EQ(suspended.claims.at("suspended_unix_ms")[0], "1800000000000");
  EXPECT_EQ(PlanAccount(suspended, std::nullopt, kNow + kSuspensionMax), suspended);
  EXPECT_EQ(PlanAccount(suspended, std::nullopt, kNow + 2 * kSuspensionMax), std::nullopt);
  EXPECT_EQ(PlanAccount(suspended, Alice(), kNow), UserOf(Alice()));
  Person namesake = Alice();
  namesake.id = "02";
  EXPECT_EQ(PlanAccount(UserOf(Alice()), namesake, kNow), suspended);
}

TEST(PersonTest, AnImportedUserKeepsItsNameAndReturnsOnlyWithAnOldEntry) {
  const client::User imported = UserOf({"uid=alice,dc=org", "alice"});
  const Person synced = PersonOf(*PlanAccount(imported, Alice(), kNow));
  EXPECT_EQ(synced.username, "alice");
  EXPECT_EQ(synced.id, "01");
  const client::User suspended = *PlanAccount(imported, std::nullopt, kNow);
  Person found = Alice();
  found.created_unix_ms = absl::ToUnixMillis(kNow);
  EXPECT_FALSE(IsSamePerson(suspended, found));
  found.created_unix_ms -= 1000;
  EXPECT_TRUE(IsSamePerson(suspended, found));
}

TEST(LdapRecordsTest, StoredFormsDoNotChange) {
  const client::User user = UserOf(Alice());
  EXPECT_EQ(user.name, "ldap$c89e8ceaa00ea5c5e8f56d5d5379925e");
  EXPECT_EQ(user.provider, "LDAP directory");
  const decltype(user.claims) claims = {{"dn", {"UID=Alice, dc=org"}},
                                        {"groups", {"cn=Staff,dc=org"}},
                                        {"id", {"01"}},
                                        {"username", {"Alice"}}};
  EXPECT_EQ(user.claims, claims);
  const char text[] = R"({"groups":{"cn=Staff,dc=org":["readonly"]},"needs_level":13,"users":{}})";
  EXPECT_EQ(DecodeMappings(text)->groups.at("cn=staff,dc=org").policies[0], "readonly");
  EXPECT_EQ(EncodeMappings(*DecodeMappings(text)),
            R"({"groups":{"cn=Staff,dc=org":["readonly"]},"users":{}})");
  EXPECT_TRUE(absl::IsDataLoss(DecodeMappings(R"({"groups":{"cn=a":1},"users":{}})").status()));
}

}  // namespace
}  // namespace ballast::s3::ldap
