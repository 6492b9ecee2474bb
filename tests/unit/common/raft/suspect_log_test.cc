// SPDX-License-Identifier: Apache-2.0
#include "common/raft/storage/stored_log.h"

#include "gtest/gtest.h"

namespace ballast {
namespace {

TEST(SuspectLogTest, EntersWithTheLongestLogOfAllVotersAsItsFloor) {
  VoterEntry entry(NodeId(1), {NodeId(1), NodeId(2), NodeId(3)}, MakeSuspect({}, 10), {2, 5});
  EntryAnswer answer{.asked = 10, .voter = MakeSuspect({}, 20), .term = 3, .end = {3, 9}};
  EXPECT_FALSE(entry.Take(NodeId(2), answer).has_value());
  answer = {.asked = 10, .voter = VoterRecord(30), .term = 4, .end = {2, 12}};
  EXPECT_FALSE(entry.Take(NodeId(3), answer).has_value()) << "a new directory proves nothing";
  answer.voter.entered = true;
  const EntryDecision decision = entry.Take(NodeId(3), answer).value_or(EntryDecision());
  EXPECT_TRUE(decision.record.entered);
  EXPECT_EQ(decision.record.floor, (LogEnd{3, 9}));
  EXPECT_EQ(decision.term, 4U);
  EXPECT_EQ(decision.vote, 1U);
}

TEST(SuspectLogTest, OnlyANewerMembershipIsEvidence) {
  const NodeId self(1);
  Membership own;
  own.members[self] = {.address = "a:1", .role = Membership::Role::kVoter};
  own.members[NodeId(2)] = {.address = "b:1", .role = Membership::Role::kLearner};
  Membership reported = own;
  reported.members[self].address = "clone:1";
  reported.members[NodeId(2)].role = Membership::Role::kVoter;
  EXPECT_FALSE(HasRunElsewhere(self, "a:1", own, reported));
  EXPECT_FALSE(HasUnknownVoter(self, own, reported));
  ++reported.version;
  EXPECT_TRUE(HasRunElsewhere(self, "a:1", own, reported));
  EXPECT_TRUE(HasUnknownVoter(self, own, reported));
  EXPECT_FALSE(HasRunElsewhere(self, "clone:1", own, reported));
  reported.members[self].address = "b:01";
  EXPECT_FALSE(HasRunElsewhere(self, "a:1", own, reported)) << "an exchange of addresses";
}

}  // namespace
}  // namespace ballast
