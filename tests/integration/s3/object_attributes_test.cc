// SPDX-License-Identifier: Apache-2.0
#include "catalog/objects/object_attributes.h"

#include <gtest/gtest.h>

#include <string>

#include "catalog/buckets/buckets.h"
#include "catalog/objects/object_facts.h"
#include "client/public/client.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

using How = s3::AttributeRule::How;
using s3::ObjectPath;

// Without entries, as version 1.0 sent it.
Headers AsReplica(const std::string& entries = "") {
  Headers headers = {{"x-amz-ballast-replica", "0123456789abcdef-1-5000"},
                     {"x-amz-ballast-modified-ms", "5000"}};
  if (!entries.empty()) headers["x-amz-ballast-entries"] = entries;
  return headers;
}

class ObjectAttributesTest : public testing::Test {
 protected:
  void SetUp() override { root_.Put(At(""), "", {{"x-amz-acl", "public-read-write"}}).Must(); }
  std::string At(const std::string& key) const { return "/" + bucket_ + "/" + key; }

  TestStore& store_ = TestStore::Shared();
  const Actor root_ = store_.Root();
  const std::string bucket_ = UniqueName("attributes");
};

TEST_F(ObjectAttributesTest, EveryPathCarriesEachRowOrSaysWhyNot) {
  for (const s3::ObjectAttribute& row : s3::ObjectAttributes()) {
    for (size_t path = 0; path < s3::kObjectPathCount; ++path) {
      const s3::AttributeRule& rule = row.rules[path];
      EXPECT_NE(rule.how, How::kUndecided) << row.name << ", path " << path;
      EXPECT_EQ(rule.note.empty(), rule.how == How::kAsIs || rule.how == How::kInEntries)
          << row.name << ", path " << path;
    }
    EXPECT_FALSE(row.PassesAsIs(ObjectPath::kVerify)) << "verify has only entries: " << row.name;
  }
}

TEST_F(ObjectAttributesTest, EachStoredEntryHasARowThatReadsAndCopiesFollow) {
  Headers given = AsReplica("x-amz-acl-owner=bob&x-amz-acl-grants=[]&x-amz-acl=private");
  given.insert({{"x-amz-storage-class", "GLACIER"},
                {"x-amz-server-side-encryption", "AES256"},
                {"x-amz-checksum-algorithm", "CRC32"}});
  for (const s3::ObjectAttribute& row : s3::ObjectAttributes()) {
    if (row.PassesAsIs(ObjectPath::kWrite))
      given[std::string(row.name) + (row.is_prefix ? "a" : "")] = "k=v";
  }
  root_.Put(At("a"), "data", given).Must();
  root_.Put(At("b"), "", {{"x-amz-copy-source", At("a")}}).Must();
  const Reply read = root_.Head(At("a")).Must();
  const v1::ObjectInfo original = store_.client().Stat(bucket_ + "/a").value();
  const v1::ObjectInfo copy = store_.client().Stat(bucket_ + "/b").value();
  for (const auto& [name, value] : given) {
    if (value == "k=v") {
      EXPECT_EQ(s3::MetadataOf(original, name), value) << name;
    }
  }
  for (const v1::UserMetadata& entry : original.metadata()) {
    SCOPED_TRACE(entry.name());
    const s3::ObjectAttribute& row = s3::AttributeOf(entry.name());
    EXPECT_FALSE(row.is_foreign() ||
                 (row.is_prefix && row.On(ObjectPath::kRead) == How::kExcluded));
    if (row.PassesAsIs(ObjectPath::kRead)) {
      EXPECT_EQ(read.Header(s3::HeaderOfEntry(entry.name())), entry.value());
    }
    if (row.On(ObjectPath::kCopy) == How::kByHandler) continue;
    EXPECT_EQ(s3::MetadataOf(copy, entry.name()),
              row.PassesAsIs(ObjectPath::kCopy) ? entry.value() : "");
  }
}

TEST_F(ObjectAttributesTest, OnlyAPeerNamesOwners) {
  const Actor user = store_.AddUser(
      bucket_, R"({"Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"}]})");
  const Headers entries = {{"x-amz-ballast-entries", "x-amz-acl-owner=bob"}};
  for (const Actor& caller : {user, store_.Anonymous()}) {
    caller.Put(At("a")).Must();
    EXPECT_EQ(caller.Put(At("a"), "", entries).status, 403);
    EXPECT_EQ(caller.Put(At("a?ballast-access"), "", entries).status, 403);
    EXPECT_EQ(caller.Put(At("a"), "", {{"x-amz-ballast-owner", bucket_}, {"x-amz-acl", "private"}})
                  .status,
              403);
    EXPECT_EQ(
        caller.Head(At("a"), {{"x-amz-ballast-peer", "a"}}).Must().Header("x-amz-ballast-entries"),
        "");
    EXPECT_EQ(caller.Get("/.unbucketed?list-type=2").status, 403);
  }
  for (const char* text :
       {"x-amz-acl=private", "x-amz-acl-owner=-&etag=1", "x-amz-acl-owner=-&=1"}) {
    EXPECT_EQ(root_.Put(At("a"), "", AsReplica(text)).code, "InvalidArgument") << text;
  }
}

TEST_F(ObjectAttributesTest, UnbucketedReachesNoRecordAndNoBucket) {
  root_.Put(At("a")).Must();
  for (const std::string& key : {At("a"), "/.ballast/s3/buckets/" + bucket_}) {
    for (const char* method : {"GET", "PUT", "DELETE"}) {
      EXPECT_EQ(root_.Send(method, "/.unbucketed" + key).status, 403) << method << key;
    }
    EXPECT_FALSE(root_.Put(At("b"), "", {{"x-amz-copy-source", "/.unbucketed" + key}}).ok());
  }
  EXPECT_EQ(root_.Get("/.unbucketed?list-type=2&prefix=.ballast").Must().Xml("KeyCount"), "0");
  EXPECT_EQ(root_.Put("/.unbucketed?acl", "", {{"x-amz-acl", "public-read"}}).status, 403);
}

TEST_F(ObjectAttributesTest, APromotedBucketPublishesNoReplicaOfUnknownAccess) {
  for (const char* key : {"old", "touched"}) root_.Put(At(key), "data", AsReplica()).Must();
  ASSERT_TRUE(s3::Buckets(store_.client())
                  .Change(bucket_, [](s3::Bucket& bucket) { bucket.promoted = true; })
                  .ok());
  for (const char* key : {"renamed", "touched"}) {
    root_
        .Put(At(key), "",
             {{"x-amz-copy-source", At("touched")}, {"x-amz-metadata-directive", "REPLACE"}})
        .Must();
  }
  for (const char* key : {"old", "renamed", "touched"}) {
    EXPECT_EQ(store_.Anonymous().Get(At(key)).status, 403) << key;
  }
  root_.Put(At("old?ballast-access"), "", {{"x-amz-ballast-entries", "x-amz-acl-owner=-"}}).Must();
  EXPECT_EQ(store_.Anonymous().Get(At("old")).body, "data");
}

}  // namespace
}  // namespace ballast::harness
