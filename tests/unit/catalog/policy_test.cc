// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/policy.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::s3::iam {
namespace {

using ::testing::HasSubstr;

std::string WithCondition(absl::string_view condition) {
  return absl::StrCat(
      R"({"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Principal": "*",
      "Action": "s3:*", "Resource": "*", "Condition": )",
      condition, "}}");
}

std::string Refusal(absl::string_view text, absl::string_view bucket = "b") {
  return std::string(ParsePolicy(text, bucket).status().message());
}

bool Holds(absl::string_view name, const std::vector<std::string>& wanted,
           const std::vector<std::string>& given) {
  Context context;
  if (!given.empty()) context["s3:prefix"] = given;
  return Condition::Parse(name, "S3:Prefix", wanted, true).value().Holds(context);
}

bool Like(absl::string_view pattern, absl::string_view text, const Context& context = {}) {
  return Pattern::WithVariables(pattern, {.wildcards = true}).value().Matches(text, context);
}

TEST(PatternTest, AStarCrossesSlashesAndAQuestionMarkIsOneCharacter) {
  EXPECT_TRUE(Like("a/*/z", "a/b/c/z"));
  EXPECT_TRUE(Like("*ab*", "aab"));
  EXPECT_TRUE(Like("a**", "a"));
  EXPECT_TRUE(Like("?.txt", "é.txt"));
  EXPECT_FALSE(Like("??.txt", "é.txt"));
  EXPECT_FALSE(Like("a/*/z", "a/z"));
  EXPECT_FALSE(Like("a", "A"));
}

TEST(PatternTest, TheValueOfAVariableIsLiteral) {
  EXPECT_TRUE(Like("home/${aws:username}/*", "home/al/x", {{"aws:username", {"al"}}}));
  EXPECT_FALSE(Like("home/${aws:username}/*", "home/alice/x", {{"aws:username", {"al"}}}));
  EXPECT_FALSE(Like("${aws:Referer}", "anything", {{"aws:referer", {"*"}}}));
  EXPECT_FALSE(Like("home/${aws:username}*", "home/x"));
  EXPECT_TRUE(Like("home/${aws:username, 'guest'}", "home/guest"));
  EXPECT_TRUE(Like("a${*}", "a*"));
  EXPECT_FALSE(Like("a${*}", "ab"));
}

TEST(ConditionTest, AMissingKeyIsFalseUnlessTheOperatorSaysOtherwise) {
  EXPECT_FALSE(Holds("StringEquals", {"a"}, {}));
  EXPECT_FALSE(Holds("ForAnyValue:StringNotEquals", {"a"}, {}));
  EXPECT_FALSE(Holds("Null", {"false"}, {}));
  EXPECT_TRUE(Holds("StringNotEquals", {"a"}, {}));
  EXPECT_TRUE(Holds("NotIpAddress", {"10.0.0.0/8"}, {}));
  EXPECT_TRUE(Holds("StringEqualsIfExists", {"a"}, {}));
  EXPECT_TRUE(Holds("ForAllValues:StringEquals", {"a"}, {}));
  EXPECT_TRUE(Holds("Null", {"true"}, {}));
}

TEST(ConditionTest, OneValueMustMatchAndUnderNegationNone) {
  EXPECT_TRUE(Holds("StringEquals", {"a", "b"}, {"b"}));
  EXPECT_FALSE(Holds("StringEquals", {"a*"}, {"ab"}));
  EXPECT_FALSE(Holds("StringNotEquals", {"a", "b"}, {"b"}));
  EXPECT_TRUE(Holds("StringNotLike", {"a*", "b*"}, {"c"}));
  EXPECT_TRUE(Holds("StringEqualsIgnoreCase", {"Ab"}, {"aB"}));
  EXPECT_FALSE(Holds("ForAllValues:StringEquals", {"a"}, {"a", "b"}));
  EXPECT_TRUE(Holds("ForAnyValue:StringEquals", {"a"}, {"b", "a"}));
}

