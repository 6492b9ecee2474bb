// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

class LimitedRightsTest : public testing::Test {
 protected:
  static std::string Allowing(const Json& actions, const std::string& bucket = "*",
                              const std::string& denied = "") {
    Json policy;
    policy["Statement"][0] = {
        {"Effect", "Allow"}, {"Action", actions}, {"Resource", "arn:aws:s3:::" + bucket + "/*"}};
    if (!denied.empty()) policy["Statement"][1] = {{"Effect", "Deny"}, {"Action", denied}};
    return policy.dump();
  }
  Actor UserWith(const std::string& policy) { return store_.AddUser(UniqueName("user"), policy); }
  // BUCKET-view shows its deleted object "a".
  std::string BucketWithView() {
    std::string bucket = UniqueName("limited");
    root_.Put("/" + bucket, "", {{"x-amz-bucket-object-lock-enabled", "true"}}).Must();
    root_.Put("/" + bucket + "/a", "x").Must();
    store_.Admin("CreateSnapshot", {{"bucket", bucket}, {"name", "s"}});
    store_.Admin("AddView", {{"bucket", bucket}, {"snapshot", "s"}, {"name", bucket + "-view"}});
    root_.Delete("/" + bucket + "/a").Must();
    return bucket;
  }

  TestStore& store_ = TestStore::Shared();
  const Actor root_ = store_.Root();
};

TEST_F(LimitedRightsTest, AViewNeedsTheVersionActionOrAListing) {
  const std::string bucket = BucketWithView();
  const std::string object = bucket + "-view/a";
  for (const std::string more : {"s3:GetObjectTagging", "s3:GetObjectVersion", "s3:ListBucket"}) {
    SCOPED_TRACE(more);
    const bool opens = more != "s3:GetObjectTagging";
    const std::string policy = Allowing({"s3:GetObject", "s3:PutObject", more});
    const std::string name = UniqueName("minio");
    const Actor user = store_.AddUser(name, policy);
    store_.Admin("UpdateUser", {{"name", name}, {"minio_rules", true}});
    for (const Actor& caller : {user, store_.AddKey({{"policy", policy}})}) {
      EXPECT_EQ(caller.Get("/" + object).status, opens ? 200 : 403);
      EXPECT_EQ(caller.Get("/" + object + "-missing").status, opens ? 404 : 403);
      EXPECT_EQ(caller.Get("/" + object + "?tagging").status, 403);
      EXPECT_EQ(caller.Put("/" + bucket + "/b", "", {{"x-amz-copy-source", object}}).ok(), opens);
      const Json question = {{"action", "GetObject"}, {"resource", object}, {"key", caller.key_id}};
      EXPECT_EQ(store_.Admin("ExplainAccess", question)["allowed"], opens);
    }
  }
}

