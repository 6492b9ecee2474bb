// SPDX-License-Identifier: Apache-2.0
#include "common/raft/membership.h"

#include "absl/strings/str_cat.h"
#include "common/raft/membership_rules.h"
#include "gtest/gtest.h"
#include "tests/support/hex_example.h"
#include "tests/support/status_matchers.h"

namespace ballast {
namespace {

using MembersRequest = v1::ChangeMembersRequest;

// Nodes from 1, voters first.
Membership MembershipWith(uint64_t version, uint32_t voters, uint32_t learners = 0) {
  Membership membership;
  membership.version = version;
  for (uint32_t node = 1; node <= voters + learners; ++node) {
    membership.members[NodeId(node)] = {absl::StrCat("h:", node), node <= voters
                                                                      ? Membership::Role::kVoter
                                                                      : Membership::Role::kLearner};
  }
  return membership;
}

// All members have caught up, and nodes 1 to `responding` respond.
absl::StatusOr<Membership> PlanWith(const Membership& current, MembersRequest::Change change,
                                    uint32_t node, const std::string& address = "",
                                    uint32_t responding = 9) {
  MembersRequest request;
  request.set_change(change);
  request.set_node_id(node);
  request.set_address(address);
  MemberProgress progress;
  for (uint32_t id = 1; id <= responding; ++id) progress.responding.insert(NodeId(id));
  progress.caught_up = progress.responding;
  return PlanMembershipChange(current, request, progress);
}

TEST(MembershipTest, TheDocumentsExampleIsWhatIsWritten) {
  Membership membership = MembershipWith(7, 1, 1);
  membership.author_address = "h:1";
  EXPECT_EQ(testing::HexDump(EncodeMembership(membership)),
            testing::HexExample("common/raft/FORMATS.md", "members"));
}

TEST(MembershipTest, DecodesOnlyWhatItEncodes) {
  const std::string bytes = EncodeMembership(MembershipWith(7, 2, 1));
  EXPECT_THAT(DecodeChangeEntry(7, bytes), testing::IsOkAndHolds(MembershipWith(7, 2, 1)));
  EXPECT_FALSE(DecodeChangeEntry(8, bytes).ok());
  EXPECT_FALSE(DecodeMembership(EncodeMembership(MembershipWith(7, 0, 1))).ok());
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(DecodeMembership(bytes.substr(0, size)).ok());
    EXPECT_FALSE(DecodeChangeEntry(1, bytes.substr(0, size)).ok());
  }
}

TEST(MembershipTest, TheHistoryRollsBackSeveralChanges) {
  MembershipHistory history;
  for (const uint32_t voters : {1, 2, 3, 4}) history.Append(MembershipWith(10 * voters, voters));
  history.TrimTo(25);
  EXPECT_EQ(history.At(39).VoterCount(), 3u);
  EXPECT_FALSE(history.TruncateFrom(41));
  EXPECT_TRUE(history.TruncateFrom(30));
  EXPECT_EQ(history.latest(), MembershipWith(20, 2));
}

TEST(MembershipTest, AChangeThatIsInEffectSucceeds) {
  const Membership current = MembershipWith(5, 3, 1);
  for (const auto& next : {PlanWith(current, MembersRequest::CHANGE_ADD_LEARNER, 1, "h:1"),
                           PlanWith(current, MembersRequest::CHANGE_PROMOTE, 2),
                           PlanWith(current, MembersRequest::CHANGE_DEMOTE, 4),
                           PlanWith(current, MembersRequest::CHANGE_REMOVE, 8)}) {
    EXPECT_THAT(next, testing::IsOkAndHolds(current));
  }
}

TEST(MembershipTest, RefusesInvalidChanges) {
  const Membership current = MembershipWith(5, 6, 3);
  for (const auto& next : {PlanWith(current, MembersRequest::CHANGE_UNSPECIFIED, 1),
                           PlanWith(current, MembersRequest::CHANGE_REMOVE, 0),
                           PlanWith(current, MembersRequest::CHANGE_DEMOTE, 10),
                           PlanWith(current, MembersRequest::CHANGE_PROMOTE, 7),
                           PlanWith(current, MembersRequest::CHANGE_ADD_LEARNER, 10, "h:10"),
                           PlanWith(current, MembersRequest::CHANGE_ADD_LEARNER, 1, "other:1"),
                           PlanWith(current, MembersRequest::CHANGE_SET_ADDRESS, 1, "h:2"),
                           PlanWith(current, MembersRequest::CHANGE_SET_ADDRESS, 1, "nowhere")}) {
    EXPECT_THAT(next.status(), testing::HasReason(v1::REASON_INVALID_ARGUMENT));
  }
  MembersRequest stale;
  stale.set_change(MembersRequest::CHANGE_REMOVE);
  stale.set_node_id(9);
  stale.set_expected_version(4);
  EXPECT_THAT(PlanMembershipChange(current, stale, {}).status(),
              testing::HasReason(v1::REASON_VERSION_MISMATCH));
}

TEST(MembershipTest, KeepsAMajorityThatResponds) {
  const Membership current = MembershipWith(5, 3, 1);
  EXPECT_THAT(PlanWith(current, MembersRequest::CHANGE_REMOVE, 2, "", 2).status(),
              testing::HasReason(v1::REASON_UNSAFE_CHANGE));
  EXPECT_THAT(PlanWith(current, MembersRequest::CHANGE_PROMOTE, 4, "", 3).status(),
              testing::HasReason(v1::REASON_NOT_READY));
  EXPECT_OK(PlanWith(current, MembersRequest::CHANGE_REMOVE, 3, "", 2).status());
}

TEST(MembershipTest, AFollowerKeepsUpWhileItsRoundsAreShort) {
  CatchUpRounds rounds;
  rounds.OnAcknowledged(10, 5000, 1000, 100);
  EXPECT_FALSE(rounds.KeepsUp(1000));
  rounds.OnAcknowledged(5000, 6000, 1500, 100);
  EXPECT_FALSE(rounds.KeepsUp(1500));
  rounds.OnAcknowledged(6000, 6100, 1550, 100);
  EXPECT_TRUE(rounds.KeepsUp(1600));
  EXPECT_FALSE(rounds.KeepsUp(2000));
}

}  // namespace
}  // namespace ballast