TEST(ConditionTest, ComparesNumbersDatesAndNetworks) {
  EXPECT_TRUE(Holds("NumericLessThan", {"10"}, {"9"}));
  EXPECT_FALSE(Holds("NumericLessThan", {"10"}, {"10"}));
  EXPECT_TRUE(Holds("NumericGreaterThanEquals", {"10"}, {"10"}));
  EXPECT_TRUE(Holds("DateLessThan", {"2027-01-01"}, {"2027-01-01T00:30:00+01:00"}));
  EXPECT_TRUE(Holds("DateEquals", {"86400"}, {"1970-01-02T00:00:00Z"}));
  EXPECT_TRUE(Holds("IpAddress", {"10.0.0.0/9"}, {"10.127.0.1"}));
  EXPECT_FALSE(Holds("IpAddress", {"10.0.0.0/9"}, {"10.128.0.1"}));
  EXPECT_TRUE(Holds("IpAddress", {"2001:db8::/32"}, {"2001:db8:1::1"}));
  EXPECT_FALSE(Holds("IpAddress", {"0.0.0.0/0"}, {"::1"}));
  EXPECT_FALSE(Holds("IpAddress", {"::/0"}, {"10.0.0.1"}));
}

TEST(PolicyTest, RefusesConditionsThatItDoesNotUnderstand) {
  EXPECT_EQ(Refusal(WithCondition(R"({"Bool": {"aws:SecureTransport": true}})")), "");
  const std::pair<const char*, const char*> cases[] = {
      {R"({"StringMatches": {"s3:prefix": "a"}})", "statement 1: unknown condition operator"},
      {R"({"NullIfExists": {"s3:prefix": "true"}})", "unknown condition operator"},
      {R"({"StringEquals": {"s3:prefx": "a"}})", "unsupported condition key"},
      {R"({"StringEquals": {"s3:prefix": []}})", "must not be empty"},
      {R"({"StringEquals": {"s3:prefix": "${aws:username"}})", "malformed variable"},
      {R"({"StringEquals": {}})", "condition keys"},
      {R"({"IpAddress": {"aws:SourceIp": "10.0.0.0/33"}})", "not a valid value"},
      {R"({"NumericEquals": {"s3:max-keys": "nan"}})", "not a valid value"},
      {R"({"DateEquals": {"aws:CurrentTime": "soon"}})", "not a valid value"},
      {R"({"Null": {"s3:prefix": "true"}, "Null": {"s3:delimiter": "true"}})", "given twice"},
  };
  for (const auto& [condition, error] : cases)
    EXPECT_THAT(Refusal(WithCondition(condition)), HasSubstr(error)) << condition;
}

TEST(PolicyTest, RefusesMalformedAndOversizedDocuments) {
  const std::pair<const char*, const char*> cases[] = {
      {R"("Effect": "allow")", "Effect must be"},
      {R"("Effect": "Deny", "Actions": "*")", "unknown element"},
      {R"("Effect": "Deny", "Action": "*", "Resource": "*")", "one of Principal"},
      {R"("Effect": "Allow", "NotPrincipal": {"AWS": "a"})", "requires Deny"},
      {R"("Effect": "Deny", "Principal": {"AWS": "arn:aws:iam:::user/*"})", "invalid principal"},
      {R"("Effect": "Deny", "Principal": "*", "Action": "s3:GetObjekt")", "unknown action"},
      {R"("Effect": "Deny", "Principal": "*", "Action": "*", "NotAction": "*")", "one of Action"},
      {R"("Effect": "Deny", "Principal": "*", "Action": "*", "Resource": "b/*")", "must be * or"},
      {R"("Effect": "Deny", "Principal": "*", "Action": "*", "Resource": "arn:aws:s3:::c/*")",
       "not in this bucket"},
  };
  for (const auto& [members, error] : cases)
    EXPECT_THAT(Refusal(absl::StrCat(R"({"Statement": [{)", members, "}]}")), HasSubstr(error));
  const std::string valid = WithCondition("{}");
  EXPECT_THAT(Refusal(valid, ""), HasSubstr("only the policy of a bucket"));
  EXPECT_THAT(Refusal(valid + std::string(kPolicyBytesMax, ' ')), HasSubstr("at most 20480"));
  EXPECT_THAT(Refusal(valid + std::string("\0x", 2)), HasSubstr("not valid JSON"));
  EXPECT_THAT(Refusal(std::string(9000, '[') + std::string(9000, ']')), HasSubstr("too deeply"));
  EXPECT_THAT(Refusal(R"({"Statement": []})"), HasSubstr("no statement"));
  EXPECT_THAT(Refusal("[]"), HasSubstr("JSON object"));
}

TEST(PolicyTest, IsPublicUnlessAConditionFixesTheCaller) {
  const auto is_public = [](absl::string_view condition) {
    return ParsePolicy(WithCondition(condition), "b").value().is_public;
  };
  EXPECT_TRUE(is_public("{}"));
  EXPECT_TRUE(is_public(R"({"StringEquals": {"aws:Referer": "a"}})"));
  EXPECT_TRUE(is_public(R"({"StringLike": {"aws:username": "*"}})"));
  EXPECT_TRUE(is_public(R"({"StringEqualsIfExists": {"aws:username": "a"}})"));
  EXPECT_TRUE(is_public(R"({"IpAddress": {"aws:SourceIp": "0.0.0.0/1"}})"));
  EXPECT_TRUE(is_public(R"({"NotIpAddress": {"aws:SourceIp": "10.0.0.0/8"}})"));
  EXPECT_FALSE(is_public(R"({"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}})"));
  EXPECT_FALSE(is_public(R"({"StringEquals": {"aws:username": "a"}})"));
  EXPECT_TRUE(is_public(R"({"StringEquals": {"aws:userid": ["a", "anonymous"]}})"));
  EXPECT_TRUE(is_public(R"({"StringEqualsIgnoreCase": {"aws:PrincipalAccount": "Anonymous"}})"));
  EXPECT_TRUE(is_public(R"({"IpAddress": {"aws:SourceIp": ["1.0.0.0/8", "2.0.0.0/9"]}})"));
  EXPECT_TRUE(is_public(R"({"IpAddress": {"aws:SourceIp": ["2001:db8::/32", "2001:db9::/32"]}})"));
  EXPECT_FALSE(is_public(
      R"({"IpAddress": {"aws:SourceIp": ["1.2.0.0/16", "1.0.0.0/8", "10.0.0.0/8", "fc00::/7"]}})"));
}

TEST(PolicyTest, TheNetworksOfAllStatementsCountTogether) {
  const auto is_public = [](absl::string_view first, absl::string_view second) {
    const auto from = [](absl::string_view network) {
      return absl::StrCat(R"({"Effect": "Allow", "Principal": "*", "Action": "*", "Resource": "*",
          "Condition": {"IpAddress": {"aws:SourceIp": ")",
                          network, "\"}}}");
    };
    return ParsePolicy(absl::StrCat(R"({"Statement": [)", from(first), ",", from(second), "]}"),
                       "b")
        .value()
        .is_public;
  };
  EXPECT_TRUE(is_public("1.0.0.0/8", "2.0.0.0/8"));
  EXPECT_FALSE(is_public("1.0.0.0/8", "1.0.0.0/8"));
}

TEST(PolicyTest, ADenyThatCanNeverMatchIsRefusedButStaysLoadable) {
  const auto text = [](absl::string_view effect, absl::string_view actions,
                       absl::string_view resource, absl::string_view condition) {
    return absl::StrCat(R"({"Version": "2012-10-17", "Statement": {"Effect": ")", effect,
                        R"(", "Action": [)", actions, R"(], "Resource": "arn:aws:s3:::)", resource,
                        R"(", "Condition": {)", condition, "}}}");
  };
  const struct {
    const char* actions;
    const char* resource;
    const char* condition;
    const char* defect;
  } cases[] = {
      {R"("s3:DeleteObject")", "b", "", "like arn:aws:s3:::BUCKET/*"},
      {R"("s3:DeleteObject")", "b/", "", "none of the resources"},
      {R"("s3:DeleteBucket", "s3:Delete*Version")", "b", "", "s3:Delete*Version applies to none"},
      {R"("s3:ListBucket")", "b/*", "", "none of the resources"},
      {R"("s3:ListAllMyBuckets")", "b", "", "like arn:aws:s3:::*"},
      {R"("s3:DeleteObject")", "*", R"("StringEquals": {"s3:ExistingObjectTag/a": "1"})",
       "never has the condition key s3:existingobjecttag/a"},
      {R"("s3:GetObject")", "*", R"("StringLike": {"s3:prefix": "a*"})", "never has"},
      {R"("s3:*")", "b/*", R"("StringLike": {"s3:delimiter": "/"})", "never has"},
      {R"("s3:*")", "b", "", ""},
      {R"("s3:DeleteObject", "s3:DeleteBucket")", "b*", "", ""},
      {R"("s3:DeleteObject")", "${aws:username}", "", ""},
      {R"("s3:GetObjectTorrent")", "b", "", ""},
      {R"("s3:DeleteObject")", "*", R"("Null": {"s3:VersionId": "false"})", ""},
      {R"("s3:GetObject")", "*", R"("StringNotLike": {"s3:prefix": "a*"})", ""},
  };
  for (const auto& one : cases) {
    const std::string deny = text("Deny", one.actions, one.resource, one.condition);
    SCOPED_TRACE(deny);
    const bool defective = *one.defect != '\0';
    EXPECT_EQ(ParsePolicy(deny).ok(), !defective);
    EXPECT_THAT(Refusal(deny, ""), HasSubstr(one.defect));
    EXPECT_EQ(PolicyWarnings(deny).size(), defective ? 1u : 0u);
    EXPECT_EQ(LoadPolicy(deny)->statements.front().number, 1u);
    EXPECT_TRUE(ParsePolicy(text("Allow", one.actions, one.resource, one.condition)).ok());
  }
}

TEST(ConditionTest, APrincipalsArnMatchesInEveryFormThatPrincipalAccepts) {
  const auto names_alice = [](const std::string& arn) {
    return Condition::Parse("ArnLike", "aws:PrincipalArn", {arn}, true)
        .value()
        .Holds({{"aws:principalarn", {"arn:aws:iam:::user/alice"}}});
  };
  for (const char* arn :
       {"arn:aws:iam:::user/alice", "arn:aws:iam::123456789012:user/alice",
        "arn:aws:iam::alice:root", "arn:aws:iam::1:user/staff/alice", "arn:aws:iam::1:user/al*"}) {
    EXPECT_TRUE(names_alice(arn)) << arn;
  }
  for (const char* arn : {"arn:aws:iam::alice:user/bob", "arn:aws:iam::1:role/alice",
                          "arn:aws:iam::1:user/staff/*", "arn:aws:iam::*:root"}) {
    EXPECT_FALSE(names_alice(arn)) << arn;
  }
}

TEST(ConditionTest, TagsThatDifferInCaseCannotOutvoteEachOther) {
  Context context;
  AddTagKeys(kRequestTagPrefix, {{"Class", "public"}, {"class", "secret"}}, context);
  for (const char* name : {"StringEquals", "StringNotEquals"}) {
    const Condition condition =
        Condition::Parse(name, "s3:RequestObjectTag/CLASS", {"secret"}, true).value();
    EXPECT_TRUE(condition.Holds(context, /*allows=*/false)) << name;
    EXPECT_FALSE(condition.Holds(context, /*allows=*/true)) << name;
  }
}

