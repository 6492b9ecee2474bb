// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/handlers/exact_client.h"

namespace ballast::harness {
namespace {

const Fields kPublicAcl = {{"x-amz-acl", "public-read"}};
const Fields kPrivateAcl = {{"x-amz-acl", "private"}};

struct AclRequest {
  Fields headers;
  std::string body;
};

std::string AclXml(const std::string& type, const std::string& grantee,
                   const std::string& permission) {
  return absl::StrCat(
      "<AccessControlPolicy><Owner><ID>ballast</ID></Owner><AccessControlList><Grant>"
      "<Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"",
      type, "\">", grantee, "</Grantee><Permission>", permission,
      "</Permission></Grant></AccessControlList></AccessControlPolicy>");
}

class AclsTest : public ExactCase {
 protected:
  void ExpectPublic(const std::string& path) const {
    for (const Reply& reply : AnonymousReads(path)) {
      EXPECT_THAT(reply.status, ::testing::AnyOf(200, 206)) << reply;
    }
    EXPECT_EQ(root_.Get(path + "?acl").Must().XmlAll("URI"), Strings{kAllUsersUri}) << path;
  }

  void ExpectPrivate(const std::string& path) const {
    for (const Reply& reply : AnonymousReads(path)) EXPECT_THAT(reply, HasStatus(403));
    EXPECT_EQ(root_.Get(path + "?acl").Must().XmlAll("URI"), Strings{}) << path;
  }

  std::vector<Reply> AnonymousReads(const std::string& path) const {
    return {anonymous_.Get(path), anonymous_.Head(path),
            anonymous_.Get(path, {{"Range", "bytes=0-"}})};
  }

