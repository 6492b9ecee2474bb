// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/rotation_rules.h"

#include <optional>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "services/shardctl/core/command.h"
#include "services/shardctl/core/config_machine.h"
#include "tests/support/status_matchers.h"

namespace ballast::shardctl {
namespace {

// The principal `who` has the key "key-WHO". "a" and "b" are nodes, and "app" is a client.
class RotationRulesTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kNowMs = 1'000'000;

  RotationRulesTest() {
    record_.set_mode(v1::SECURITY_MODE_ENFORCED);
    record_.set_authority("old,");
    record_.set_sealed_authority_key("old key");
    for (const std::string who : {"a", "b", "app"}) {
      EXPECT_OK(Add(who, who == "app" ? "client" : "node"));
      Principal(who).set_expires_unix_ms(2 * kNowMs);
      if (who == "app") continue;
      ClusterRecord::Node& node = *record_.add_nodes();
      node.set_node_id(record_.nodes_size());
      node.set_name(who);
      node.set_principal_id(who);
      node.set_state(v1::NODE_STATE_ACTIVE);
    }
  }

  absl::Status Add(const std::string& who, const std::string& role) {
    v1::IssueCertificateRequest request;
    request.set_public_key("key-" + who);
    request.set_name(who);
    request.set_role(role);
    return AddPrincipal(record_, request, who).status();
  }

  ClusterRecord::Principal& Principal(const std::string& who) {
    return *FindPrincipal(record_, who);
  }

  v1::RotationReport ReportOf(const std::string& next_public_key) const {
    v1::RotationReport report;
    report.set_rotation_id(record_.rotation().id());
    report.set_phase(PhaseOf(record_));
    report.set_next_public_key(next_public_key);
    return report;
  }

  // Returns whether anything was logged.
  bool Send(const std::string& who, const v1::RotationReport& report) {
    const std::optional<KeyClaim> claim = AddReport(record_, reports_, who, report);
    if (claim.has_value()) ApplyClaim(record_, *claim);
    return claim.has_value();
  }
  bool Report(const std::string& who, const std::string& next_public_key = "") {
    return Send(who, ReportOf(next_public_key.empty() ? "next-" + who : next_public_key));
  }

  std::vector<std::string> Waiting(bool force = false, uint64_t now_ms = kNowMs) {
    std::vector<std::string> ids;
    for (const auto& one : FindWaiting(record_, reports_, force, now_ms)) {
      ids.push_back(one.principal().id());
    }
    return ids;
  }

  void GoTo(v1::RotationPhase phase) {
    if (!IsRotating(record_)) {
      ASSERT_OK(BeginRotation(record_, "first"));
    }
    while (PhaseOf(record_) != phase) {
      if (PhaseOf(record_) == v1::ROTATION_PHASE_PREPARING) AddKeys();
      EndPhase(record_, kNowMs);
    }
  }

  void AddKeys() {
    record_.mutable_rotation()->set_next_authority("new,");
    record_.mutable_rotation()->set_sealed_next_authority_key("new key");
    record_.mutable_rotation()->set_previous_sealing_key_id(current_id_);
    record_.mutable_rotation()->set_next_sealing_key_id(current_id_ + "'");
    for (const std::string who : {"a", "b"}) {
      if (FindRotatingServer(record_, who) == nullptr) Report(who);
    }
    for (auto& server : *record_.mutable_rotation()->mutable_servers()) {
      server.set_wrapped_sealing_key("wrapped-" + server.principal_id());
    }
  }

