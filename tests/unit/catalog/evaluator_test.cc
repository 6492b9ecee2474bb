// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/evaluator.h"

#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace ballast::s3::iam {
namespace {

class EvaluatorTest : public ::testing::Test {
 protected:
  EvaluatorTest() {
    caller_.account = "alice";
    bucket_.owner = object_.owner = "owner";
  }

  // Of one statement.
  static std::shared_ptr<const Policy> Says(absl::string_view effect, absl::string_view action,
                                            absl::string_view bucket = "",
                                            absl::string_view rest = R"("Resource": "*")") {
    return std::make_shared<Policy>(
        ParsePolicy(
            absl::StrCat(R"({"Version": "2012-10-17", "Statement": {"Sid": "S", "Effect": ")",
                         effect, R"(", "Action": ")", action, "\", ",
                         bucket.empty() ? "" : R"("Principal": "*", )", rest, "}}"),
            bucket)
            .value());
  }

  Decision Decide(absl::string_view action, bool names_version = false) const {
    AccessRequest request{caller_, *FindAction(action, names_version), bucket_, "b", "k", &object_};
    request.continues_upload = continues_upload_;
    return Evaluate(request);
  }
  // "+" or "-", and the basis.
  std::string Outcome(absl::string_view action, bool names_version = false) const {
    const Decision decision = Decide(action, names_version);
    return absl::StrCat(decision.allowed ? "+" : "-", BasisName(decision.basis));
  }

  Principal caller_;
  BucketAccess bucket_;
  ObjectAccess object_;
  bool continues_upload_ = false;
};

TEST_F(EvaluatorTest, AUserWithoutPoliciesHasNoRightToAnothersBucket) {
  for (const Action& action : Actions()) {
    EXPECT_EQ(Decide(action.name).allowed,
              action.scope == Action::Scope::kService && action.name != "sts:TagSession")
        << action.name;
  }
  caller_.account = "";
  for (const Action& action : Actions()) EXPECT_FALSE(Decide(action.name).allowed) << action.name;
}