  const std::string public_bucket_ = NewBucket(root_, {}, CannedAcl("public-read"));
  const std::string in_public_ = public_bucket_ + "/k";
};

TEST_F(AclsTest, CreatingABucketAgainDoesNotClaimAnotherAcl) {
  root_.Put(bucket_).Must();
  EXPECT_THAT(client_.Send("PUT", bucket_, kPublicAcl), IsS3Error(409, "BucketAlreadyOwnedByYou"));
  EXPECT_THAT(anonymous_.Get(bucket_), HasStatus(403));
  EXPECT_THAT(client_.Send("PUT", public_bucket_, kPrivateAcl),
              IsS3Error(409, "BucketAlreadyOwnedByYou"));
}

TEST_F(AclsTest, APrivateObjectInAPublicBucketIsPrivate) {
  for (const auto& [way, write] : client_.WritersAndForm(public_bucket_)) {
    const std::string path = public_bucket_ + "/" + way;
    write(path, way == "form" ? Fields{{"acl", "private"}} : kPrivateAcl).Must();
    ExpectPrivate(path);
    EXPECT_EQ(root_.Get(path).body, "new") << way;
    client_.Send("PUT", path + "?acl", kPublicAcl).Must();
    ExpectPublic(path);
  }
  ExpectPublic(public_bucket_ + "/source");
}

TEST_F(AclsTest, APublicObjectInAPrivateBucketIsPublicUntilItIsReplaced) {
  for (const auto& [way, write] : client_.WritersAndForm(bucket_)) {
    SCOPED_TRACE(way);
    const std::string path = bucket_ + "/" + way;
    write(path, kPublicAcl).Must();
    ExpectPublic(path);
    client_.Copy(path, bucket_ + "/another").Must();
    ExpectPrivate(bucket_ + "/another");
    write(path, {}).Must();
    ExpectPrivate(path);
  }
  EXPECT_THAT(anonymous_.Get(bucket_), HasStatus(403));
}

TEST_F(AclsTest, AnObjectCanBeMadePrivateInEveryNotation) {
  for (const auto& [headers, body] : std::vector<AclRequest>{
           {kPrivateAcl, ""},
           {Fields{{"x-amz-grant-full-control", "id=\"ballast\""}}, ""},
           {Fields{}, AclXml("CanonicalUser", "<ID>ballast</ID>", "FULL_CONTROL")}}) {
    SCOPED_TRACE(::testing::PrintToString(headers));
    client_.Store(in_public_);
    ExpectPublic(in_public_);
    client_.Send("PUT", in_public_ + "?acl", headers, body).Must();
    ExpectPrivate(in_public_);
  }
}

TEST_F(AclsTest, APrivateObjectStaysPrivateAndRevealsNothing) {
  const std::string etag = client_.Store(in_public_, "old", kPrivateAcl);
  client_.Store(in_public_ + "?tagging", TaggingXml("a", "1"));
  root_.Delete(in_public_ + "?tagging").Must();
  client_
      .Copy(in_public_, in_public_, Joined(kPrivateAcl, {{"x-amz-metadata-directive", "REPLACE"}}))
      .Must();
  for (const auto& [query, headers] : std::multimap<std::string, Headers>{
           {"", Headers{}},
           {"", Headers{{"If-None-Match", etag}}},
           {"", Headers{{"If-Match", kOtherEtag}}},
           {"", Headers{{"Range", "bytes=99-"}}},
           {"?partNumber=2", Headers{}},
           {"?attributes", Headers{{"x-amz-object-attributes", "ETag"}}}}) {
    SCOPED_TRACE(query + ::testing::PrintToString(headers));
    const Reply reply = anonymous_.Get(in_public_ + query, headers);
    EXPECT_THAT(reply, IsS3Error(403, "AccessDenied"));
    EXPECT_FALSE(reply.headers.contains("etag"));
    EXPECT_FALSE(reply.headers.contains("content-range"));
  }
}

TEST_F(AclsTest, ACopyOfAPrivateObjectIsPublicOnlyOnRequest) {
  client_.Store(in_public_, "old", kPrivateAcl);
  const std::string parts = public_bucket_ + "/parts";
  const auto copy_whole_and_in_parts = [&](const std::string& whole, const Headers& headers) {
    Copy(root_, in_public_, whole, headers).Must();
    const std::string upload = BeginUpload(root_, parts, headers);
    const Reply part = client_.Copy(in_public_, upload + "&partNumber=1").Must();
    client_.Complete(upload, TextsAt(part, "ETag")).Must();
  };
  copy_whole_and_in_parts(public_bucket_ + "/renamed", {});
  ExpectPrivate(public_bucket_ + "/renamed");
  ExpectPrivate(parts);
  copy_whole_and_in_parts(public_bucket_ + "/published", CannedAcl("public-read"));
  ExpectPublic(public_bucket_ + "/published");
  ExpectPublic(parts);
}

TEST_F(AclsTest, AnAclForAuthenticatedUsersDoesNotPublish) {
  client_.Store(in_public_, "old", {{"x-amz-acl", "authenticated-read"}});
  EXPECT_THAT(anonymous_.Get(in_public_), HasStatus(403));
}

TEST_F(AclsTest, TheRightToReadABucketsAclDoesNotPublishItsObjects) {
  client_.Store(object_, "v");
  const std::string everybody = absl::StrCat("uri=", kAllUsersUri);
  root_.Put(bucket_ + "?acl", "", {{"x-amz-grant-read-acp", everybody}}).Must();
  EXPECT_THAT(anonymous_.Get(object_), HasStatus(403));
  EXPECT_EQ(Read("k"), "v");
  root_.Put(bucket_ + "?acl", "", {{"x-amz-grant-read", everybody}}).Must();
  EXPECT_EQ(anonymous_.Get(object_).body, "v");
}

TEST_F(AclsTest, AnAclThatCannotBeAppliedChangesNothing) {
  const std::string all = kAllUsersUri;
  const auto grant_read = [](const std::string& grantees) {
    return Fields{{"x-amz-grant-read", grantees}};
  };
  for (const auto& [headers, body] : std::vector<AclRequest>{
           {Fields{{"x-amz-acl", "public-ready"}}, ""},
           {grant_read("id=\"somebody\""), ""},
           {grant_read("uri=\"" + all + "\", id=\"somebody\""), ""},
           {grant_read("uri=\"" + all + "Else\""), ""},
           {Joined(kPrivateAcl, grant_read("uri=\"" + all + "\"")), ""},
           {kPrivateAcl, AclXml("Group", "<URI>" + all + "</URI>", "READ")},
           {Fields{}, AclXml("CanonicalUser", "<ID>somebody</ID>", "READ")},
           {Fields{}, AclXml("Group", "<URI>" + all + "Else</URI>", "READ")},
           {Fields{}, AclXml("CanonicalUser", "<ID>ballast</ID>", "EVERYTHING")}}) {
    SCOPED_TRACE(::testing::PrintToString(headers) + body);
    const std::string bucket = NewBucket(root_, {"k"}, CannedAcl("public-read"));
    for (const char* target : {"/k?acl", "?acl"}) {
      EXPECT_THAT(client_.Send("PUT", bucket + target, headers, body), HasStatus(400));
    }
    ExpectPublic(bucket + "/k");
  }
  EXPECT_THAT(root_.Put("/misspelt", "", CannedAcl("public-ready")), HasStatus(400));
  EXPECT_THAT(root_.Head("/misspelt"), HasStatus(404));
}

}  // namespace
}  // namespace ballast::harness