  ClusterRecord record_;
  RotationReports reports_;
  std::string current_id_ = "k";  // each rotation appends a prime
};

TEST_F(RotationRulesTest, NeedsASecuredCluster) {
  record_.set_mode(v1::SECURITY_MODE_ENCRYPTING);
  EXPECT_FALSE(BeginRotation(record_, "first").ok());
  record_.set_mode(v1::SECURITY_MODE_ENFORCED);
  GoTo(v1::ROTATION_PHASE_PREPARING);
}

TEST_F(RotationRulesTest, WaitsForEveryUnrevokedServerToReportThisPhaseOfThisRotation) {
  GoTo(v1::ROTATION_PHASE_PREPARING);
  EXPECT_THAT(Waiting(/*force=*/true), ::testing::ElementsAre("a", "b"));
  Report("a");
  v1::RotationReport earlier = ReportOf("next-b");
  earlier.set_rotation_id("earlier");
  Send("b", earlier);
  EXPECT_THAT(Waiting(), ::testing::ElementsAre("b"));
  Principal("b").set_revoked(true);
  EXPECT_THAT(Waiting(), ::testing::IsEmpty());
  GoTo(v1::ROTATION_PHASE_SWITCHING);
  EXPECT_THAT(Waiting(), ::testing::ElementsAre("a"));
}

TEST_F(RotationRulesTest, ALeavingNodeMustBeGoneBeforeTheNewKeysAreMade) {
  record_.mutable_nodes(1)->set_state(v1::NODE_STATE_LEAVING);
  GoTo(v1::ROTATION_PHASE_PREPARING);
  Report("a");
  Report("b");
  EXPECT_THAT(Waiting(/*force=*/true), ::testing::ElementsAre("b"));
}

TEST_F(RotationRulesTest, WaitsForAClientUntilItRenewsExpiresOrIsGivenUp) {
  GoTo(v1::ROTATION_PHASE_TRUSTING);
  Report("a");
  Report("b");
  EXPECT_THAT(Waiting(), ::testing::ElementsAre("app"));
  EXPECT_THAT(Waiting(/*force=*/true), ::testing::IsEmpty());
  EXPECT_THAT(Waiting(/*force=*/false, 2 * kNowMs), ::testing::IsEmpty());
  EXPECT_EQ(PlanCertificate(record_, Principal("app")).authority, "new,");
  EXPECT_THAT(Waiting(), ::testing::IsEmpty());
  GoTo(v1::ROTATION_PHASE_RETIRING);
  EXPECT_EQ(Principal("app").expires_unix_ms(), 2 * kNowMs);
}

TEST_F(RotationRulesTest, CredentialsThatWereNotRenewedExpireWithTheOldAuthority) {
  GoTo(v1::ROTATION_PHASE_RETIRING);
  EXPECT_EQ(Principal("app").expires_unix_ms(), kNowMs);
}

TEST_F(RotationRulesTest, TheNewAuthorityCertifiesOnlyTheNewKeyOfAServer) {
  for (int phase = v1::ROTATION_PHASE_PREPARING; phase <= v1::ROTATION_PHASE_SEALING; ++phase) {
    GoTo(static_cast<v1::RotationPhase>(phase));
    const CertificatePlan plan = PlanCertificate(record_, Principal("a"));
    const bool switched = phase >= v1::ROTATION_PHASE_SWITCHING;
    EXPECT_EQ(plan.authority, switched ? "new," : "old,") << phase;
    EXPECT_EQ(plan.sealed_authority_key, switched ? "new key" : "old key") << phase;
    EXPECT_EQ(plan.public_key, switched ? "next-a" : "key-a") << phase;
    EXPECT_FALSE(Add("a", "node").ok()) << phase;
  }
}

TEST_F(RotationRulesTest, OnlyARegisteredKeySpeaksForAServer) {
  GoTo(v1::ROTATION_PHASE_SWITCHING);
  EXPECT_TRUE(IsRegisteredServer(record_, "a", "key-a"));
  EXPECT_TRUE(IsRegisteredServer(record_, "a", "next-a"));
  EXPECT_FALSE(IsRegisteredServer(record_, "a", "key-b"));
  EXPECT_FALSE(IsRegisteredServer(record_, "unknown", "key-a"));
  EXPECT_FALSE(IsRegisteredServer(record_, "app", "key-app"));
  Principal("b").set_revoked(true);
  EXPECT_FALSE(IsRegisteredServer(record_, "b", "key-b"));
  GoTo(v1::ROTATION_PHASE_RETIRING);
  EXPECT_FALSE(IsRegisteredServer(record_, "a", "key-a"));
  EXPECT_EQ(Principal("b").public_key(), "key-b");
}

TEST_F(RotationRulesTest, TheSealingKeyIsOrderedOnlyWithTheNewAuthorityAlone) {
  GoTo(v1::ROTATION_PHASE_SWITCHING);
  EXPECT_EQ(OrderFor(record_, "a").authorities(), "old,new,");
  EXPECT_EQ(OrderFor(record_, "a").wrapped_sealing_key(), "");
  GoTo(v1::ROTATION_PHASE_RETIRING);
  EXPECT_EQ(OrderFor(record_, "a").authorities(), "new,");
  EXPECT_EQ(OrderFor(record_, "a").wrapped_sealing_key(), "wrapped-a");
  EXPECT_EQ(OrderFor(record_, "unknown").wrapped_sealing_key(), "");
}

TEST_F(RotationRulesTest, NobodyIsAddedUntilTheEndAndOnlyTheStandingInvitationSurvives) {
  ASSERT_OK(AddInvitation(record_, "token", 60'000, kNowMs));
  ASSERT_OK(AddInvitation(record_, "standing", 0, kNowMs));
  const auto enroll = [&](const std::string& secret) {
    v1::EnrollRequest request;
    request.set_public_key("key-c");
    request.set_name("c");
    request.set_address("c:7400");
    return EnrollNode(record_, request, {secret, "c", 3, kNowMs}).status();
  };
  GoTo(v1::ROTATION_PHASE_SEALING);
  EXPECT_FALSE(Add("other", "client").ok());
  EXPECT_OK(Add("app", "client"));
  EXPECT_FALSE(AddInvitation(record_, "later", 60'000, kNowMs).ok());
  EXPECT_OK(AddInvitation(record_, "standing", 0, kNowMs));
  EXPECT_TRUE(absl::IsUnavailable(enroll("standing")));
  GoTo(v1::ROTATION_PHASE_UNSPECIFIED);
  EXPECT_EQ(record_.rotation().servers_size(), 0);
  EXPECT_TRUE(absl::IsPermissionDenied(enroll("token")));
  EXPECT_OK(enroll("standing"));
}

TEST_F(RotationRulesTest, TwoNewKeysOfOneServerBlockTheFirstPhaseUntilItIsRevoked) {
  GoTo(v1::ROTATION_PHASE_PREPARING);
  Report("a", "next-a");
  Report("a", "next-a");
  Report("b", "of a copy");
  EXPECT_THAT(Waiting(), ::testing::IsEmpty());
  Report("b", "next-b");
  Report("b", "of a copy");
  ASSERT_THAT(Waiting(/*force=*/true), ::testing::ElementsAre("b"));
  EXPECT_TRUE(FindWaiting(record_, reports_, /*force=*/true, kNowMs).front().conflict());
  Principal("b").set_revoked(true);
  EXPECT_THAT(Waiting(), ::testing::IsEmpty());
}

TEST_F(RotationRulesTest, ANewLeaderKnowsEveryClaimAndConflict) {
  GoTo(v1::ROTATION_PHASE_PREPARING);
  EXPECT_TRUE(Report("a"));
  EXPECT_TRUE(Report("b"));
  reports_.clear();
  EXPECT_FALSE(Report("a"));
  EXPECT_TRUE(Report("b", "of a copy"));
  reports_.clear();
  EXPECT_FALSE(Report("b", "of a third holder"));
  ASSERT_THAT(Waiting(/*force=*/true), ::testing::ElementsAre("b"));
  Principal("b").set_revoked(true);
  GoTo(v1::ROTATION_PHASE_TRUSTING);
  EXPECT_EQ(FindRotatingServer(record_, "b"), nullptr);
  GoTo(v1::ROTATION_PHASE_UNSPECIFIED);
  EXPECT_THAT(record_.rotation().removed_key_holders(), ::testing::IsEmpty());
}

TEST_F(RotationRulesTest, AServerThatMissedTheFirstPhaseStopsALaterOneAndIsNamedAtTheEnd) {
  const ClusterRecord before = record_;
  for (const auto phase : {v1::ROTATION_PHASE_TRUSTING, v1::ROTATION_PHASE_SWITCHING}) {
    record_ = before;
    reports_.clear();
    GoTo(v1::ROTATION_PHASE_PREPARING);
    Report("b", "of a copy");
    GoTo(phase);
    record_.mutable_rotation()->mutable_servers(0)->clear_wrapped_sealing_key();
    Report("a");
    Report("b", "of a copy");
    EXPECT_THAT(Waiting(/*force=*/true), ::testing::IsEmpty());
    v1::RotationReport late = ReportOf("key-b");
    late.clear_phase();
    EXPECT_TRUE(Send("b", late));
    EXPECT_THAT(Waiting(/*force=*/true), ::testing::ElementsAre("b"));
    Principal("b").set_revoked(true);
    GoTo(v1::ROTATION_PHASE_UNSPECIFIED);
    EXPECT_THAT(record_.rotation().removed_key_holders(), ::testing::ElementsAre("b"));
  }
}

TEST_F(RotationRulesTest, OnlyAReportOfTheFirstPhaseRegistersAKey) {
  GoTo(v1::ROTATION_PHASE_PREPARING);
  v1::RotationReport report = ReportOf("key-b");
  report.clear_phase();
  EXPECT_FALSE(Send("b", report));
}

TEST_F(RotationRulesTest, APhaseDoesNotEndWithARecordThatLacksALoggedClaim) {
  GoTo(v1::ROTATION_PHASE_PREPARING);
  Report("a");
  Report("b");
  record_.set_version(1);
  log::Command put, claim;
  *put.mutable_put_cluster() = record_;
  *claim.mutable_claim_key() = AddReport(record_, reports_, "b", ReportOf("of a copy")).value();
  ConfigMachine machine(4);
  machine.Apply(RaftIndex(1), put.SerializeAsString());
  machine.Apply(RaftIndex(2), claim.SerializeAsString());
  GoTo(v1::ROTATION_PHASE_TRUSTING);
  record_.set_version(2);
  *put.mutable_put_cluster() = record_;
  machine.Apply(RaftIndex(3), put.SerializeAsString());

  ConfigMachine successor(4);
  ASSERT_OK(successor.RestoreImage("controller", machine.TakeImage("controller")));
  record_ = successor.cluster();
  reports_.clear();
  EXPECT_EQ(PhaseOf(record_), v1::ROTATION_PHASE_PREPARING);
  EXPECT_THAT(Waiting(), ::testing::ElementsAre("b"));
}

TEST_F(RotationRulesTest, DoesNotBeginWithoutRoomForTheNewKeys) {
  record_.set_authority(std::string(kClusterRecordBytesMax - record_.ByteSizeLong() - 100, 'x'));
  EXPECT_TRUE(absl::IsFailedPrecondition(BeginRotation(record_, "first")));
}

TEST_F(RotationRulesTest, TheEndNamesServersThatWereLockedOutWithTheNewKeys) {
  GoTo(v1::ROTATION_PHASE_TRUSTING);
  for (const char* who : {"a", "b", "app"}) Principal(who).set_revoked(true);
  record_.mutable_rotation()->mutable_servers(0)->clear_wrapped_sealing_key();
  GoTo(v1::ROTATION_PHASE_UNSPECIFIED);
  EXPECT_THAT(record_.rotation().removed_key_holders(), ::testing::ElementsAre("b"));
  GoTo(v1::ROTATION_PHASE_PREPARING);
  EXPECT_THAT(record_.rotation().removed_key_holders(), ::testing::IsEmpty());
}

TEST_F(RotationRulesTest, TheKeysOfARestoredRotationStayInUseUntilAnotherOneEnds) {
  GoTo(v1::ROTATION_PHASE_SWITCHING);
  EXPECT_THAT(SealingKeysInUse(record_, "k"), ::testing::ElementsAre("k"));
  GoTo(v1::ROTATION_PHASE_RETIRING);
  AbandonRotation(record_, SealingKeysInUse(record_, "k"));
  EXPECT_FALSE(IsRotating(record_));
  current_id_ = "k'";
  EXPECT_THAT(SealingKeysInUse(record_, "k'"), ::testing::ElementsAre("k", "k'"));
  GoTo(v1::ROTATION_PHASE_SEALING);
  EXPECT_THAT(SealingKeysInUse(record_, "k'"), ::testing::ElementsAre("k", "k'", "k''"));
  GoTo(v1::ROTATION_PHASE_UNSPECIFIED);
  EXPECT_THAT(SealingKeysInUse(record_, "k''"), ::testing::ElementsAre("k''"));
}

TEST_F(RotationRulesTest, AControllerSwitchesOnlyIfItsOwnRecordHasTheNewKeys) {
  const ClusterRecord before = record_;
  GoTo(v1::ROTATION_PHASE_PREPARING);
  const ClusterRecord preparing = record_;
  GoTo(v1::ROTATION_PHASE_TRUSTING);
  ClusterRecord trusting = record_;
  EXPECT_FALSE(IsAheadOfRecord(OrderFor(record_, "a"), before));
  GoTo(v1::ROTATION_PHASE_SWITCHING);
  EXPECT_TRUE(IsAheadOfRecord(OrderFor(record_, "a"), before));
  EXPECT_TRUE(IsAheadOfRecord(OrderFor(record_, "a"), preparing));
  EXPECT_FALSE(IsAheadOfRecord(OrderFor(record_, "a"), trusting));
  trusting.mutable_rotation()->set_id("earlier");
  EXPECT_TRUE(IsAheadOfRecord(OrderFor(record_, "a"), trusting));
}

TEST_F(RotationRulesTest, ANodeWithNewCredentialsGivesUpItsPreviousOnes) {
  ASSERT_OK(Add("restored", "node"));
  v1::UpdateNodeRequest request;
  request.set_node_id(1);
  request.set_principal_id("restored");
  ASSERT_OK(UpdateNode(record_, request));
  ASSERT_OK(UpdateNode(record_, request));
  EXPECT_THAT(TrustOf(record_).revoked(), ::testing::ElementsAre("a"));
}

}  // namespace
}  // namespace ballast::shardctl
