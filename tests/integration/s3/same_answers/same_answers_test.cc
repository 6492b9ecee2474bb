// SPDX-License-Identifier: Apache-2.0
// Whatever moves or rebuilds a store must not change what anybody may read and do.
#include <gtest/gtest.h>

#include <algorithm>
#include <iostream>
#include <utility>

#include "catalog/records/records.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "tests/integration/s3/same_answers/answers.h"
#include "tests/integration/s3/same_answers/events.h"
#include "tests/integration/s3/same_answers/raw_records.h"
#include "tests/sim/seeds.h"

namespace ballast::harness {
namespace {

// The local answers that RevokeAccess cannot change.
Answers LocalSettings(Answers answers) {
  std::erase_if(answers, [](const auto& answer) {
    const auto& [topic, question] = answer.first;
    return topic != Topic::kLocal ||
           !(question.ends_with(" by root") || question.ends_with(" by the server"));
  });
  return answers;
}

class SameAnswersTest : public ::testing::TestWithParam<uint64_t> {
 protected:
  // The standby gets the store either change by change, or in its first copy.
  void Build(TestStore& standby) {
    const bool follows = rng_.OneIn(2);
    if (follows) StartReplication(store_, standby, rng_);
    content_.AddIdentities();
    content_.AddBuckets();
    if (follows) AwaitReplication(store_);
    content_.ChangeAccess();
    content_.AddOtherRecords();
    content_.AddLargeBucket(at_limits_ ? FullSize(*client::KindOfRecord(".ballast/s3/buckets/b"))
                                       : rng_.Between(KiB(21), KiB(32)));
    AddRecordsOfPrograms(store_, rng_, at_limits_);
    if (!follows) StartReplication(store_, standby, rng_);
    answers_ = Ask(store_, content_.callers());
    AwaitReplication(store_);
  }

  void ExpectSame(const std::string& event, TestStore& store, const std::set<Topic>& ignored = {}) {
    std::cout << "asking after " << event << std::endl;
    Answers now = Ask(store, content_.callers());
    const std::string differences = Differences(answers_, now, ignored);
    EXPECT_TRUE(differences.empty()) << "after " << event << ", " << differences;
    if (&store == &store_) answers_ = std::move(now);
  }

  void Restore(TestStore& store) {
    AddUnknownFields(store, rng_, at_limits_);
    NoteRecordSizes(store, restored_);
    const auto unknown = UnknownFieldsOf(store);
    BackUpAndRestore(store);
    EXPECT_EQ(UnknownFieldsOf(store), unknown);
  }

  void CheckRestoreFromCopy(TestStore& standby) {
    TestStore empty;
    RestoreFromCopy(store_, standby, empty);
    ExpectSame("the restore from the copy", empty, {Topic::kLocal});
  }

  void ExpectStandby(TestStore& store) {
    EXPECT_EQ(store.Root().Put("/team/late", "content").code, "StoreMoved");
    for (const std::string& user : kUsers)
      EXPECT_EQ(content_.callers().at(user).At(store).Get("/").status, 403) << user;
  }

  void CheckPlannedSwitch(TestStore& standby) {
    RunSwitch("SwitchToCopy", store_, standby);
    ExpectSame("the switch", standby, {Topic::kLocal});
    AwaitReplication(standby);
    ExpectStandby(store_);
    RunSwitch("ReturnFromCopy", store_, standby);
    ExpectSame("the return from the switch", store_);
    AwaitReplication(store_);
    ExpectStandby(standby);
  }

  void CheckLostSource(TestStore& standby) {
    store_.Stop();
    standby.Admin("TakeOver");
    ExpectSame("the takeover", standby, {Topic::kLocal});
    RevokeAccess(standby, rng_);
    const Answers before = std::exchange(answers_, Ask(standby, content_.callers()));
    EXPECT_NE(Differences(before, answers_, {Topic::kLocal}), "");
    store_.Start();
    RunSwitch("ReturnFromCopy", store_, standby);
    ExpectSame("the return from the takeover", store_, {Topic::kLocal});
    EXPECT_EQ(Differences(LocalSettings(before), LocalSettings(answers_)), "");
    AwaitReplication(store_);
    ExpectStandby(standby);
  }

