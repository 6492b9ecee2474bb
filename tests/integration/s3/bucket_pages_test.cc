// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "catalog/buckets/buckets.h"
#include "catalog/records/records.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class BucketPagesTest : public ::testing::Test {
 protected:
  BucketPagesTest() {
    for (int i = 0; i < 10; ++i) root_.Put("/paged" + std::to_string(i)).Must();
  }

  TestStore& store_ = TestStore::Shared();
  const Actor root_ = store_.Root();
};

TEST_F(BucketPagesTest, AScanListsOnlyAsFarAsItsVisitorGoes) {
  client::ListOptions range;
  range.prefix = "paged";
  range.start_after = "paged2";
  range.limit = 2;
  int listed = 0;
  const auto count = [&](const v1::ObjectInfo&) { return ++listed > 0; };
  const auto visit = [](const std::string& name, client::Records::Record&&) {
    return name != "paged4";
  };
  const client::Records records(store_.client(), client::kBucketDirectory);
  ASSERT_TRUE(records.Scan(range, count, visit).ok());
  EXPECT_EQ(listed, 2);
}

TEST_F(BucketPagesTest, APageSkipsTheBucketsOfOthers) {
  const Actor user = store_.AddUser("pager", R"({"Version": "2012-10-17", "Statement": [
      {"Effect": "Allow", "Action": "s3:ListAllMyBuckets", "Resource": "*"},
      {"Effect": "Allow", "Action": "s3:ListBucket",
       "Resource": ["arn:aws:s3:::paged3", "arn:aws:s3:::paged8"]}]})");
  const std::string target = "/?max-buckets=1&prefix=paged";
  const Reply first = user.Get(target).Must();
  EXPECT_THAT(first.XmlAll("Name"), ElementsAre("paged3"));
  const Reply last = user.Get(target + "&continuation-token=" + first.Xml("ContinuationToken"));
  EXPECT_THAT(last.XmlAll("Name"), ElementsAre("paged8"));
  EXPECT_THAT(last.XmlAll("ContinuationToken"), IsEmpty());
  EXPECT_THAT(root_.Get(target + "&continuation-token=w6Q").Must().XmlAll("Name"), IsEmpty());
  EXPECT_THAT(root_.Get(target + std::string(1015, 'x')).Must().XmlAll("Name"), IsEmpty());
}

TEST_F(BucketPagesTest, AListingMergesSummariesWithRecordsThatHaveNone) {
  s3::Buckets other_endpoint(store_.client());
  const client::Records records(store_.client(), client::kBucketDirectory);
  const Actor owner = store_.AddUser("merger");
  std::vector<std::string> names;
  for (int i = 0; i < 9; ++i) {
    s3::Bucket bucket;
    bucket.name = names.emplace_back("merged" + std::to_string(i));
    bucket.created_unix_ms = 86'400'000;
    if (i == 4 || i == 5) bucket.owner = "merger";
    // A summary is all that a listing can know of a record without content.
    const bool summarized = i % 4 != 1;
    ASSERT_TRUE(records
                    .Store(bucket.name, summarized ? "{}" : s3::EncodeBucket(bucket), 0,
                           summarized ? s3::BucketAttributes(bucket) : client::MetadataPairs())
                    .ok());
  }
  const Reply all = root_.Get("/?prefix=merged").Must();
  EXPECT_EQ(all.XmlAll("Name"), names);
  EXPECT_THAT(all.XmlAll("CreationDate"), ::testing::Each("1970-01-02T00:00:00.000Z"));
  EXPECT_THAT(owner.Get("/").Must().XmlAll("Name"), ElementsAre("merged4", "merged5"));
  ASSERT_TRUE(other_endpoint.Delete("merged2").ok());
  Actor at_once = root_;
  at_once.expires_caches = false;
  EXPECT_THAT(at_once.Get("/?prefix=merged&max-buckets=3").XmlAll("Name"),
              ElementsAre("merged0", "merged1", "merged3"));
}

TEST_F(BucketPagesTest, ANewOwnerCanUseABucketAsSoonAsItIsListed) {
  Actor owner = store_.AddUser("heir");
  root_.Put("/inherited").Must();
  owner.expires_caches = false;
  EXPECT_EQ(owner.Get("/inherited/absent").Xml("Code"), "AccessDenied");  // this caches the bucket
  s3::Buckets other_endpoint(store_.client());
  ASSERT_TRUE(other_endpoint.Change("inherited", [](s3::Bucket& one) { one.owner = "heir"; }).ok());
  EXPECT_THAT(owner.Get("/").Must().XmlAll("Name"), ElementsAre("inherited"));
  EXPECT_EQ(owner.Get("/inherited/absent").Xml("Code"), "NoSuchKey");
}

TEST_F(BucketPagesTest, AnEndpointRaisesTheWriteEpochAboveThoseOfOthers) {
  s3::Buckets first(store_.client());
  s3::Buckets second(store_.client());
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(first.InvalidateReads().ok());
    ASSERT_TRUE(second.InvalidateReads().ok());
    EXPECT_GT(second.FindCurrent("paged0")->write_epoch, first.FindCurrent("paged0")->write_epoch);
  }
}

}  // namespace
}  // namespace ballast::harness
