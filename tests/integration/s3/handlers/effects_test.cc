// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

// Every effect of a request needs its own permission, and a policy means what it says.
class EffectsTest : public HandlerCase {
 protected:
  static Json When(const std::string& comparison, const std::string& key, const Json& value) {
    Json more;
    more["Condition"][comparison][key] = value;
    return more;
  }

  const Json everything_ = Statement("Allow", "s3:*", "/*");
  const Headers public_ = CannedAcl("public-read");
  const Headers object_lock_ = {{"x-amz-bucket-object-lock-enabled", "true"}};
};

TEST_F(EffectsTest, ANewBucketGetsNoSettingThatItsCreatorMayNotChange) {
  const Strings denied = {"s3:PutBucketAcl", "s3:PutBucketObjectLockConfiguration",
                          "s3:PutBucketOwnershipControls", "s3:PutBucketTagging"};
  const Actor user = NewUser({Statement("Deny", denied, "/*")}, /*creates_buckets=*/true);
  for (const Headers& setting : {CannedAcl("public-read-write"), object_lock_,
                                 Headers{{"x-amz-object-ownership", "ObjectWriter"}}}) {
    EXPECT_EQ(user.Put("/refused", "", setting).code, "AccessDenied") << setting.begin()->first;
  }
  const std::string tagged =
      "<CreateBucketConfiguration><Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags>"
      "</CreateBucketConfiguration>";
  EXPECT_EQ(user.Put("/refused", tagged).status, 403);
  EXPECT_EQ(user.Get("/").Must().XmlAll("Bucket"), Strings{});
  NewBucket(user, {}, CannedAcl("private"));
}

TEST_F(EffectsTest, OwningAnObjectIsNoRightToPublishOrTagIt) {
  const Actor owner = NewUser({}, /*creates_buckets=*/true);
  const std::string bucket = NewBucket(owner);
  const std::string path = bucket + "/k";
  const Actor writer = NewUser({Statement("Allow", "s3:PutObject", bucket + "/*")});
  writer.Put(path, "mine").Must();
  for (const Reply& reply :
       {writer.Put(path, "", public_), writer.Put(path, "", {{"x-amz-tagging", "a=b"}}),
        writer.Post(path + "?uploads", "", public_), writer.Delete(path + "?tagging"),
        writer.Put(path + "?acl", "", public_), writer.Put(path + "?tagging", kTagging),
        Copy(writer, path, path, CannedAcl("authenticated-read")), anonymous_.Get(path)}) {
    EXPECT_EQ(reply.code, "AccessDenied") << reply;
  }
  writer.Put(path + "?acl", "", CannedAcl("bucket-owner-full-control")).Must();
  EXPECT_EQ(owner.Get(path).body, "mine");
}

TEST_F(EffectsTest, ACopyOntoItselfIsPrivateUnlessItSaysOtherwise) {
  root_.Put(object_, "", public_).Must();
  Copy(root_, object_, object_, {{"x-amz-metadata-directive", "REPLACE"}}).Must();
  EXPECT_EQ(anonymous_.Get(object_).code, "AccessDenied");
  Copy(root_, object_, object_, public_).Must();
  EXPECT_EQ(anonymous_.Get(object_).status, 200);
}

TEST_F(EffectsTest, TheAclOfAKeyWithAPolicyOpensNoMoreThanTheBucket) {
  const Actor narrowed = store_.AddKey({{"policy", PolicyOf({everything_})}});
  const Actor grantee = NewUser();
  for (const Headers& acl : {CannedAcl("private"), public_}) {
    const std::string bucket = NewBucket(root_, {}, acl);
    narrowed.Put(bucket + "/k", "", {{"x-amz-grant-read", "id=" + grantee.key_id}}).Must();
    Copy(narrowed, bucket + "/k", bucket + "/copy", public_).Must();
    EXPECT_EQ(anonymous_.Get(bucket + "/copy").status, acl == public_ ? 200 : 403);
    EXPECT_EQ(anonymous_.Get(bucket + "/k").code, "AccessDenied");
    EXPECT_EQ(grantee.Get(bucket + "/k").code, "AccessDenied");
  }
}

TEST_F(EffectsTest, APrivateReplicaIsAcceptedWhereAclsAreDisabled) {
  const std::string path =
      NewBucket(root_, {}, {{"x-amz-object-ownership", "BucketOwnerEnforced"}}) + "/k";
  const Headers replica = {{"x-amz-ballast-modified-ms", "1000"},
                           {"x-amz-ballast-replica", "aaaaaaaaaaaaaaaa-1-1000"}};
  EXPECT_EQ(root_.Put(path, "", CannedAcl("private")).status, 400);
  EXPECT_EQ(root_.Put(path, "", Merged(CannedAcl("private"), replica)).status, 200);
}

