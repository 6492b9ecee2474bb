// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/auto_encryption.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "catalog/buckets/buckets.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

TEST(PlaintextScanTest, CountsALargeBucketInBoundedSteps) {
  TestStore store;
  store.Root().Put("/open").Must();
  store.Root().Put("/open/a", "text").Must();
  store.Root().Put("/vault").Must();
  std::vector<client::BatchOperation> puts(450);
  for (size_t i = 0; i < puts.size(); ++i) {
    puts[i].kind = client::BatchOperation::Kind::kPut;
    puts[i].key = "vault/" + std::to_string(1000 + i);
  }
  store.client().Batch(puts);
  ASSERT_TRUE(s3::Buckets(store.client())
                  .Change("vault", [](s3::Bucket& bucket) { bucket.encryption = "<Set/>"; })
                  .ok());
  const auto finding = [&] {
    const client::Findings all = s3::FindPlaintextInEncryptedBuckets(store.client(), nullptr);
    return all.size() == 1 ? all[0].text() : "";
  };
  const absl::Time start = absl::Now();
  const auto advance = [&](int minute) {
    return s3::AdvancePlaintextScan(store.client(), start + absl::Minutes(minute), 300, nullptr)
        .value();
  };
  EXPECT_THAT(finding(), ::testing::HasSubstr("at least 200 "));
  EXPECT_EQ(advance(0), absl::Minutes(1));
  advance(0);  // by another endpoint, for which it is not due
  EXPECT_THAT(finding(), ::testing::HasSubstr("at least 250 "));
  EXPECT_EQ(advance(1), absl::Hours(1));
  EXPECT_THAT(finding(), ::testing::HasSubstr("at least 450 "));
  store.Root().Put("/vault/1449", "encrypted now").Must();
  EXPECT_THAT(finding(), ::testing::HasSubstr("at least 200 "));
}

}  // namespace
}  // namespace ballast::harness
