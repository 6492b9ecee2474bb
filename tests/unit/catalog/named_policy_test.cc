// SPDX-License-Identifier: Apache-2.0
#include <string>

#include "absl/strings/str_cat.h"
#include "catalog/policy/evaluator.h"
#include "catalog/policy/grants.h"
#include "gtest/gtest.h"

namespace ballast::s3::iam {
namespace {

class NamedPolicyTest : public ::testing::Test {
 protected:
  NamedPolicyTest() {
    caller_.account = "alice";
    bucket_.owner = kStoreAccount;
  }

  static std::shared_ptr<const Policy> Of(absl::string_view statements) {
    return std::make_shared<Policy>(
        ParseNamedPolicy(absl::StrCat(R"({"Statement": [)", statements, "]}")).value());
  }
  void Attach(const std::string& name, absl::string_view statements,
              const std::string& group = "") {
    caller_.attached.push_back({name, group, Of(statements)});
  }

  Decision Decide(absl::string_view action, absl::string_view key = "k") const {
    return Evaluate({caller_, *FindAction(action), bucket_, "b", key});
  }
  bool Administers(absl::string_view action, Context context = {}) const {
    return EvaluateAdmin(caller_, action, std::move(context)).allowed;
  }

  static constexpr char kAllOfS3[] = R"({"Effect": "Allow", "Action": "s3:*", "Resource": "*"})";
  static constexpr char kAllOfAdmin[] = R"({"Effect": "Allow", "Action": "admin:*"})";