TEST_F(EffectsTest, ADenyOfATagHoldsInAnyCaseAndForCopies) {
  root_.Put(bucket_ + "/secret", "", {{"x-amz-tagging", "classification=secret"}}).Must();
  root_.Put(object_, "", {{"x-amz-tagging", "KEEP=yes"}}).Must();
  const Actor user = NewUser(
      {everything_,
       Statement("Deny", "s3:GetObject", "/*",
                 When("StringEquals", "s3:ExistingObjectTag/Classification", "secret")),
       Statement("Deny", "s3:PutObject", "/*", When("Null", "s3:RequestObjectTag/keep", "false"))});
  EXPECT_EQ(user.Get(bucket_ + "/secret").code, "AccessDenied");
  EXPECT_EQ(Copy(user, object_, bucket_ + "/copy").code, "AccessDenied");
  Copy(user, object_, bucket_ + "/copy", {{"x-amz-tagging-directive", "REPLACE"}}).Must();
}

TEST_F(EffectsTest, AConditionRevealsNothingToAWriterWhoMayNotRead) {
  const std::string etag = root_.Put(object_, "k").Must().Header("etag");
  const Actor user =
      NewUser({Statement("Allow", Strings{"s3:PutObject", "s3:DeleteObject"}, bucket_ + "/*")});
  EXPECT_EQ(user.Put(object_, "", {{"if-match", etag}}).code, "AccessDenied");
  EXPECT_EQ(user.Put(object_, "", {{"if-none-match", etag}}).code, "AccessDenied");
  EXPECT_EQ(user.Delete(object_, {{"if-match", "\"other\""}}).code, "AccessDenied");
  EXPECT_EQ(user.Delete(object_, {{"x-amz-if-match-size", "1"}}).code, "AccessDenied");
  EXPECT_EQ(user.Put(object_, "", {{"if-none-match", "*"}}).status, 412);
}

TEST_F(EffectsTest, APurgeRemovesAllVersionsBelowAKeyOrNone) {
  for (const char* key : {"dir", "dir/a", "dir/kept", "dir2"}) Write(key, key);
  EnableVersioning();
  Remove({"dir/a"});
  const Headers purge = {{"x-minio-force-delete", "true"}};
  const Actor user =
      NewUser({everything_, Statement("Deny", "s3:DeleteObjectVersion", bucket_ + "/dir/kept")});
  EXPECT_EQ(user.Delete(bucket_ + "/dir", purge).status, 403);
  EXPECT_THAT(root_.Get(bucket_ + "?versions").XmlAll("Key"),
              ::testing::UnorderedElementsAre("dir", "dir/a", "dir/a", "dir/kept", "dir2"));
  EXPECT_EQ(root_.Delete(bucket_ + "/dir", purge).status, 204);
  EXPECT_EQ(root_.Get(bucket_ + "?versions").XmlAll("Key"), Strings{"dir2"});
  EXPECT_EQ(root_.Delete(NewBucket(root_, {"k"}, object_lock_) + "/k", purge).code,
            "InvalidRequest");
}

TEST_F(EffectsTest, ConditionsSeeAccountsAndTheAgeOfASignature) {
  const Actor user = NewUser({}, /*creates_buckets=*/true);
  const std::string bucket = NewBucket(user, {"own", "old", "young"});
  const auto deny = [&](const std::string& key, Json more) {
    more["Principal"] = "*";
    return Statement("Deny", "s3:GetObject", bucket + key, more);
  };
  const std::string policy = PolicyOf(
      {deny("/own", When("StringNotEquals", "aws:PrincipalAccount", "${s3:ResourceAccount}")),
       deny("/old", When("NumericGreaterThanEquals", "s3:signatureAge", 0)),
       deny("/young", When("NumericGreaterThan", "s3:signatureAge", 3'600'000))});
  user.Put(bucket + "?policy", policy).Must();
  EXPECT_EQ(user.Get(bucket + "/own").status, 200);
  EXPECT_EQ(user.Get(bucket + "/old").code, "AccessDenied");
  EXPECT_EQ(user.Get(bucket + "/young").status, 200);
  EXPECT_EQ(root_.Get(bucket + "/own").code, "AccessDenied");
}

}  // namespace
}  // namespace ballast::harness