TEST(ConditionTest, AnEmptyValueStandsForAMissingKeyOnlyWhereThatNarrows) {
  for (const char* name : {"StringEquals", "StringNotEquals", "StringLike", "StringNotLike"}) {
    const Condition condition = Condition::Parse(name, "aws:Referer", {"a", ""}, true).value();
    EXPECT_FALSE(condition.Holds({}, /*allows=*/true)) << name;
    EXPECT_TRUE(condition.Holds({}, /*allows=*/false)) << name;
  }
  EXPECT_FALSE(Condition::Parse("StringLike", "aws:Referer", {"*"}, true)->Holds({}, false));
}

TEST(ConditionTest, AConditionFromMinioTakesTheStricterReadingOfAMissingKey) {
  for (const auto& [name, key, value] :
       {std::tuple("StringLike", "aws:Referer", "*"), std::tuple("Null", "aws:username", "true"),
        std::tuple("ForAllValues:StringEquals", "s3:authType", "REST-HEADER"),
        std::tuple("ForAnyValue:StringNotEquals", "s3:prefix", "a/"),
        std::tuple("NumericNotEquals", "s3:max-keys", "1")}) {
    const Condition condition = Condition::Parse(name, key, {value}, true).value();
    EXPECT_FALSE(condition.Holds({}, /*allows=*/true, /*from_minio=*/true)) << name;
    EXPECT_TRUE(condition.Holds({}, /*allows=*/false, /*from_minio=*/true)) << name;
  }
}

TEST(ConditionTest, AConditionFromMinioAlsoSeesACopySourceWithItsSlash) {
  const Context context = {{"s3:x-amz-copy-source", {"b/k"}}};
  const auto holds = [&](const char* name, const char* value, bool allows, bool from_minio) {
    return Condition::Parse(name, "s3:x-amz-copy-source", {value}, true)
        .value()
        .Holds(context, allows, from_minio);
  };
  for (const bool from_minio : {false, true}) {
    EXPECT_EQ(holds("StringLike", "/b/*", /*allows=*/false, from_minio), from_minio);
    EXPECT_EQ(holds("StringNotLike", "/b/*", /*allows=*/true, from_minio), !from_minio);
    EXPECT_TRUE(holds("StringLike", "b/*", /*allows=*/true, from_minio));
  }
}

}  // namespace
}  // namespace ballast::s3::iam
