// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/shard_cursor.h"

#include <memory>
#include <string>
#include <vector>

#include "common/store/table_directory.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/memory_store.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

namespace ballast::master {
namespace {

class ShardCursorTest : public ::testing::Test {
 protected:
  using Names = std::vector<std::string>;

  ShardCursorTest() {
    m_.machine.UseTables(
        std::make_shared<store::TableDirectory>(fs_, store::TableDirectory::Options{.path = "/"}));
    EXPECT_THAT(m_.Configure({1}), Succeeded());
  }

  void Put(const Names& keys) {
    for (const std::string& key : keys) EXPECT_THAT(m_.PutChunks(key, {1000}), Succeeded());
  }
  void Delete(const Names& keys) {
    for (const std::string& key : keys) EXPECT_THAT(m_.Delete(key), Succeeded());
  }
  // What one step visits, each at this cost.
  Names Step(size_t visits_left, size_t cost = 1) {
    Names seen;
    const auto visit_object = [&](const ObjectRecord& object) {
      seen.push_back(absl::StrCat(object.in_history() ? "version " : "", object.key()));
      return cost;
    };
    const auto visit_deleted = [&](const DoomedEntry& entry) {
      seen.push_back("deleted " + entry.key);
      return cost;
    };
    while (visits_left > 0 && !cursor_.done()) {
      status_.Update(cursor_.Step(m_.shard(), visits_left, visit_object, visit_deleted));
    }
    return seen;
  }

  bool damaged_ = false;
  testing::MemFileSystem fs_;
  TestMachine m_{1, /*owned=*/false, 1, testing::MemoryOpener(&damaged_)};
  ShardCursor cursor_;
  absl::Status status_;
};

TEST_F(ShardCursorTest, StepsAreBoundedAndVisitEachEntryOnce) {
  Put({"a", "b", "c", "x", "y", "z"});
  Delete({"x", "y", "z"});
  EXPECT_EQ(Step(4, /*cost=*/3), (Names{"a", "b"}));
  EXPECT_EQ(Step(2, /*cost=*/0), (Names{"c", "deleted x"}));
  EXPECT_EQ(Step(1), Names{"deleted y"});
  EXPECT_FALSE(cursor_.done());
  EXPECT_EQ(Step(100), Names{"deleted z"});
  EXPECT_TRUE(cursor_.done() && status_.ok());
}

TEST_F(ShardCursorTest, FindsWhatMovesToALaterTableBetweenSteps) {
  Put({"a", "b/k", "c"});
  EXPECT_EQ(Step(1), Names{"a"});
  Delete({"c"});
  mlog::Command enable;
  mlog::BucketRules& rules = *enable.mutable_set_bucket_rules();
  rules.set_bucket("b");
  rules.set_revision(1);
  rules.set_versioning(mlog::VERSIONING_ENABLED);
  ASSERT_THAT(m_.Apply(enable), Succeeded());
  Put({"b/k"});
  EXPECT_EQ(Step(100), (Names{"b/k", "version b/k", "deleted c"}));
}

TEST_F(ShardCursorTest, AnUnfinishedEntryEndsTheStepAndComesAgain) {
  Put({"a", "b", "x"});
  Delete({"x"});
  for (const char* name : {"a", "b", "deleted x"}) {
    EXPECT_EQ(Step(100, ShardCursor::kUnfinished), Names{name});
    EXPECT_EQ(Step(1), Names{name});
  }
}

TEST_F(ShardCursorTest, DoesNotReadATableWithoutChunks) {
  ASSERT_THAT(m_.Put("a", "inline"), Succeeded());
  EXPECT_EQ(Step(1), Names{});
  EXPECT_TRUE(cursor_.done());
}

TEST_F(ShardCursorTest, ReportsDamageAndContinuesWithTheNextTable) {
  Put({"a", "x"});
  Delete({"x"});
  damaged_ = true;
  EXPECT_EQ(Step(100), Names{"deleted x"});
  EXPECT_FALSE(status_.ok());
}

}  // namespace
}  // namespace ballast::master