TEST_F(EvaluatorTest, TheSievePassesExactlyTheBucketsThatAResourceCanName) {
  for (const auto& [resource, wanted] : std::map<std::string, std::string>{
           {R"("Resource": "*")", "b b1 c u-alice u-bob "},
           {R"("Resource": "arn:aws:s3:::b/*")", "b "},
           {R"("Resource": "arn:aws:s3:::b*")", "b b1 "},
           {R"("Resource": "arn:aws:s3:::u-${aws:username}/k")", "u-alice "},
           {R"("Resource": "arn:aws:s3:::u-${aws:PrincipalTag/team, 'bob'}/k")", "u-alice u-bob "},
           {R"("NotResource": "arn:aws:s3:::b/*")", "b b1 c u-alice u-bob "}}) {
    caller_.policy = Says("Allow", "s3:*", "", resource);
    const BucketSieve sieve(caller_);
    std::string passed;
    for (const char* name : {"b", "b1", "c", "u-alice", "u-bob"}) {
      if (sieve.Passes(name, bucket_)) {
        absl::StrAppend(&passed, name, " ");
      } else {
        EXPECT_FALSE(Evaluate({caller_, *FindAction("s3:GetObject"), bucket_, name, "k"}).allowed);
      }
    }
    EXPECT_EQ(passed, wanted) << resource;
  }
  caller_.policy = Says("Allow", "s3:*");
  caller_.key_policy = Says("Allow", "s3:*", "", R"("Resource": "arn:aws:s3:::c")");
  EXPECT_TRUE(BucketSieve(caller_).Passes("c", bucket_));
  EXPECT_FALSE(BucketSieve(caller_).Passes("b1", bucket_));
}

TEST_F(EvaluatorTest, TheSievePassesABucketThatGivesRightsItself) {
  const BucketSieve sieve(caller_);
  const auto passes = [&](const BucketAccess& access) { return sieve.Passes("b", access); };
  EXPECT_FALSE(passes({.owner = "owner", .grants = {{"bob", Permission::kRead}}}));
  EXPECT_FALSE(passes({.owner = "owner", .policy = Says("Deny", "s3:*", "b")}));
  EXPECT_TRUE(passes({.owner = "alice"}));
  EXPECT_TRUE(passes({.owner = "owner", .grants = {{"alice", Permission::kRead}}}));
  EXPECT_TRUE(passes(
      {.owner = "owner", .grants = {{std::string(kAuthenticatedUsers), Permission::kRead}}}));
  EXPECT_TRUE(passes({.owner = "owner", .publishes_objects = true}));
  EXPECT_TRUE(passes({.owner = "owner", .policy = Says("Allow", "s3:*", "b")}));
}

TEST_F(EvaluatorTest, TheLimitsOfAKeyHoldAgainstEveryAllow) {
  caller_.account = kStoreAccount;
  bucket_.policy = Says("Allow", "*", "b");
  EXPECT_EQ(Outcome("s3:PutObject"), "+store_key");
  caller_.read_only = true;
  EXPECT_EQ(Outcome("s3:PutObject"), "-read_only_key");
  EXPECT_EQ(Outcome("s3:GetObject"), "+store_key");
  caller_.buckets = {"other"};
  EXPECT_EQ(Outcome("s3:GetObject"), "-key_buckets");
}

TEST_F(EvaluatorTest, ADenyCoversTheActionsFormForVersions) {
  for (const Action& action : Actions()) {
    if (action.for_version.empty()) continue;
    SCOPED_TRACE(action.name);
    caller_.policy = Says("Allow", "s3:*");
    bucket_.policy = Says("Deny", action.name, "b");
    EXPECT_EQ(Outcome(action.name, true), "-bucket_policy");
    bucket_.policy = Says("Deny", action.for_version, "b");
    EXPECT_EQ(Outcome(action.name), "+user_policy");
    bucket_.policy = nullptr;
    caller_.policy = Says("Allow", action.name);
    EXPECT_EQ(Outcome(action.name, true), "-none");
  }
}

TEST_F(EvaluatorTest, OnlyAnExplicitGrantOrAnUnrestrictedKeyMayBackdate) {
  for (const char* action : {"s3:ReplicateObject", "s3:ReplicateDelete"}) {
    SCOPED_TRACE(action);
    caller_ = {};
    caller_.account = "owner";
    EXPECT_EQ(Outcome(action), "-none");
    for (const char* broad : {"*", "s3:*", "s3:*e*"}) {
      caller_.policy = Says("Allow", broad);
      EXPECT_EQ(Outcome(action), "-none") << broad;
    }
    for (const char* narrow : {action, "s3:Replicate*"}) {
      caller_.policy = Says("Allow", narrow);
      EXPECT_EQ(Outcome(action), "+user_policy") << narrow;
    }
    caller_.policy = nullptr;
    caller_.account = kStoreAccount;
    EXPECT_EQ(Outcome(action), "+store_key");
    caller_.buckets = {"b"};
    EXPECT_EQ(Outcome(action), "-none");
    caller_.buckets.clear();
    caller_.session_policy = Says("Allow", "s3:*");
    EXPECT_EQ(Outcome(action), "-session_policy");
  }
}

TEST_F(EvaluatorTest, AnyDenyWinsButTheOwnerCanReplaceThePolicy) {
  caller_.policy = Says("Allow", "s3:*");
  EXPECT_EQ(Outcome("s3:PutObject"), "+user_policy");
  bucket_.policy = Says("Deny", "S3:put*", "b");
  EXPECT_EQ(Describe(Decide("s3:PutObject"), true),
            "the bucket's policy denies it in statement 1 (S)");
  EXPECT_EQ(Outcome("s3:PutBucketPolicy"), "-bucket_policy");
  caller_.account = "owner";
  EXPECT_EQ(Outcome("s3:PutObject"), "-bucket_policy");
  EXPECT_EQ(Outcome("s3:PutBucketPolicy"), "+bucket_owner");
}

TEST_F(EvaluatorTest, AnUnreadablePolicyDeniesEverything) {
  caller_.account = "owner";
  bucket_.policy = LoadPolicy("{", "b");
  EXPECT_EQ(Describe(Decide("s3:GetObject"), true), "the bucket's policy cannot be read");
  EXPECT_FALSE(Decide("s3:GetObject").allowed);
  EXPECT_TRUE(Decide("s3:DeleteBucketPolicy").allowed);
}

TEST_F(EvaluatorTest, AVersionIdNeedsTheVersionAction) {
  caller_.policy = Says("Allow", "s3:GetObject");
  EXPECT_EQ(Outcome("s3:GetObject"), "+user_policy");
  EXPECT_EQ(Outcome("s3:GetObject", true), "-none");
  caller_.account = "owner";
  caller_.policy = Says("Deny", "s3:DeleteObjectVersion");
  EXPECT_EQ(Outcome("s3:DeleteObject"), "+bucket_owner");
  EXPECT_EQ(Outcome("s3:DeleteObject", true), "-user_policy");
}

TEST_F(EvaluatorTest, AListingActsOnTheBucketsArn) {
  caller_.policy = Says("Allow", "s3:*", "", R"("Resource": "arn:aws:s3:::b/*")");
  EXPECT_EQ(Outcome("s3:ListBucket"), "-none");
  EXPECT_EQ(Outcome("s3:GetObject"), "+user_policy");
}

TEST_F(EvaluatorTest, ASessionPolicyOnlyNarrows) {
  caller_.session_policy = Says("Allow", "s3:Get*");
  EXPECT_EQ(Outcome("s3:GetObject"), "-none");
  caller_.account = "owner";
  EXPECT_EQ(Outcome("s3:GetObject"), "+object_owner");
  EXPECT_EQ(Outcome("s3:PutBucketPolicy"), "-session_policy");
}

TEST_F(EvaluatorTest, PublicGrantsDoNotReachNoncurrentVersions) {
  caller_.account = "";
  bucket_.grants = object_.grants = DefaultGrants("owner", /*public_read=*/true);
  EXPECT_EQ(Describe(Decide("s3:GetObject"), true), "the object's ACL grants READ to AllUsers");
  EXPECT_EQ(Outcome("s3:ListBucketVersions"), "+bucket_acl");
  bucket_.versioned = object_.noncurrent = true;
  EXPECT_EQ(Outcome("s3:GetObject", true), "-none");
  EXPECT_EQ(Outcome("s3:ListBucketVersions"), "-none");
}

TEST_F(EvaluatorTest, AWriteGrantDestroysNoVersion) {
  bucket_.grants = {{"alice", Permission::kFullControl}};
  bucket_.versioned = true;
  EXPECT_EQ(Outcome("s3:DeleteObject"), "+bucket_acl");
  EXPECT_EQ(Outcome("s3:DeleteObject", true), "-none");
  EXPECT_EQ(Outcome("s3:GetObject"), "-none");
  EXPECT_EQ(Outcome("s3:PutBucketVersioning"), "-none");
}

TEST_F(EvaluatorTest, AnObjectsOwnerTagsItOnlyAsAWriterOfTheBucket) {
  object_.owner = "alice";
  EXPECT_EQ(Outcome("s3:GetObjectTagging"), "+object_owner");
  EXPECT_EQ(Outcome("s3:PutObjectTagging"), "-none");
  EXPECT_EQ(Outcome("s3:DeleteObjectTagging", true), "-none");
  bucket_.grants = {{"alice", Permission::kWrite}};
  EXPECT_EQ(Outcome("s3:PutObjectTagging"), "+bucket_acl");
  object_.owner = "bob";
  EXPECT_EQ(Outcome("s3:PutObjectTagging"), "-none");
}

TEST_F(EvaluatorTest, TheBlockDisablesPublicGrantsAndPolicies) {
  bucket_.block = {.ignore_acls = true, .restrict_policy = true};
  object_.grants = {{kAuthenticatedUsers, Permission::kRead}};
  EXPECT_EQ(Outcome("s3:GetObject"), "-ignore_public_acls");
  bucket_.policy = Says("Allow", "s3:GetObject", "b");
  EXPECT_EQ(Outcome("s3:GetObject"), "-restrict_public_buckets");
  object_.grants.push_back({"alice", Permission::kRead});
  EXPECT_EQ(Outcome("s3:GetObject"), "+object_acl");
}

TEST_F(EvaluatorTest, ThePartsOfAnUploadNeedNotRepeatItsHeaders) {
  caller_.account = "owner";
  bucket_.policy = Says("Deny", "s3:PutObject", "b", R"("Resource": "*",
      "Condition": {"Null": {"s3:x-amz-server-side-encryption": true}})");
  EXPECT_EQ(Outcome("s3:PutObject"), "-bucket_policy");
  continues_upload_ = true;
  EXPECT_EQ(Outcome("s3:PutObject"), "+bucket_owner");
}

TEST_F(EvaluatorTest, OwnershipDecidesWhoOwnsANewObject) {
  EXPECT_EQ(OwnerOfNewObject(caller_, bucket_, true), "alice");
  EXPECT_EQ(OwnerOfNewObject(Principal(), bucket_, false), "owner");
  bucket_.owner = kStoreAccount;
  EXPECT_EQ(OwnerOfNewObject(caller_, bucket_, false), kStoreAccount);
  bucket_.ownership = Ownership::kBucketOwnerPreferred;
  EXPECT_EQ(OwnerOfNewObject(caller_, bucket_, false), "alice");
  EXPECT_EQ(OwnerOfNewObject(caller_, bucket_, true), kStoreAccount);
}

}  // namespace
}  // namespace ballast::s3::iam
