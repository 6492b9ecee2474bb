// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

using VersionsTest = HandlerCase;

TEST_F(VersionsTest, MarkersAndUnknownIdsHaveTheirOwnErrors) {
  EnableVersioning();
  const std::string marker = root_.Delete(object_).Must().Header("x-amz-version-id");
  const Reply hidden = root_.Get(object_);
  EXPECT_EQ(hidden.status, 404);
  EXPECT_EQ(hidden.Header("x-amz-delete-marker"), "true");
  EXPECT_EQ(hidden.Header("x-amz-version-id"), marker);
  EXPECT_EQ(root_.Get(object_ + "?versionId=" + marker).code, "MethodNotAllowed");
  EXPECT_EQ(root_.Delete(bucket_).code, "BucketNotEmpty");
  Write("k", "kept");
  for (const char* unknown : {"00000000ffffffff", "no-id", "null"}) {
    EXPECT_EQ(root_.Get(object_ + "?versionId=" + unknown).code, "NoSuchVersion");
    root_.Delete(object_ + "?versionId=" + unknown);
  }
  EXPECT_EQ(Read("k"), "kept");
}

TEST_F(VersionsTest, TagsChangeWithoutANewVersionOrDate) {
  EnableVersioning();
  const std::string old = Write("k", "1");
  Write("k", "2");
  const std::string before = root_.Get(bucket_ + "?versions").Must().body;
  const std::string tags = object_ + "?tagging&versionId=" + old;
  EXPECT_EQ(root_.Put(tags, kTagging).Must().Header("x-amz-version-id"), old);
  EXPECT_EQ(root_.Get(bucket_ + "?versions").body, before);
  EXPECT_EQ(root_.Get(tags).XmlAll("Tag"), Strings{"<Key>a</Key><Value>b</Value>"});
  EXPECT_EQ(root_.Get(object_ + "?tagging").Must().XmlAll("Tag"), Strings{});
}

TEST_F(VersionsTest, ANewBucketDoesNotInheritTheRulesOfItsName) {
  EnableVersioning();
  root_.Delete(bucket_).Must();
  root_.Put(bucket_).Must();
  EXPECT_EQ(Write("k", "1"), "");
  root_.Delete(object_).Must();
  EXPECT_EQ(root_.Get(bucket_ + "?versions").Must().XmlAll("Key"), Strings{});
}

}  // namespace
}  // namespace ballast::harness
