// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/target.h"

#include <gtest/gtest.h>

#include "catalog/protocol/s3_error.h"

namespace ballast::s3 {
namespace {

const std::vector<std::string> kDomains = {"example.org", "s3.example.org", "localhost"};

std::string Name(absl::string_view path, absl::string_view host = "127.0.0.1:9000") {
  const auto name = ParseObjectName(path, host, kDomains);
  return name.ok() ? name->bucket + "|" + name->key : ErrorOf(name.status()).name;
}

TEST(TargetTest, AHostOrADomainMayEndWithADot) {
  for (const std::string domain : {"s3.test", "s3.test."}) {
    for (const char* host : {"b.s3.test", "b.s3.test.", "b.s3.test.:9000"})
      EXPECT_EQ(BucketOfHost(host, {&domain, 1}), "b") << host << " in " << domain;
  }
}

TEST(TargetTest, SplitsOffTheBucketBeforeItDecodes) {
  EXPECT_EQ(Name("/"), "|");
  EXPECT_EQ(Name("/b"), "b|");
  EXPECT_EQ(Name("/b/"), "b|");
  EXPECT_EQ(Name("/b/dir%2F"), "b|dir/");
  EXPECT_EQ(Name("/b/db%2Ftable%2Fdata%2F000001"), "b|db/table/data/000001");
  EXPECT_EQ(Name("/b//a/./../b"), "b|/a/./../b");
}

TEST(TargetTest, ReadsPlusAsSpaceAndItsCodeAsPlus) {
  EXPECT_EQ(Name("/b/a+b%20c%2Bd~*%28%C3%A9"), "b|a b c+d~*(\xC3\xA9");
}

TEST(TargetTest, RefusesBrokenCodes) {
  for (const char* path : {"/b/%", "/b/%2", "/b/%zz", "/%x/k"}) {
    EXPECT_EQ(Name(path), "InvalidURI") << path;
  }
}

TEST(TargetTest, TakesTheBucketFromTheHostBelowAKnownDomain) {
  EXPECT_EQ(Name("/k", "test.localhost:9000"), "test|k");
  EXPECT_EQ(Name("/dir/k", "My.Bucket.S3.example.ORG"), "my.bucket|dir/k");
  EXPECT_EQ(Name("/", "b.example.org"), "b|");
  EXPECT_EQ(Name("/b/k", "s3.example.org"), "b|k");
  EXPECT_EQ(Name("/b/k", "localhost"), "b|k");
  EXPECT_EQ(Name("/b/k", "notlocalhost"), "b|k");
  EXPECT_EQ(Name("/b/k", "[::1]:9000"), "b|k");
}

TEST(TargetTest, AnEmptyParameterIsAnAbsentOneButNamesASubResource) {
  const Query query = *ParseQuery("uploads&delimiter=&prefix&max-keys=2&&x-id=List&marker=a+b%2F=");
  EXPECT_TRUE(query.Has("uploads"));
  EXPECT_FALSE(query.Has("acl"));
  EXPECT_EQ(query.Get("delimiter"), "");
  EXPECT_EQ(query.Get("prefix"), "");
  EXPECT_EQ(query.Get("max-keys"), "2");
  EXPECT_EQ(query.Get("marker"), "a b/=");
  EXPECT_TRUE(ParseQuery("uploads=")->Has("uploads"));
  EXPECT_EQ(ErrorOf(ParseQuery("a=%1").status()).name, "InvalidURI");
}

TEST(TargetTest, SplitsPathAndQuery) {
  EXPECT_EQ(SplitTarget("/b/k?a=/?").path, "/b/k");
  EXPECT_EQ(SplitTarget("/b/k?a=/?").query, "a=/?");
  EXPECT_EQ(SplitTarget("http://host:1/b/k?q").path, "/b/k");
  EXPECT_EQ(SplitTarget("http://host").path, "/");
  EXPECT_EQ(SplitTarget("/b/http://host/").path, "/b/http://host/");
}

TEST(TargetTest, DecodesACopySourceBeforeItSplits) {
  for (const char* value : {"b/a b+\xC3\xA9", "/b/a b+\xC3\xA9", "b%2Fa%20b%2B%C3%A9",
                            "/b/a%20b+%C3%A9?versionId=null"}) {
    const auto source = ParseCopySource(value);
    ASSERT_TRUE(source.ok()) << value;
    EXPECT_EQ(source->bucket, "b");
    EXPECT_EQ(source->key, "a b+\xC3\xA9");
  }
  for (const char* value : {"", "b", "/b", "b/", "//k", "b/k?versionId=7"}) {
    EXPECT_EQ(ErrorOf(ParseCopySource(value).status()).name, "InvalidArgument") << value;
  }
}

}  // namespace
}  // namespace ballast::s3
