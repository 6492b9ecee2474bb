// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/setting_table.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <variant>

#include "catalog/buckets/buckets.h"

namespace ballast::harness {
namespace {

using s3::Bucket;
using s3::setting::Row;
using s3::setting::Rows;

struct AnyMember {
  template <typename Type>
  operator Type() const {
    std::abort();
  }
};

template <typename... Members>
constexpr size_t CountMembersOfBucket() {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"
  if constexpr (requires { Bucket{Members()..., AnyMember()}; }) {
    return CountMembersOfBucket<Members..., AnyMember>();
  }
#pragma GCC diagnostic pop
  return sizeof...(Members);
}

TEST(SettingTableTest, EveryStoredMemberOfABucketHasOneRow) {
  const Bucket bucket;
  std::set<const void*> members = {&bucket.name,        &bucket.state, &bucket.generation,
                                   &bucket.write_epoch, &bucket.rules, &bucket.access,
                                   &bucket.through};
  std::set<std::string> names;
  for (const Row& row : Rows()) {
    for (const s3::setting::Field& field : row.fields) {
      const auto add = [&](auto member) { return members.insert(&(bucket.*member)).second; };
      EXPECT_TRUE(std::visit(add, field.member) && names.insert(field.name).second) << field.name;
    }
  }
  EXPECT_EQ(members.size(), CountMembersOfBucket());
}

TEST(SettingTableTest, EveryPathCarriesARowOrSaysWhyNot) {
  const auto is_decided = [](const auto& path) {
    return path.how.has_value() || !path.reason.empty();
  };
  for (const Row& row : Rows()) {
    SCOPED_TRACE(row.name);
    EXPECT_TRUE(is_decided(row.undo));
    EXPECT_TRUE(is_decided(row.standby));
    EXPECT_TRUE(is_decided(row.replication));
    EXPECT_TRUE(is_decided(row.import));
    EXPECT_TRUE(is_decided(row.minio));
    EXPECT_TRUE(is_decided(row.apply));
  }
}

TEST(SettingTableTest, ARecordWithAFieldOfAnotherTypeIsDamaged) {
  for (const char* text : {"[]", R"({"cors":1})", R"({"quota_bytes":-1})", R"({"deleted":1})",
                           R"({"periods_unix_ms":["1"]})"}) {
    EXPECT_TRUE(absl::IsDataLoss(s3::DecodeBucket("bucket", text).status())) << text;
  }
}

}  // namespace
}  // namespace ballast::harness
