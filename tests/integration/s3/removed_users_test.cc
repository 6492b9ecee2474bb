// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

class RemovedUsersTest : public testing::Test {
 protected:
  RemovedUsersTest() { root_.Put(path_).Must(); }

  void Recreate() {
    root_.Admin("RemoveUser", {{"name", name_}}).Must();
    user_ = store_.AddUser(name_);
  }
  // Allows everything but reading "denied".
  void NameInPolicy() {
    const auto statement = [this](const char* effect, const char* action, const char* key) {
      return Json{{"Effect", effect},
                  {"Principal", {{"AWS", "arn:aws:iam:::user/" + name_}}},
                  {"Action", action},
                  {"Resource", "arn:aws:s3:::" + name_ + key}};
    };
    const Json all = {statement("Allow", "s3:*", "/*"),
                      statement("Deny", "s3:GetObject", "/denied")};
    root_.Put(path_ + "?policy", Json{{"Statement", all}}.dump()).Must();
  }

  TestStore& store_ = TestStore::Shared();
  const Actor root_ = store_.Root();
  const std::string name_ = UniqueName("reused");  // of the user and the bucket
  const std::string path_ = "/" + name_;
  const Headers grant_ = {{"x-amz-grant-full-control", "id=" + name_}};
  Actor user_ = store_.AddUser(name_);
};

TEST_F(RemovedUsersTest, GrantsAndOwnershipAreNotInherited) {
  root_
      .Put(path_ + "?ownershipControls",
           "<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></"
           "OwnershipControls>")
      .Must();
  for (int round = 0; round < 2; ++round) {
    root_.Put(path_ + "?acl", "", grant_).Must();
    root_.Put(path_ + "/granted", "x", grant_).Must();
    user_.Put(path_ + "/owned", "x").Must();
    const std::string upload =
        "/up?uploadId=" + user_.Post(path_ + "/up?uploads").Must().Xml("UploadId");
    const std::string targets[] = {"", "/granted", "/owned", upload};
    for (const std::string& target : targets) EXPECT_EQ(user_.Get(path_ + target).status, 200);
    EXPECT_EQ(user_.Get(path_ + "/owned?acl").Xml("ID"), name_);
    Recreate();
    for (const std::string& target : targets)
      EXPECT_EQ(user_.Get(path_ + target).status, 403) << target;
    EXPECT_EQ(root_.Get(path_ + "/owned?acl").Xml("ID"), "removed user " + name_);
    for (const std::string& target : {path_, path_ + "/granted", path_ + "/owned"}) {
      root_.Put(target + "?acl", root_.Get(target + "?acl").body).Must();
      EXPECT_EQ(user_.Get(target).status, 403) << target;
    }
  }
}

TEST_F(RemovedUsersTest, AnAllowEndsAndADenyStays) {
  NameInPolicy();
  user_.Put(path_ + "/a").Must();
  Recreate();
  EXPECT_EQ(user_.Get(path_ + "/a").status, 403);
  root_.Put(path_ + "/denied", "x", grant_).Must();
  EXPECT_EQ(user_.Get(path_ + "/denied").status, 403);
  NameInPolicy();
  EXPECT_EQ(user_.Get(path_ + "/a").status, 200);
}

TEST_F(RemovedUsersTest, AnUndeletedBucketGivesNothing) {
  Recreate();
  root_.Admin("AssignBucket", {{"user", name_}, {"bucket", name_}}).Must();
  EXPECT_EQ(user_.Get(path_, {{"x-amz-expected-bucket-owner", name_}}).status, 200);
  EXPECT_EQ(user_.Get("/").Xml("ID"), name_);
  EXPECT_EQ(root_.Admin("RemoveUser", {{"name", name_}}).status, 409);
  NameInPolicy();
  user_.Put(path_ + "/a", "x").Must();
  user_.Delete(path_ + "/a").Must();
  user_.Delete(path_).Must();
  Recreate();
  root_.Admin("Undelete", {{"target", name_}}).Must();
  EXPECT_EQ(root_.Get(path_ + "/a").status, 200);
  EXPECT_EQ(user_.Get(path_ + "/a").status, 403);
}

TEST_F(RemovedUsersTest, AnImportRevivesNoGrantSessionOrMembership) {
  root_.Put(path_ + "/a", "x", grant_).Must();
  root_.Admin("PutUserGroup", {{"name", name_}, {"create", true}, {"add_members", {name_}}}).Must();
  root_.Admin("AttachPolicies", {{"group", name_}, {"attach", {"readonly"}}}).Must();
  const Reply issued = user_
                           .Post("/", "Action=AssumeRole&Version=2011-06-15",
                                 {{"content-type", "application/x-www-form-urlencoded"}})
                           .Must();
  const Actor session{&store_, issued.Xml("AccessKeyId"), issued.Xml("SecretAccessKey"),
                      issued.Xml("SessionToken")};
  session.Get("/").Must();
  root_.Admin("RemoveUser", {{"name", name_}}).Must();
  // An import of the object goes by this name.
  EXPECT_THAT(root_.Get(path_ + "/a?acl").XmlAll("ID"), testing::Contains("removed user " + name_));
  Json identities;
  identities["users"][0] = {{"name", name_}, {"incarnation", 0}};
  identities["keys"][0] = {{"id", user_.key_id}, {"secret", user_.secret}, {"user", name_}};
  root_.Admin("ImportIdentities", {{"identities", identities}}).Must();
  EXPECT_EQ(user_.Get(path_ + "/a").code, "AccessDenied");
  EXPECT_EQ(session.Get("/").code, "InvalidToken");
}

TEST(RemovedUsersAtACopyTest, APromotionKeepsNamesakesApart) {
  TestStore source;
  TestStore copy;
  const Actor root = source.Root();
  source.AddUser("alice");
  source.AddUser("bob");
  root.Put("/shared").Must();
  root.Put("/shared/old", "x", {{"x-amz-grant-read", "id=alice,id=bob"}}).Must();
  for (const char* name : {"alice", "bob"}) source.Admin("RemoveUser", {{"name", name}});
  const Actor alice = source.AddUser("alice").At(copy);
  root.Put("/shared/new", "x", {{"x-amz-grant-read", "id=alice"}}).Must();
  root.Put("/hers").Must();
  source.Admin("AssignBucket", {{"user", "alice"}, {"bucket", "hers"}});

  const Json settings = {{"url", copy.url()},
                         {"access_key_id", copy.Root().key_id},
                         {"secret_access_key", copy.Root().secret}};
  source.Admin("AddDestination", {{"name", "copy"}, {"settings", settings}});
  source.Admin("AddReplication", {{"all", true}, {"destination", "copy"}});
  Json wait = {{"wait_ms", 1000}};
  ASSERT_TRUE(Eventually([&] {
    const Json response = source.Admin("WaitForReplication", wait);
    wait["unix_ms"] = response["unix_ms"];
    return response["complete"] == true;
  }));
  copy.Admin("PromoteCopy");
  EXPECT_EQ(alice.Get("/shared/new").status, 200);
  EXPECT_EQ(alice.Get("/hers").status, 200);
  EXPECT_EQ(alice.Get("/shared/old").status, 403);
  EXPECT_EQ(copy.AddUser("bob").Get("/shared/old").status, 403);
}

}  // namespace
}  // namespace ballast::harness