  Principal caller_;
  BucketAccess bucket_;
};

TEST_F(NamedPolicyTest, ADenyInAnyPolicyWinsAndIsNamed) {
  Attach("all", kAllOfS3);
  Attach("keep", R"({"Sid": "No", "Effect": "Deny", "Action": "s3:DeleteObject", "Resource": "*"})",
         "staff");
  EXPECT_EQ(Describe(Decide("s3:PutObject"), true), "policy 'all' allows it in statement 1");
  EXPECT_EQ(Describe(Decide("s3:DeleteObject"), true),
            "policy 'keep' of group 'staff' denies it in statement 1 (No)");
  EXPECT_EQ(Describe(Decide("s3:DeleteObject"), false), "a named policy denies it");
  bucket_.owner = "alice";
  EXPECT_FALSE(Decide("s3:DeleteObject").allowed);
}

TEST_F(NamedPolicyTest, OnlyAPatternOfAdminAllowsAnAdminAction) {
  for (const char* const actions :
       {R"("Action": "*")", R"("Action": "*:*")", R"("NotAction": "s3:GetObject")",
        R"("NotAction": "admin:DeleteUser")", R"("Action": ["kms:*", "s3:*"])"}) {
    caller_.attached.clear();
    Attach("wide", absl::StrCat(R"({"Effect": "Allow", "Resource": "*", )", actions, "}"));
    caller_.policy = caller_.attached[0].policy;
    EXPECT_FALSE(Administers("admin:CreateUser")) << actions;
  }
  Attach("users", R"({"Effect": "Allow", "Action": "ADMIN:*User"})");
  EXPECT_TRUE(Administers("admin:CreateUser"));
  EXPECT_FALSE(Administers("admin:CreatePolicy"));
  EXPECT_FALSE(Administers("admin:*"));
}

TEST_F(NamedPolicyTest, AnAdminActionGivesNothingInS3AndHasNoPlaceInABucketsPolicy) {
  Attach("admin", kAllOfAdmin);
  EXPECT_FALSE(Decide("s3:GetObject").allowed);
  EXPECT_FALSE(
      ParsePolicy(
          R"({"Statement": {"Effect": "Allow", "Principal": "*", "Action": "admin:*", "Resource": "*"}})",
          "b")
          .ok());
  EXPECT_FALSE(
      ParseNamedPolicy(R"({"Statement": {"Effect": "Allow", "Action": ["admin:*", "s3:*"]}})")
          .ok());
}

TEST_F(NamedPolicyTest, ADenyOfEverythingAndEveryLimitOfAKeyHoldForAdminActions) {
  Attach("admin", kAllOfAdmin);
  Attach(
      "office",
      R"({"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": {"NotIpAddress": {"aws:SourceIp": "10.0.0.0/8"}}})");
  Attach("bucket", R"({"Effect": "Deny", "Action": "*", "Resource": "arn:aws:s3:::b/*"})");
  const Context office = {{"aws:sourceip", {"10.1.2.3"}}};
  EXPECT_TRUE(Administers("admin:CreateUser", office));
  EXPECT_FALSE(Administers("admin:CreateUser", {{"aws:sourceip", {"192.0.2.1"}}}));
  const Principal full = caller_;
  caller_.read_only = true;
  EXPECT_FALSE(Administers("admin:CreateUser", office));
  (caller_ = full).buckets = {"b"};
  EXPECT_FALSE(Administers("admin:CreateUser", office));
  (caller_ = full).key_policy = Of(kAllOfS3);
  EXPECT_FALSE(Administers("admin:CreateUser", office));
  (caller_ = full).session_policy = Of(kAllOfS3);
  EXPECT_FALSE(Administers("admin:CreateUser", office));
  (caller_ = full).attached.push_back({"damaged", "", LoadNamedPolicy("{")});
  EXPECT_FALSE(Administers("admin:CreateUser", office));
}

TEST_F(NamedPolicyTest, AResourceLimitsAnAllowOfAnAdminActionOnBuckets) {
  // The letters are the buckets that may be rewound, and "." is the whole store.
  const std::pair<const char*, const char*> cases[] = {
      {R"("Sid": "")", "ab."},
      {R"("Resource": [])", "ab."},
      {R"("Resource": "*")", "ab."},
      {R"("Resource": "arn:aws:s3:::*")", "ab."},
      {R"("Resource": "arn:aws:s3:::?")", "ab"},
      {R"("Resource": "arn:aws:s3:::a")", "a"},
      {R"("Resource": "arn:aws:s3:::a/*")", "a"},
      {R"("Resource": "arn:aws:s3:::${aws:PrincipalTag/team}/*")", "b"},
      {R"("Resource": "arn:aws:s3:::a/prefix/*")", ""},
      {R"("Resource": ["a", 1])", ""},
      {R"("NotResource": "arn:aws:s3:::a/secret/*")", "b"},
      {R"("NotResource": "a")", ""}};
  caller_.session_tags = {{"team", "b"}};
  for (const auto& [resource, expected] : cases) {
    caller_.policy =
        Of(absl::StrCat(R"({"Effect": "Allow", "Action": "admin:*", )", resource, "}"));
    std::string allowed;
    for (const std::string bucket : {"a", "b", ""}) {
      if (EvaluateAdminOn(caller_, "admin:Rewind", bucket, {}).allowed)
        allowed += bucket.empty() ? "." : bucket;
    }
    EXPECT_EQ(allowed, expected) << resource;
    for (const bool minio_rules : {true, false}) {
      caller_.minio_rules = minio_rules;
      EXPECT_EQ(Administers("admin:AttachUserOrGroupPolicy"), minio_rules || allowed == "ab.")
          << resource;
    }
  }
}

TEST_F(NamedPolicyTest, AResourceDoesNotLimitADenyThatNamesAnAdminAction) {
  Attach("admin", kAllOfAdmin);
  Attach("named", R"({"Effect": "Deny", "Action": "admin:Rewind", "Resource": "arn:aws:s3:::a"})");
  Attach("all", R"({"Effect": "Deny", "Action": "*", "Resource": "arn:aws:s3:::a/*"})");
  EXPECT_FALSE(EvaluateAdminOn(caller_, "admin:Rewind", "b", {}).allowed);
  EXPECT_FALSE(EvaluateAdminOn(caller_, "admin:Undelete", "a", {}).allowed);
  EXPECT_TRUE(EvaluateAdminOn(caller_, "admin:Undelete", "b", {}).allowed);
}

TEST_F(NamedPolicyTest, AStatementAboutStsNeedsNoResource) {
  Attach("closed", R"({"Effect": "Deny", "Action": ["sts:AssumeRoleWithWebIdentity"]})");
  EXPECT_TRUE(Decide("sts:AssumeRoleWithWebIdentity").forbidden());
  EXPECT_TRUE(Decide("sts:AssumeRole").allowed);
}

TEST_F(NamedPolicyTest, ARemovedUserLosesTheExemptionFromADenyEvenInTheLargestPolicy) {
  std::string text =
      R"({"Id":"","Statement":{"Effect":"Deny","NotPrincipal":{"AWS":["alice","bob"]},"Action":"*","Resource":"*"}})";
  text.insert(7, kPolicyBytesMax - text.size(), 'x');
  bucket_.policy = LoadPolicy(
      RevokePrincipals(text, [](const std::string& name) { return name == "alice"; }), "b");
  EXPECT_TRUE(Decide("s3:GetObject").forbidden());
  caller_.account = "bob";
  EXPECT_FALSE(Decide("s3:GetObject").forbidden());
}

TEST_F(NamedPolicyTest, AKeysPolicyOnlyNarrows) {
  caller_.key_policy = Of(absl::StrCat(kAllOfS3, ",", kAllOfAdmin));
  EXPECT_FALSE(Decide("s3:GetObject").allowed);
  EXPECT_FALSE(Administers("admin:CreateUser"));
  caller_.account = kStoreAccount;
  EXPECT_TRUE(Administers("admin:CreateUser"));
  caller_.key_policy = Of("");
  EXPECT_EQ(Describe(Decide("s3:GetObject"), true), "the access key's policy does not allow it");
}

TEST_F(NamedPolicyTest, GroupsAndClaimsAreConditionKeysAndVariables) {
  Attach(
      "home",
      R"({"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::b/${jwt:preferred_username}/*",
                     "Condition": {"ForAnyValue:StringEquals": {"aws:groups": "staff"}}})");
  caller_.claims["preferred_username"] = {"al"};
  EXPECT_FALSE(Decide("s3:GetObject", "al/x").allowed);
  caller_.groups = {"guests", "staff"};
  EXPECT_TRUE(Decide("s3:GetObject", "al/x").allowed);
  EXPECT_FALSE(Decide("s3:GetObject", "bo/x").allowed);
}

TEST_F(NamedPolicyTest, OnlyMinioRulesLetAPatternForObjectsNameTheBucket) {
  Attach("objects", R"({"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::b/*"})");
  EXPECT_FALSE(Decide("s3:ListBucket", "").allowed);
  caller_.minio_rules = true;
  EXPECT_TRUE(Decide("s3:ListBucket", "").allowed);
}

TEST_F(NamedPolicyTest, UnderMinioRulesTheActionsForVersionsMatchAsInMinio) {
  Attach("versions", R"({"Effect": "Allow", "Action": "s3:*ObjectVersion", "Resource": "*"})");
  EXPECT_TRUE(Decide("s3:DeleteObjectVersion").allowed);
  EXPECT_FALSE(Decide("s3:GetObject").allowed);
  caller_.minio_rules = true;
  EXPECT_FALSE(Decide("s3:DeleteObjectVersion").allowed);
  EXPECT_TRUE(Decide("s3:GetObject").allowed);
  Attach("all", kAllOfS3);
  Attach("none", R"({"Effect": "Deny", "Action": "s3:GetObjectVersion", "Resource": "*"})");
  EXPECT_FALSE(Decide("s3:GetObject").allowed);
  caller_.minio_rules = false;
  EXPECT_TRUE(Decide("s3:GetObject").allowed);
}

TEST_F(NamedPolicyTest, UnderMinioRulesAnAclNeedsTheRightToTheBucketsPolicy) {
  constexpr char kPrefix[] =
      R"({"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::b/a/*"})";
  Attach("prefix", kPrefix);
  EXPECT_TRUE(Decide("s3:PutObjectAcl", "a/k").allowed);
  caller_.minio_rules = true;
  EXPECT_FALSE(Decide("s3:PutObjectAcl", "a/k").allowed);
  Attach("policy", R"({"Effect": "Allow", "Action": "s3:PutBucketPolicy", "Resource": "*"})");
  EXPECT_TRUE(Decide("s3:PutObjectAcl", "a/k").allowed);
  EXPECT_FALSE(Decide("s3:GetObjectAcl", "a/k").allowed);
  caller_ = Principal();
  caller_.account = kStoreAccount;
  caller_.key_policy = Of(kPrefix);
  EXPECT_FALSE(Decide("s3:PutObjectAcl", "a/k").allowed);
}

TEST_F(NamedPolicyTest, UnderMinioRulesNothingButItsPoliciesGivesAUserRights) {
  caller_.minio_rules = caller_.creates_buckets = true;
  bucket_.owner = "alice";
  bucket_.grants = {{kAllUsers, Permission::kFullControl}};
  for (const Action& action : Actions())
    EXPECT_EQ(Decide(action.name).allowed, action.name == "sts:AssumeRole") << action.name;
  EXPECT_EQ(OwnerOfNewBucket(caller_), kStoreAccount);
}

}  // namespace
}  // namespace ballast::s3::iam
