// SPDX-License-Identifier: Apache-2.0
#include "common/types/cluster/shard_config.h"

#include "gtest/gtest.h"

namespace ballast {
namespace {

TEST(ShardSetTest, HasABitAShardLowestFirst) {
  ShardSet set(20);
  EXPECT_EQ(set.bytes(), std::string(3, '\0'));
  set.Add(ShardId(0));
  set.Add(ShardId(7));
  set.Add(ShardId(17));
  EXPECT_EQ(set.bytes(), std::string("\x81\0\x02", 3));
  for (uint32_t id = 0; id < 20; ++id) {
    EXPECT_EQ(set.Contains(ShardId(id)), id == 0 || id == 7 || id == 17) << id;
  }
}

TEST(ShardSetTest, UnitesAndCompares) {
  ShardSet one(16);
  one.Add(ShardId(7));
  ShardSet other(16);
  other.Add(ShardId(8));
  EXPECT_FALSE(one.ContainsAll(other));
  one.AddAll(other);
  EXPECT_TRUE(one.ContainsAll(other));
  EXPECT_FALSE(other.ContainsAll(one));
  EXPECT_TRUE(one.Contains(ShardId(7)) && one.Contains(ShardId(8)));
}

}  // namespace
}  // namespace ballast
