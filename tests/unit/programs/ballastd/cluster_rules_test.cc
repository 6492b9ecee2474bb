// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/cluster_rules.h"

#include "common/base/uuid.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "services/shardctl/core/command.h"
#include "services/shardctl/core/config_machine.h"
#include "tests/support/status_matchers.h"

namespace ballast::shardctl {
namespace {

using ::ballast::testing::StatusIs;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class ClusterRulesTest : public ::testing::Test {
 protected:
  ClusterRulesTest() { record_.set_mode(v1::SECURITY_MODE_ENFORCED); }

  // The machine `who` has the key `who`, and by default the address `who`:7400.
  absl::StatusOr<v1::Node> Enroll(const std::string& who, const std::string& secret,
                                  const std::string& address = "") {
    v1::EnrollRequest request;
    request.set_public_key(who);
    request.set_name("host");
    request.set_address(address.empty() ? who + ":7400" : address);
    ClusterRecord next = record_;
    const auto node = EnrollNode(next, request, {secret, "id-" + who, 2, now_ms_});
    if (!node.ok()) return node.status();
    record_ = next;
    return ToWire(**node);
  }

  absl::Status SetState(uint32_t id, v1::NodeState state) {
    v1::SetNodeStateRequest request;
    request.set_node_id(id);
    request.set_state(state);
    return SetNodeState(record_, request);
  }

  ClusterRecord record_;
  uint64_t now_ms_ = 1'000'000;
};

TEST_F(ClusterRulesTest, AnInvitationAdmitsOneMachineWhichMayRepeatItsJoin) {
  ASSERT_OK(AddInvitation(record_, "s", 60'000, now_ms_));
  EXPECT_THAT(Enroll("a", "wrong").status().message(), HasSubstr("unknown"));
  ASSERT_OK_AND_ASSIGN(const v1::Node node, Enroll("a", "s"));
  EXPECT_EQ(node.node_id(), 2);
  EXPECT_THAT(Enroll("b", "s").status().message(), HasSubstr("already been used"));
  now_ms_ += 120'000;
  EXPECT_EQ(Enroll("a", "s")->node_id(), 2);
  EXPECT_EQ(record_.nodes_size(), 1);
}

TEST_F(ClusterRulesTest, AClusterWithNodesServesOnlyThoseThatItKnows) {
  EXPECT_OK(CheckNodeIsKnown(record_, "id-b"));  // a server of the separate programs
  ASSERT_OK(AddInvitation(record_, "s", 0, now_ms_));
  ASSERT_OK(Enroll("a", "s"));
  EXPECT_OK(CheckNodeIsKnown(record_, "id-a"));
  EXPECT_THAT(CheckNodeIsKnown(record_, "id-b"), StatusIs(absl::StatusCode::kUnavailable));
}

TEST_F(ClusterRulesTest, AnInvitationExpires) {
  ASSERT_OK(AddInvitation(record_, "s", 60'000, now_ms_));
  now_ms_ += 60'000;
  EXPECT_THAT(Enroll("a", "s").status().message(), HasSubstr("token has expired"));
  PruneExpired(record_, now_ms_ + 3 * kMsPerDay);
  EXPECT_EQ(record_.invitations_size(), 0);
}

TEST_F(ClusterRulesTest, AnInvitationFromAClockThatWasAheadIsDropped) {
  ASSERT_OK(AddInvitation(record_, "ahead", 60'000, now_ms_ + 400 * kMsPerDay));
  ASSERT_OK(AddInvitation(record_, "week", 7 * kMsPerDay, now_ms_));
  PruneExpired(record_, now_ms_);
  EXPECT_THAT(Enroll("a", "ahead"), StatusIs(absl::StatusCode::kPermissionDenied));
  EXPECT_OK(Enroll("a", "week"));
}

TEST_F(ClusterRulesTest, OnlyAFullRecordDropsAnExpiredPrincipalAndNeverANodes) {
  const auto add = [&](const std::string& id, const char* role, uint64_t expires_ms) {
    ClusterRecord::Principal& principal = *record_.add_principals();
    principal.set_id(id);
    principal.set_role(role);
    principal.set_expires_unix_ms(expires_ms);
  };
  add("node", "node", 1);
  add("later", "client", 3);
  add("first", "client", 2);
  ASSERT_OK(RevokePrincipal(record_, "node"));
  ASSERT_OK(RevokePrincipal(record_, "first"));
  const uint64_t ahead_ms = 4000 * kMsPerDay;
  PruneExpired(record_, ahead_ms);
  ASSERT_OK(RevokePrincipal(record_, "later"));
  while (record_.principals_size() < kPrincipalsMax) add("other", "client", 4);
  PruneExpired(record_, now_ms_);
  EXPECT_THAT(TrustOf(record_).revoked(), ElementsAre("node", "later", "first"));
  PruneExpired(record_, ahead_ms);
  PruneExpired(record_, ahead_ms);
  EXPECT_THAT(TrustOf(record_).revoked(), ElementsAre("node", "later"));
}

TEST_F(ClusterRulesTest, AnUnlistedIdStaysRevokedForAsLongAsACertificateCanBeValid) {
  const std::string id = MakeUuid();
  EXPECT_THAT(RevokePrincipal(record_, id), StatusIs(absl::StatusCode::kNotFound));
  EXPECT_THAT(RevokeUnlisted(record_, "billing", now_ms_),
              StatusIs(absl::StatusCode::kInvalidArgument));
  ASSERT_OK(RevokeUnlisted(record_, id, now_ms_));
  EXPECT_OK(RevokePrincipal(record_, id));
  while (record_.principals_size() < kPrincipalsMax) record_.add_principals()->set_role("node");
  PruneExpired(record_, now_ms_ + 3653 * kMsPerDay);
  EXPECT_THAT(TrustOf(record_).revoked(), ElementsAre(id));
  EXPECT_THAT(RevokeUnlisted(record_, MakeUuid(), now_ms_).message(), HasSubstr("secure --rotate"));

  ClusterRecord open;
  EXPECT_THAT(RevokeUnlisted(open, id, now_ms_).message(), HasSubstr("not secured"));
}

TEST_F(ClusterRulesTest, ARemovedNodeWhosePrincipalWasDroppedStaysRevoked) {
  ASSERT_OK(AddInvitation(record_, "s", 0, now_ms_));
  ASSERT_OK(Enroll("a", "s"));
  ASSERT_OK(Enroll("b", "s"));
  ASSERT_OK(SetState(2, v1::NODE_STATE_REMOVED));
  record_.mutable_principals()->DeleteSubrange(0, 1);
  EXPECT_THAT(TrustOf(record_).revoked(), ElementsAre("id-a"));
}

TEST_F(ClusterRulesTest, MachinesWithOneHostNameGetDifferentNamesAndZones) {
  ASSERT_OK(AddInvitation(record_, "s", 0, now_ms_));
  EXPECT_EQ(Enroll("a", "s")->zone(), "host");
  EXPECT_EQ(Enroll("b", "s")->zone(), "host-3");
}

TEST_F(ClusterRulesTest, TheSuffixOfANameStaysShortAfterARestore) {
  ASSERT_OK(AddInvitation(record_, "s", 0, now_ms_));
  ASSERT_OK(Enroll("a", "s"));
  record_.mutable_nodes(0)->set_node_id(31'450'306);
  EXPECT_EQ(Enroll("b", "s")->name(), "host-2");
}

TEST_F(ClusterRulesTest, ANewStandingSecretReplacesTheOldOne) {
  ASSERT_OK(AddInvitation(record_, "old", 0, now_ms_));
  ASSERT_OK(AddInvitation(record_, "new", 0, now_ms_));
  EXPECT_THAT(Enroll("a", "old"), StatusIs(absl::StatusCode::kPermissionDenied));
  EXPECT_OK(Enroll("a", "new"));
}

TEST_F(ClusterRulesTest, AWipedMachineReplacesTheNodeAtItsAddressUnderANewId) {
  ASSERT_OK(AddInvitation(record_, "s", 0, now_ms_));
  ASSERT_OK(Enroll("a", "s"));
  ASSERT_OK(Enroll("b", "s"));
  ASSERT_OK_AND_ASSIGN(const v1::Node successor, Enroll("wiped", "s", "a:7400"));
  EXPECT_EQ(successor.node_id(), 4);
  EXPECT_EQ(successor.name(), "host");
  EXPECT_EQ(record_.nodes(0).state(), v1::NODE_STATE_LEAVING);
  EXPECT_THAT(TrustOf(record_).revoked(), ElementsAre("id-a"));
}

TEST_F(ClusterRulesTest, AMachineThatReturnsWhileItsEntryIsLeavingKeepsItsName) {
  ASSERT_OK(AddInvitation(record_, "s", 0, now_ms_));
  ASSERT_OK(Enroll("a", "s"));
  ASSERT_OK(Enroll("b", "s"));
  ASSERT_OK(SetState(2, v1::NODE_STATE_LEAVING));
  EXPECT_EQ(Enroll("elsewhere", "s")->name(), "host-4");
  EXPECT_EQ(Enroll("returned", "s", "a:7400")->name(), "host");
  EXPECT_EQ(record_.nodes(0).name(), "host.replaced-2");
}

TEST_F(ClusterRulesTest, OnlyANodeThatAnnouncesItselfTakesTheAddressOfAnother) {
  ASSERT_OK(AddInvitation(record_, "s", 0, now_ms_));
  ASSERT_OK(Enroll("a", "s"));
  ASSERT_OK(Enroll("b", "s"));
  v1::UpdateNodeRequest request;
  request.set_node_id(2);
  request.set_address("b:7400");
  EXPECT_THAT(UpdateNode(record_, request), StatusIs(absl::StatusCode::kFailedPrecondition));
  request.set_principal_id("id-a");
  ASSERT_OK(UpdateNode(record_, request));
  EXPECT_EQ(record_.nodes(0).address(), "b:7400");
  EXPECT_EQ(record_.nodes(1).address(), "a:7400");
}

TEST_F(ClusterRulesTest, ARemovedNodeIsRevokedForGoodAndTheLastOneStays) {
  ASSERT_OK(AddInvitation(record_, "s", 0, now_ms_));
  ASSERT_OK(Enroll("a", "s"));
  ASSERT_OK(Enroll("b", "s"));
  EXPECT_THAT(RevokePrincipal(record_, "id-a"), StatusIs(absl::StatusCode::kFailedPrecondition));
  ASSERT_OK(SetState(2, v1::NODE_STATE_LEAVING));
  EXPECT_THAT(TrustOf(record_).revoked(), ElementsAre());
  EXPECT_THAT(SetState(3, v1::NODE_STATE_LEAVING), StatusIs(absl::StatusCode::kFailedPrecondition));
  ASSERT_OK(SetState(2, v1::NODE_STATE_REMOVED));
  ASSERT_OK(SetState(2, v1::NODE_STATE_LEAVING));
  EXPECT_EQ(record_.nodes(0).state(), v1::NODE_STATE_REMOVED);
  EXPECT_THAT(TrustOf(record_).revoked(), ElementsAre("id-a"));
  EXPECT_THAT(Enroll("a", "s"), StatusIs(absl::StatusCode::kPermissionDenied));
}

TEST_F(ClusterRulesTest, AKeyCannotChangeItsRoleOrEnrollAsANode) {
  ASSERT_OK(AddInvitation(record_, "s", 0, now_ms_));
  v1::IssueCertificateRequest request;
  request.set_public_key("a");
  request.set_name("app");
  request.set_role("client");
  ASSERT_OK(AddPrincipal(record_, request, "client-a"));
  request.set_role("administrator");
  EXPECT_FALSE(AddPrincipal(record_, request, "other").ok());
  EXPECT_FALSE(Enroll("a", "s").ok());
}

TEST_F(ClusterRulesTest, TheModeAdvancesStepByStepAndNeverFalls) {
  record_.Clear();
  EXPECT_FALSE(AddInvitation(record_, "s", 0, now_ms_).ok());
  const auto set = [&](v1::SecurityMode mode) {
    v1::SetSecurityModeRequest request;
    request.set_mode(mode);
    return AdvanceMode(record_, request);
  };
  EXPECT_FALSE(set(v1::SECURITY_MODE_ENCRYPTING).ok());
  ASSERT_OK(set(v1::SECURITY_MODE_ENROLLING));
  ASSERT_OK(set(v1::SECURITY_MODE_OPEN));
  EXPECT_EQ(record_.mode(), v1::SECURITY_MODE_ENROLLING);
}

TEST_F(ClusterRulesTest, OfTwoChangesOfOneVersionOnlyTheFirstAppliesAndSurvivesASnapshot) {
  ConfigMachine machine(4);
  log::Command command;
  command.mutable_put_cluster()->set_version(1);
  command.mutable_put_cluster()->set_authority("first");
  machine.Apply(RaftIndex(1), command.SerializeAsString());
  command.mutable_put_cluster()->set_authority("second");
  log::Result result;
  ASSERT_TRUE(result.ParseFromString(machine.Apply(RaftIndex(2), command.SerializeAsString())));
  EXPECT_THAT(StatusOf(result), StatusIs(absl::StatusCode::kUnavailable));
  ConfigMachine restored(4);
  ASSERT_OK(restored.RestoreImage("controller", machine.TakeImage("controller")));
  EXPECT_EQ(restored.cluster().authority(), "first");
}

}  // namespace
}  // namespace ballast::shardctl