  void CheckImport() {
    TestStore destination;
    SCOPED_TRACE(Import(store_, destination));
    ExpectSame("the import", destination, {Topic::kLocal});
  }

  void CheckUndelete() {
    DeleteAndUndelete(store_, /*with_buckets=*/false);
    // A restored object can be a further version.
    ExpectSame("the undelete of objects", store_, {Topic::kOlderVersions});
    DeleteAndUndelete(store_, /*with_buckets=*/true);
    ExpectSame("the undelete of buckets", store_, {Topic::kHiddenVersions});
  }

  void CheckRestore() {
    // Not earlier, because every transfer removes such a remainder of an interrupted one.
    ASSERT_TRUE(client::Records(store_.client(), "s3/standby/pages")
                    .Write("0123456789abcdef-0", {{"secrets", "CgRob21l"}}, 0)
                    .ok());
    // The lifecycle job writes the last kind.
    ASSERT_TRUE(Eventually([this] {
      NoteRecordSizes(store_, restored_);
      return restored_.contains("s3/lifecycle_clock");
    }));
    Restore(store_);
    ExpectSame("the restore", store_);
  }

  void CheckRotation() {
    const auto unknown = UnknownFieldsOf(store_);
    RotateKeys(store_);
    EXPECT_EQ(UnknownFieldsOf(store_), unknown);
    ExpectSame("the key rotation", store_);
  }

  void ExpectAllKindsRestored() {
    for (const client::RecordKind& kind : client::RecordKinds()) {
      const std::string path(kind.path);
      EXPECT_TRUE(restored_.contains(path)) << "RandomStore must create a record of " << path;
      if (kind.body == client::RecordKind::Body::kFields) {
        EXPECT_GE(restored_[path] + KiB(1), FullSize(kind)) << path;
      }
    }
  }

  size_t CountAnswers(const std::string& answer) const {
    return std::ranges::count(answers_, answer, &Answers::value_type::second);
  }

  const bool at_limits_ = GetParam() % 10 == 1;
  Rng rng_{GetParam()};
  TestStore store_;
  RandomStore content_{store_, rng_};
  Answers answers_;
  std::map<std::string, size_t> restored_;  // the largest record of each kind
};

TEST_P(SameAnswersTest, SurviveEveryEvent) {
  std::cout << "BALLAST_SIM_SEEDS=" << GetParam() << std::endl;
  SetLogLevel(LogLevel::kError);  // the source warns of its stopped standby
  TestStore standby;
  Build(standby);
  ASSERT_GT(CountAnswers("allowed"), 30u);
  ASSERT_GT(CountAnswers("AccessDenied"), 30u);
  EXPECT_NO_THROW(CheckRestoreFromCopy(standby));
  // Only the first of them meets a copy that has never been promoted.
  const bool lost_first = GetParam() % 2 == 0;
  if (lost_first) CheckLostSource(standby);
  CheckPlannedSwitch(standby);
  if (!lost_first) CheckLostSource(standby);
  standby.Stop();
  EXPECT_NO_THROW(CheckImport());
  CheckUndelete();
  CheckRestore();
  CheckRotation();
  if (at_limits_) ExpectAllKindsRestored();
}

auto Seeds() {
  const auto [first, last] = testing::SimSeeds(1, testing::Scaled(1, 10));
  return ::testing::Range<uint64_t>(first, last + 1);
}

INSTANTIATE_TEST_SUITE_P(Seed, SameAnswersTest, Seeds(), ::testing::PrintToStringParamName());

}  // namespace
}  // namespace ballast::harness
