// SPDX-License-Identifier: Apache-2.0
#include "common/raft/storage/voter_entry.h"

#include <string>

#include "common/base/rng.h"
#include "gtest/gtest.h"
#include "tests/support/hex_example.h"
#include "tests/support/status_matchers.h"

namespace ballast {
namespace {

using ::ballast::testing::StatusIs;

constexpr LogEnd kNewLog{.term = 1, .index = 1};

// A voter as others see it; incarnations are 10 times the node id, one more for each new folder.
EntryAnswer Newcomer(uint64_t asked, uint64_t incarnation, LogEnd end = kNewLog) {
  return {.asked = asked, .voter = VoterRecord(incarnation), .term = 1, .leads = false, .end = end};
}

EntryAnswer MemberSays(uint64_t asked, uint64_t incarnation, uint64_t term, bool leads,
                       LogEnd end) {
  EntryAnswer answer = Newcomer(asked, incarnation, end);
  answer.voter.entered = true;
  answer.voter.founding = {.incarnations = {{NodeId(1), 10}, {NodeId(2), 20}, {NodeId(3), 30}},
                           .end = kNewLog};
  answer.term = term;
  answer.leads = leads;
  return answer;
}

VoterEntry EntryOf(uint32_t node, uint64_t incarnation, LogEnd end = kNewLog) {
  return VoterEntry(NodeId(node), {NodeId(1), NodeId(2), NodeId(3)}, VoterRecord(incarnation), end);
}

TEST(VoterEntryTest, TheFirstOfANewGroupFoundsIt) {
  VoterEntry first = EntryOf(1, 10);
  EXPECT_EQ(first.Take(NodeId(2), Newcomer(10, 20)), std::nullopt);
  EXPECT_THAT(first.Missing(), ::testing::ElementsAre(NodeId(3)));
  const auto founded = first.Take(NodeId(3), Newcomer(10, 30));
  ASSERT_TRUE(founded.has_value());
  EXPECT_TRUE(founded->record.entered);
  EXPECT_EQ(founded->term, 0u);
  EXPECT_EQ(founded->record.founding.incarnations.at(NodeId(3)), 30u);

  VoterEntry second = EntryOf(2, 20);
  second.Take(NodeId(1), Newcomer(20, 10));
  EXPECT_EQ(second.Take(NodeId(3), Newcomer(20, 30)), std::nullopt) << "node 1 does it";
  const auto told = second.Take(NodeId(1), {.asked = 20, .voter = founded->record, .end = kNewLog});
  ASSERT_TRUE(told.has_value());
  EXPECT_EQ(told->record.founding, founded->record.founding);
}

TEST(VoterEntryTest, WhoHoldsDataFoundsTheGroup) {
  const LogEnd data{.term = 7, .index = 900};
  VoterEntry first = EntryOf(1, 10);
  first.Take(NodeId(2), Newcomer(10, 20));
  EXPECT_EQ(first.Take(NodeId(3), Newcomer(10, 30, data)), std::nullopt);
  VoterEntry third = EntryOf(3, 30, data);
  third.Take(NodeId(1), Newcomer(30, 10));
  const auto founded = third.Take(NodeId(2), Newcomer(30, 20));
  ASSERT_TRUE(founded.has_value());
  const auto told = first.Take(NodeId(3), {.asked = 10, .voter = founded->record, .end = data});
  ASSERT_TRUE(told.has_value());
  EXPECT_EQ(told->record.floor, data) << "it must not lead, or help another to, without the data";
}

TEST(VoterEntryTest, ANewFolderEntersBehindTheLeader) {
  VoterEntry again = EntryOf(2, 21);
  EXPECT_EQ(again.Take(NodeId(1), MemberSays(21, 10, 5, true, {5, 100})), std::nullopt);
  const auto entered = again.Take(NodeId(3), MemberSays(21, 30, 4, false, {4, 90}));
  ASSERT_TRUE(entered.has_value());
  EXPECT_EQ(entered->term, 5u);
  EXPECT_EQ(entered->vote, 1u);
  EXPECT_EQ(entered->record.floor, (LogEnd{5, 100}));
}

TEST(VoterEntryTest, ANewFolderWaitsForTheLeaderOfTheHighestTerm) {
  VoterEntry again = EntryOf(2, 21);
  again.Take(NodeId(1), MemberSays(21, 10, 5, true, {5, 100}));
  EXPECT_EQ(again.Take(NodeId(3), MemberSays(21, 30, 6, false, {4, 90})), std::nullopt);
  EXPECT_TRUE(again.Take(NodeId(3), MemberSays(21, 30, 6, true, {6, 101})).has_value());
}

TEST(VoterEntryTest, TwoNewFoldersOfThreeNeverEnter) {
  VoterEntry again = EntryOf(2, 21);
  again.Take(NodeId(1), MemberSays(21, 10, 5, true, {5, 100}));
  EXPECT_EQ(again.Take(NodeId(3), Newcomer(21, 31)), std::nullopt);
}

TEST(VoterEntryTest, AnswersToAnotherFolderCountForNothing) {
  VoterEntry again = EntryOf(2, 21);
  EXPECT_EQ(again.Take(NodeId(1), MemberSays(20, 10, 5, true, {5, 100})), std::nullopt);
  EXPECT_EQ(again.Take(NodeId(9), MemberSays(21, 10, 5, true, {5, 100})), std::nullopt);
  EXPECT_EQ(again.Missing().size(), 2u);
}

TEST(VoterEntryTest, TheRecordSurvivesARoundTripAndNothingElseDoes) {
  const VoterRecord record = MemberSays(0, 10, 5, true, {5, 100}).voter;
  const std::string bytes = EncodeVoterRecord(record);
  EXPECT_THAT(DecodeVoterRecord(bytes), testing::IsOkAndHolds(record));
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string damaged = bytes;
    damaged[i] ^= 0x10;
    EXPECT_THAT(DecodeVoterRecord(damaged), StatusIs(absl::StatusCode::kDataLoss)) << i;
    EXPECT_THAT(DecodeVoterRecord(bytes.substr(0, i)), StatusIs(absl::StatusCode::kDataLoss)) << i;
  }
}

TEST(VoterEntryTest, TheDocumentsExampleIsWhatIsWritten) {
  VoterRecord record(0x1122334455667788);
  record.entered = true;
  record.floor = {5, 100};
  record.founding = {.incarnations = {{NodeId(1), 0xa1}, {NodeId(2), 0xb2}, {NodeId(3), 0xc3}},
                     .end = {1, 1}};
  EXPECT_EQ(testing::HexDump(EncodeVoterRecord(record)),
            testing::HexExample("common/raft/FORMATS.md", "voter"));
}

}  // namespace
}  // namespace ballast