TEST_F(LimitedRightsTest, AGuessedVersionIdOpensNothingUnderMiniosRules) {
  const std::string bucket = UniqueName("/guessed");
  root_.Put(bucket).Must();
  root_.Put(bucket + "/a", "x").Must();
  root_
      .Put(bucket + "?versioning",
           "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
      .Must();
  const std::string by_id = bucket + "/a?versionId=";
  const std::string old = by_id + root_.Put(bucket + "/a", "x").Header("x-amz-version-id");
  const std::string current = by_id + root_.Put(bucket + "/a", "x").Header("x-amz-version-id");
  const auto user_with = [this](const std::string& policy) {
    const std::string name = UniqueName("minio");
    Actor user = store_.AddUser(name, policy);
    store_.Admin("UpdateUser", {{"name", name}, {"minio_rules", true}});
    return user;
  };
  for (const std::string more : {"s3:GetObject", "s3:GetObjectVersion*", "s3:ListBucket"}) {
    SCOPED_TRACE(more);
    const int status = more == "s3:GetObject" ? 403 : 200;
    const std::string policy =
        Allowing({"s3:GetObject", "s3:GetObjectTagging", "s3:PutObject", more});
    for (const Actor& caller : {user_with(policy), store_.AddKey({{"policy", policy}})}) {
      EXPECT_EQ(caller.Get(old).status, status);
      EXPECT_EQ(caller.Head(old).status, status);
      EXPECT_EQ(caller.Get(old + "&tagging").status, status);
      EXPECT_EQ(caller.Get(old, {{"if-match", "other"}}).status, status == 200 ? 412 : 403);
      EXPECT_EQ(caller.Put(bucket + "/b", "", {{"x-amz-copy-source", old}}).status, status);
      EXPECT_EQ(caller.Get(current).status, 200);
      EXPECT_EQ(caller.Get(by_id + "null").status, 200);
    }
  }
  EXPECT_EQ(user_with(Allowing("s3:DeleteObject")).Delete(old).status, 403);
  for (const char* more : {"s3:GetObject", "s3:ListBucket", "s3:DeleteObjectVersion"})
    EXPECT_EQ(user_with(Allowing({"s3:DeleteObject", more})).Delete(old).status, 204) << more;
}

TEST_F(LimitedRightsTest, AResourceLimitsAdminMethodsToItsBucket) {
  const std::string own = BucketWithView();
  const Actor team = UserWith(Allowing("admin:*", own));
  for (const std::string& bucket : {own, BucketWithView()}) {
    const auto expect = [&](const char* method, const Json& request) {
      const Reply reply = team.Admin(method, request);
      EXPECT_EQ(reply.status, bucket == own ? 200 : 403) << reply;
    };
    expect("Undelete", {{"target", bucket + "/a"}});
    expect("Rewind", {{"target", bucket}, {"snapshot", "s"}});
    expect("ListDeletedObjects", {{"target", bucket}});
    expect("SetUndoWindow", {{"bucket", bucket}, {"window", "1h"}});
    expect("RemoveView", {{"name", bucket + "-view"}});
    expect("AddView", {{"bucket", bucket}, {"snapshot", "s"}, {"name", bucket + "-view"}});
    expect("RemoveSnapshot", {{"bucket", bucket}, {"name", "s"}});
    expect("AssignBucket", {{"bucket", bucket}, {"user", "ballast"}});
    expect("Explain", {{"key", bucket + "/a"}});
    expect("SetReplicas", {{"key", bucket + "/"}});
    expect("ExplainAccess", {{"action", "admin:Rewind"}, {"resource", bucket}});
    for (const char* method : {"CreateSnapshot", "ListSnapshots", "ListViews", "RemovePolicy"})
      expect(method, {{"bucket", bucket}});
  }
  for (const char* method : {"ListSnapshots", "ListViews", "ListDeletedBuckets"})
    EXPECT_EQ(team.Admin(method).status, 403) << method;
  EXPECT_EQ(team.Admin("SetReplicas", {{"key", own}, {"prefix", true}}).status, 403);
  EXPECT_EQ(team.Admin("SetPolicy", {{"user", "any"}, {"policy", Allowing("s3:*")}}).status, 403);
}

TEST_F(LimitedRightsTest, DisablingNeedsTheActionOfMiniosRoute) {
  const std::string name = UniqueName("subject");
  store_.AddUser(name);
  store_.Admin("PutUserGroup", {{"name", name}, {"create", true}});
  const Actor editor = UserWith(Allowing({"admin:CreateUser", "admin:AddUserToGroup"}));
  const Actor enabler = UserWith(Allowing("admin:Enable*"));
  const Actor denied = UserWith(Allowing("admin:*", "*", "admin:Disable*"));
  const auto expect = [&](const char* method, Json edit) {
    SCOPED_TRACE(method);
    const Json disable = {{"name", name}, {"disabled", true}};
    EXPECT_EQ(editor.Admin(method, disable).status, 403);
    EXPECT_EQ(denied.Admin(method, disable).status, 403);
    EXPECT_EQ(enabler.Admin(method, disable).status, 200);
    EXPECT_EQ(editor.Admin(method, edit).status, 200);
    edit["disabled"] = false;
    EXPECT_EQ(enabler.Admin(method, edit).status, 403);
    EXPECT_EQ(denied.Admin(method, edit).status, 200);
  };
  expect("UpdateUser", {{"name", name}, {"secret", "another-secret"}});
  expect("PutUserGroup", {{"name", name}, {"add_members", {name}}});
}

TEST_F(LimitedRightsTest, AKeyCannotRemoveOneThatOutlivesIt) {
  const std::string name = UniqueName("holder");
  const Actor permanent = store_.AddUser(name);
  store_.Admin("UpdateUser", {{"name", name}, {"manage_keys", true}});
  const Actor expiring = store_.AddKey({{"user", name}, {"expires", "1h"}});
  EXPECT_EQ(expiring.Admin("RemoveKey", {{"id", permanent.key_id}}).status, 403);
  EXPECT_EQ(expiring.Admin("RemoveKey", {{"id", expiring.key_id}}).status, 200);
}

TEST_F(LimitedRightsTest, AKeyWithAPolicyStoresAPrivateObjectInAPublicBucket) {
  const std::string path = UniqueName("/public");
  root_.Put(path, "", {{"x-amz-acl", "public-read"}}).Must();
  const Actor key = store_.AddKey({{"policy", Allowing("s3:*")}});
  key.Put(path + "/open", "x").Must();
  key.Put(path + "/closed", "x", {{"x-amz-acl", "private"}}).Must();
  EXPECT_EQ(store_.Anonymous().Get(path + "/open").status, 200);
  EXPECT_EQ(store_.Anonymous().Get(path + "/closed").status, 403);
}

}  // namespace
}  // namespace ballast::harness
