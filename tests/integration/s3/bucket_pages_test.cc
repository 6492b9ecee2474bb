// SPDX-License-Identifier: Apache-2.0
#include <string>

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

}  // namespace
}  // namespace ballast::harness
