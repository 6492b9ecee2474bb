// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/rule_table.h"

#include "gtest/gtest.h"

namespace ballast::master {
namespace {

TEST(RuleTableTest, ShardsShareEqualRulesAndChangeThemIndependently) {
  RuleTable one;
  RuleTable other;
  RuleTable::Rules rules;
  for (const char* bucket : {"b", "c", "a"}) {
    rules.set_bucket(bucket);
    one.Set(rules);
    other.Set(rules);
    EXPECT_EQ(one.Find(bucket), other.Find(bucket));
    EXPECT_EQ(one.FindOwn(bucket), nullptr);
  }
  rules.set_revision(2);
  one.Set(rules);
  one.Erase("b");
  one.Erase("bb");
  ASSERT_EQ(one.entries().size(), 2U);
  EXPECT_EQ(one.entries().front()->revision(), 2U);
  EXPECT_EQ(one.Find("b"), nullptr);
  EXPECT_EQ(other.Find("a")->revision(), 0U);
  EXPECT_NE(other.Find("b"), nullptr);

  rules.mutable_undo();
  one.Set(rules);
  other.Set(rules);
  one.FindOwn("a")->mutable_undo()->set_complete_from_unix_ms(7);
  EXPECT_EQ(other.Find("a")->undo().complete_from_unix_ms(), 0U);
}

}  // namespace
}  // namespace ballast::master
