// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

class MinioRequestsTest : public HandlerCase {};

TEST_F(MinioRequestsTest, WhatAmazonAndMinioIgnoreIsIgnored) {
  for (const std::string query :
       {"x-user=a", "x-flag", "v=12", "1798250000", "session=a", "X-Amz-Later=1"}) {
    const std::string target = absl::StrCat(object_, "?", query);
    root_.Put(target, query).Must();
    EXPECT_EQ(root_.Get(target).body, query);
    root_.Delete(target).Must();
  }
  root_
      .Put(object_, "new",
           {{"x-amz-cf-id", "1"},
            {"x-amz-replication-status", "REPLICA"},
            {"content-range", "bytes 0-2/3"}})
      .Must();
  EXPECT_EQ(root_.Head(object_).Header("x-amz-replication-status"), "");
  const Headers repeated = {{"x-amz-server-side-encryption-customer-algorithm", "AES256"},
                            {"x-amz-object-lock-legal-hold", "ON"}};
  root_.Put(object_ + "?tagging", kTagging, repeated).Must();
  root_.Get(bucket_ + "?versions&marker=a", repeated).Must();
  root_.Delete(object_, repeated).Must();

  const std::string upload = BeginUpload(root_, object_, {{"x-amz-checksum-crc32", "a+NERQ=="}});
  root_.Put(upload + "&partNumber=1", "new", {{"content-range", "bytes 0-2/9"}}).Must();
  root_.Post(upload, "<MultipartUpload><Part><PartNumber>1</PartNumber></Part></MultipartUpload>")
      .Must();
  for (const char* query : {"?versionid=1", "?UploadID=1", "?later"}) {
    EXPECT_FALSE(root_.Delete(object_ + query).ok()) << query;
  }
  EXPECT_EQ(root_.Put(object_, "x", {{"x-amz-ballast-later", "1"}}).status, 501);
  EXPECT_EQ(Read("k"), "new");
}

TEST_F(MinioRequestsTest, AListingShowsTheMetadataAndTagsThatTheCallerMayRead) {
  EnableVersioning();
  root_.Put(bucket_ + "/a", "", {{"x-amz-meta-color", "old"}}).Must();
  for (const std::string key : {"a", "b", "c"}) {
    root_
        .Put(absl::StrCat(bucket_, "/", key), "",
             {{"x-amz-meta-color", key}, {"x-amz-meta-no!xml", "1"}, {"x-amz-tagging", "t=" + key}})
        .Must();
  }
  Json by_prefix = Statement("Allow", "s3:*", bucket_ + "/*");
  by_prefix["Condition"]["StringEquals"]["s3:prefix"] = "c";
  const Actor user = NewUser({Statement("Allow", "s3:ListBucket*", bucket_), by_prefix,
                              Statement("Allow", "s3:GetObject", bucket_ + "/a"),
                              Statement("Allow", "s3:GetObjectTagging", bucket_ + "/b")});
  for (const char* kind : {"?list-type=2", "?versions"}) {
    EXPECT_EQ(root_.Get(bucket_ + kind).XmlAll("UserMetadata"), Strings());
    const std::string target = absl::StrCat(bucket_, kind, "&metadata=true");
    const Reply all = root_.Get(target);
    EXPECT_EQ(all.XmlAll("UserTags"), (Strings{"t=a", "t=b", "t=c"}));
    EXPECT_EQ(
        all.Xml("UserMetadata"),
        "<X-Amz-Meta-Color>a</X-Amz-Meta-Color><content-type>binary/octet-stream</content-type>");
    EXPECT_EQ(user.Get(target).XmlAll("X-Amz-Meta-Color"), Strings{"a"});
    EXPECT_EQ(user.Get(target).XmlAll("UserTags"), Strings{"t=b"});
    EXPECT_EQ(user.Get(target + "&prefix=c").Must().XmlAll("UserMetadata"), Strings());
  }
}

TEST_F(MinioRequestsTest, VeeamLearnsTheCapacity) {
  const std::string bucket = NewBucket(root_, {"12345"}, CannedAcl("public-read"));
  const std::string directory = bucket + "/.system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/";
  const Reply system = root_.Get(directory + "system.xml").Must();
  EXPECT_EQ(system.Xml("CapacityInfo"), "true");
  EXPECT_EQ(root_.Head(directory + "system.xml").Must().Header("etag"), system.Header("etag"));
  EXPECT_EQ(root_.Get(directory + "system.xml", {{"range", "bytes=2-4"}}).body, "xml");
  store_.Admin("SetQuota", {{"bucket", bucket.substr(1)}, {"quota_bytes", 1000}});
  ASSERT_TRUE(Eventually([&] { return root_.Get(directory + "capacity.xml").ok(); }));
  EXPECT_EQ(root_.Get(directory + "capacity.xml").Xml("CapacityInfo"),
            "<Capacity>1000</Capacity><Available>995</Available><Used>5</Used>");
  EXPECT_FALSE(anonymous_.Get(directory + "capacity.xml").ok());
  EXPECT_FALSE(
      NewUser({Statement("Deny", "s3:GetObject", "/*")}).Get(directory + "capacity.xml").ok());
  root_.Put(directory + "system.xml", "own").Must();
  EXPECT_EQ(root_.Get(directory + "system.xml").body, "own");
}

}  // namespace
}  // namespace ballast::harness
