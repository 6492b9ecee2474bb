// SPDX-License-Identifier: Apache-2.0
#include "catalog/records/records.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/client/fake_client.h"

namespace ballast::client {
namespace {

class RecordCacheTest : public ::testing::Test {
 protected:
  static constexpr int kRecords = 300;

  RecordCacheTest() {
    for (int i = 0; i < kRecords; ++i) EXPECT_OK(records_.Write(absl::StrCat(i), "first", 0));
  }

  std::string Find(int number) {
    const auto read = [&](uint64_t& generation) -> absl::StatusOr<std::string> {
      ++reads_;
      ASSIGN_OR_RETURN(Records::Record record, records_.Read(absl::StrCat(number)));
      generation = record.generation;
      return record.text;
    };
    const auto found = cache_.Find<std::string>(absl::StrCat(number), now_, read).value();
    return found == nullptr ? "none" : *found;
  }

  // Uses this many records twice a second, and returns how many were read.
  int UseFor(int seconds, int records) {
    reads_ = 0;
    for (int round = 0; round < 2 * seconds; ++round) {
      for (int i = 0; i < records; ++i) Find(i);
      now_ = now_ + absl::Milliseconds(500);
    }
    return reads_;
  }

  void Replace(const std::string& name) {
    EXPECT_OK(records_.Write(name, "second", records_.Read(name)->generation));
  }

  FakeClient fake_;
  Records records_{*fake_.client, "things"};
  RecordCache cache_{*fake_.client, "things"};
  SteadyTime now_ = SteadyTime::FromOrigin(absl::Seconds(1000));
  int reads_ = 0;
};

TEST_F(RecordCacheTest, FewRecordsAreReadOnceASecond) { EXPECT_EQ(UseFor(5, 10), 5 * 10); }

TEST_F(RecordCacheTest, ManyRecordsAreConfirmedInsteadAndStillChangeWithinASecond) {
  UseFor(1, kRecords);
  EXPECT_LE(UseFor(5, kRecords), 5);
  Replace("7");
  ASSERT_OK(records_.Remove("8"));
  ASSERT_OK(records_.Remove("9"));
  ASSERT_OK(records_.Write("9", "again", 0));
  UseFor(1, kRecords);
  EXPECT_EQ(Find(7), R"("second")");
  EXPECT_EQ(Find(8), "none");
  EXPECT_EQ(Find(9), R"("again")");
  EXPECT_EQ(Find(10), R"("first")");
}

TEST_F(RecordCacheTest, ForgetShowsAChangeAtOnce) {
  EXPECT_EQ(Find(7), R"("first")");
  Replace("7");
  EXPECT_EQ(Find(7), R"("first")");
  cache_.Forget();
  EXPECT_EQ(Find(7), R"("second")");
}

}  // namespace
}  // namespace ballast::client
