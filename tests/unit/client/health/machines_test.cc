// SPDX-License-Identifier: Apache-2.0
#include "client/admin/disk_states.h"

#include "absl/strings/str_cat.h"
#include "admin/methods/cluster/methods.h"
#include "client/health/findings.h"
#include "client/health/redundancy_rules.h"
#include "gmock/gmock.h"
#include "tests/unit/client/health/joined_status.h"

namespace ballast::client {
namespace {

using ::testing::Contains;
using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

class MachinesStatusTest : public JoinedStatusTest {
 protected:
  Redundancy Assess() const {
    Redundancy redundancy = AssessRedundancy(status_, {{1, counts_}});
    for (const v1::Finding& finding : redundancy.findings) {
      EXPECT_THAT(kAssessedCodes, ::testing::Contains(finding.code()));
    }
    return redundancy;
  }
};

TEST_F(MachinesStatusTest, ThreeVotersSurviveOneMachineAndLearnersAndSparesAreNoFault) {
  Start("vvvls", 3);
  status_.nodes[4].set_state(v1::NODE_STATE_LEAVING);
  EXPECT_EQ(Assess().text, "survives the loss of any 1 machine; survives the loss of any 1 disk");
  EXPECT_THAT(Assess().warnings, IsEmpty());
  EXPECT_THAT(Assess().metadata_disks, ElementsAre("n1:/d", "n2:/d", "n3:/d", "n4:/d"));
  status_.nodes.clear();
  EXPECT_EQ(Assess().machine_losses, 1u) << "the role client cannot list nodes";
}

TEST_F(MachinesStatusTest, TooFewDisksForTheProtectionHaveARemedyUnlessOneIsOnlyAway) {
  Start("vl", 3);
  EXPECT_THAT(Assess().warnings,
              Contains(ContainsRegex("^new objects get 2 of 3 copies; .*ballast disk add")));
  status_.registry.mutable_settings()->set_default_replicas(2);
  (*status_.servers)[1].set_fails_writes(true);
  EXPECT_THAT(Assess().warnings, Not(Contains(HasSubstr("ballast disk add"))));
}

TEST_F(MachinesStatusTest, WithAllDisksFullTheClaimCoversTheFirstMachinesThatRegainSpace) {
  Start("vvv", 3);
  for (v1::ServerStatus& server : *status_.servers) server.set_available_bytes(0);
  EXPECT_EQ(Assess().machine_losses, 1u);
  status_.registry.mutable_settings()->set_min_replicas(1);
  EXPECT_EQ(Assess().machine_losses, 0u);
}

TEST_F(MachinesStatusTest, RecoveryIsSuggestedOnlyWithoutAMajority) {
  Start("vvvl", 3);
  status_.controller = absl::UnavailableError("no leader");
  for (const size_t down : {0, 1}) {
    EXPECT_THAT(Assess().warnings, Not(Contains(HasSubstr("--recover")))) << down;
    status_.members[down].status = absl::UnavailableError("");
    status_.controllers[down].status = absl::UnavailableError("");
  }
  EXPECT_THAT(Assess().warnings, Contains(HasSubstr("ballastd --recover ID DISK...")));
}

TEST_F(MachinesStatusTest, ASecondDiskIsAdvisedOnlyToAStoreThatHasNone) {
  Start("vl", 1);
  const auto advice = [this] { return FindingLine(Assess().findings.back()); };
  EXPECT_EQ(advice(), "one disk failure can lose data; run: ballast protection --survive 1");
  (*status_.servers)[1].set_device_id(1);
  EXPECT_THAT(advice(), HasSubstr("use at least two disks"));
}

TEST_F(MachinesStatusTest, TheDiskOfALeavingMachineIsNotOfferedForService) {
  Start("vvv", 2);
  status_.registry.mutable_settings()->add_protections();  // so that no savings are advised
  std::vector<MaintenanceClient::OfGroup> groups(1);
  v1::DrainState& drain = *groups[0].maintenance.add_drains();
  drain.set_server_id("id3");
  drain.set_blocked("not all servers have reported yet");
  const auto advice = [&] {
    return FindingLine(AssessRedundancy(status_, {{1, counts_}}, groups).findings.back());
  };
  EXPECT_THAT(advice(), HasSubstr("ballast disk undrain n3:/d"));
  status_.nodes[2].set_state(v1::NODE_STATE_LEAVING);
  EXPECT_EQ(advice(), "n3:/d cannot finish draining: not all servers have reported yet");
}

TEST_F(MachinesStatusTest, AMachineWithoutADurableKeyDoesNotCount) {
  Start("vvv", 3);
  status_.members[2].status->mutable_node_storage()->mutable_disks(0)->add_lacks(
      "the sealing keys");
  EXPECT_EQ(Assess().machine_losses, 0u);
  EXPECT_EQ(Assess().disk_losses, 0u);
  EXPECT_THAT(Assess().text, HasSubstr("n3:/d lacks the sealing keys"));
}

TEST_F(MachinesStatusTest, BackupsOnOtherStorageAreAdvisedOnceAndOnlyIfNoVoterHasThem) {
  Start("vvv", 3);
  for (MemberStatus& member : status_.members) {
    EXPECT_THAT(Assess().findings, IsEmpty());
    member.status->mutable_node_storage()->add_reports()->set_code(
        v1::Finding::CODE_BACKUPS_ON_DATA_DISKS);
  }
  ASSERT_EQ(Assess().findings.size(), 1u);
  EXPECT_EQ(Assess().findings[0].severity(), v1::Finding::SEVERITY_NOTICE);
}

TEST_F(MachinesStatusTest, SavingsAreNamedUnlessTheOperatorChoseTheLayout) {
  Start("vvv", 2);
  for (uint32_t i = 0; i < 3; ++i) (*status_.servers)[i].set_address(absl::StrCat("host", i, ":1"));
  std::vector<MaintenanceClient::OfGroup> groups(1);
  v1::LayoutUsage& usage = *groups[0].maintenance.mutable_protection()->add_layouts();
  usage.set_data_fragments(1);
  usage.set_bytes(2 << 20);
  const auto advice = [&] {
    for (const v1::Finding& finding : AssessRedundancy(status_, {{1, counts_}}, groups).findings) {
      if (finding.code() == v1::Finding::CODE_SPACE_SAVINGS) return FindingLine(finding);
    }
    return std::string();
  };
  EXPECT_THAT(advice(), StartsWith("2+1 erasure coding would take 1.50 instead of 2.00 bytes"));
  EXPECT_THAT(advice(), HasSubstr("free up to 1"));
  v1::Settings& settings = *status_.registry.mutable_settings();
  settings.add_protections();
  EXPECT_EQ(advice(), "") << "--erasure off";
  settings.clear_protections();
  settings.set_default_replicas(3);
  EXPECT_EQ(advice(), "") << "2+1 survives less than three replicas";
  settings.set_default_replicas(2);
  EXPECT_THAT(advice(), HasSubstr("ballast protection --erasure compact"));
  SetObjects(3, 1);
  EXPECT_EQ(advice(), "") << "degraded";
}

TEST_F(MachinesStatusTest, TheClaimCoversWhatWouldBeWrittenNext) {
  Start("vvvvv", 3);
  for (const size_t i : {0, 1}) (*status_.servers)[i].set_fails_writes(true);
  EXPECT_EQ(Assess().machine_losses, 2u);
  EXPECT_FALSE(Assess().degraded);

  v1::ListServersResponse other_group;
  other_group.mutable_servers()->Assign(status_.servers->begin(), status_.servers->end());
  other_group.mutable_servers(2)->set_liveness(v1::LIVENESS_SUSPECT);
  AddWriteFailures(other_group, *status_.servers);
  EXPECT_EQ(Assess().machine_losses, 1u);
  EXPECT_EQ(Assess().disk_losses, 1u);
  EXPECT_THAT(Assess().text, HasSubstr("new objects get 2 of 3 copies"));
}

TEST_F(MachinesStatusTest, TheClaimCoversLayoutsThatNoObjectHasYet) {
  Start("vvvvv", 3);
  std::vector<MaintenanceClient::OfGroup> groups(1);
  v1::ProtectionState::Profile& coded = *groups[0].maintenance.mutable_protection()->add_profiles();
  coded.set_data_fragments(4);
  coded.set_parity_fragments(1);
  EXPECT_EQ(AssessRedundancy(status_, {{1, counts_}}, groups).machine_losses, 1u);
}

TEST_F(MachinesStatusTest, AVoterWhoseDisksHaveAllFailedDoesNotCount) {
  Start("vvv", 3);
  status_.members[2].status->mutable_node_storage()->mutable_disks(0)->set_problem("read-only");
  EXPECT_EQ(Assess().machine_losses, 0u);
}

TEST_F(MachinesStatusTest, FiveVotersSurviveWhatTheCopiesSurvive) {
  Start("vvvvv", 3);
  EXPECT_EQ(Assess().machine_losses, 2u);
  SetObjects(3, 2);
  EXPECT_EQ(Assess().machine_losses, 1u);
  SetObjects(3, 1);
  EXPECT_THAT(Assess().text, StartsWith("DEGRADED: does not survive the loss of a machine; "));
  EXPECT_THAT(Assess().text, HasSubstr("7 objects depend on one machine"));
  SetObjects(1, 1);
  EXPECT_THAT(Assess().text, HasSubstr("does not survive the loss of a machine or a disk"));
}

TEST_F(MachinesStatusTest, TwoMachinesAreDescribedOneByOne) {
  Start("vl", 2);
  EXPECT_EQ(Assess().text,
            "survives the loss of machine n2, but not of machine n1; does not survive the loss of "
            "a disk; the only voter has its metadata on one disk");
  EXPECT_EQ(Assess().two_machines,
            "without machine n2, nothing stops; without machine n1, the store stops until it "
            "returns, or until you run 'ballastd --recover ID DISK...' on machine n2, which can "
            "lose the last writes");
  status_.registry.mutable_settings()->set_min_replicas(2);
  EXPECT_THAT(Assess().warnings, ElementsAre(StartsWith("writes would fail without machine n2")));
  status_.members[1].status->set_catching_up(true);
  EXPECT_THAT(Assess().two_machines, Not(HasSubstr("--recover")));
}

TEST_F(MachinesStatusTest, TheSecondMachineIsAwaitedUntilItHasTheMetadata) {
  Start("vl", 1);
  EXPECT_FALSE(Assess().degraded);
  const auto awaited = Contains(StartsWith("machine n2 has no current copy of the metadata yet"));
  const auto check = [&](auto& group) {
    const auto joined = group;
    group[1].status->set_catching_up(true);
    EXPECT_THAT(Assess().warnings, awaited);
    group = joined;
    group[1].role = MemberRole::kSpare;
    EXPECT_THAT(Assess().warnings, awaited);
    group.pop_back();
    EXPECT_THAT(Assess().warnings, awaited);
    EXPECT_TRUE(Assess().degraded);
    group[0].status->set_is_leader(false);
    EXPECT_THAT(Assess().warnings, Not(awaited)) << "without a leader, the members are unknown";
    group = joined;
    group[1].status = absl::UnavailableError("");
    EXPECT_THAT(Assess().warnings, Not(awaited)) << "it may have one";
    group = joined;
  };
  check(status_.members);
  check(status_.controllers);
}

TEST_F(MachinesStatusTest, ALearnerDoesNotReplaceACopyThatTheOnlyVoterIsAboutToMake) {
  using Disk = v1::NodeStorageStatus::Disk;
  Start("vl", 2);
  Disk& returned = AddDisk(1, "/e");
  for (const Disk::Metadata metadata : {Disk::METADATA_NONE, Disk::METADATA_SYNCING}) {
    returned.set_metadata(metadata);
    EXPECT_TRUE(Assess().degraded);
    EXPECT_THAT(Assess().warnings, Contains("the only voter has no copy of the metadata on n1:/e "
                                            "yet; if that lasts, free space on it"));
  }
  returned.add_lacks("the sealing keys");
  for (const Disk::Metadata metadata : {Disk::METADATA_NONE, Disk::METADATA_SYNCING}) {
    returned.set_metadata(metadata);
    EXPECT_TRUE(Assess().degraded) << metadata;
  }
  returned.clear_lacks();
  returned.set_metadata(Disk::METADATA_CURRENT);
  EXPECT_FALSE(Assess().degraded);
  AddDisk(1, "/f");
  AddDisk(2, "/e");
  EXPECT_FALSE(Assess().degraded) << "neither disk is needed";
}

TEST_F(MachinesStatusTest, NoCopyOfTheMetadataIsAwaitedOnAFullOrDrainingDisk) {
  Start("vl", 2);
  AddDisk(1, "/e");
  status_.servers->back().set_available_bytes(0);
  EXPECT_FALSE(Assess().degraded);
  status_.servers->back().clear_available_bytes();
  status_.registry.mutable_servers(2)->set_state(v1::SERVER_STATE_DRAINING);
  EXPECT_FALSE(Assess().degraded);
}

TEST_F(MachinesStatusTest, OtherVotersReplaceACopyThatOneIsAboutToMake) {
  Start("vvv", 3);
  AddDisk(1, "/e");
  EXPECT_FALSE(Assess().degraded);
}

TEST_F(MachinesStatusTest, AMachineThatIsDownIsOneWarning) {
  Start("vvv", 3);
  (*status_.servers)[2].set_liveness(v1::LIVENESS_DEAD);
  status_.members[2].status = absl::UnavailableError("");
  status_.controllers[2].status = absl::UnavailableError("");
  EXPECT_TRUE(Assess().degraded);
  EXPECT_EQ(Assess().machine_losses, 0u);
  EXPECT_THAT(Assess().warnings, ElementsAre(HasSubstr("ballast machine remove n3")));
}

TEST_F(MachinesStatusTest, AGroupThatCanLoseNoMoreVotersIsNamedAsTheLimit) {
  Start("vvvvv", 3);
  const auto stop = [&](size_t i) {
    (*status_.servers)[i].set_liveness(v1::LIVENESS_DEAD);
    status_.members[i].status = absl::UnavailableError("");
    status_.controllers[i].status = absl::UnavailableError("");
  };
  stop(4);
  EXPECT_THAT(Assess().text, Not(HasSubstr("majority")));
  stop(3);
  EXPECT_THAT(Assess().text,
              HasSubstr("the metadata sets this limit: the masters of group 1 and the shard "
                        "controllers lose their majority with one more voter"));
  SetObjects(1, 1);
  EXPECT_THAT(Assess().text, Not(HasSubstr("majority"))) << "the objects survive no more";
}

TEST_F(MachinesStatusTest, AMachineIsDownBeforeTheLeaderKnows) {
  Start("vvv", 3);
  status_.members[2].status = absl::UnavailableError("");
  status_.controllers[2].status = absl::UnavailableError("");
  EXPECT_THAT(Assess().warnings, ElementsAre(StartsWith("machine n3 does not respond;")));
  v1::NodeStorageStatus& first = *status_.members[0].status->mutable_node_storage();
  first.add_unreachable("host3:7400");
  first.add_unreachable("host3:7401");
  EXPECT_THAT(Assess().text, HasSubstr("port 7400 of machine n3")) << "its disk is reachable";
  first.add_unreachable("host3:7402");
  EXPECT_THAT(Assess().warnings, ElementsAre(StartsWith("machine n3 does not respond;")));

  (*status_.servers)[2].clear_liveness();  // a new leader
  counts_.set_shards_counted(0);
  EXPECT_EQ(Assess().text,
            "DEGRADED: redundancy unknown: the copies are being counted; machine n3 does not "
            "respond; new objects get 2 of 3 copies");
  EXPECT_THAT(Assess().warnings, ElementsAre(Not(HasSubstr("machine remove"))));

  (*status_.servers)[1].clear_liveness();  // a healthy disk has not reached the new leader yet
  EXPECT_THAT(Assess().text, StartsWith("DEGRADED: redundancy unknown: waiting for "));
}

TEST_F(MachinesStatusTest, MigratingShardsAreNamedAndTheirRedundancyIsNotGuessed) {
  Start("vvv", 3);
  status_.shard_count = 2;
  status_.members[0].status->set_shard_count(1);
  EXPECT_THAT(Assess().text, StartsWith("redundancy unknown: shards are migrating"));
  status_.members[0].status->set_shard_count(2);
  EXPECT_THAT(Assess().text, StartsWith("redundancy unknown: waiting for disks to report"));
}

TEST_F(MachinesStatusTest, AMachineOutsideTheGroupsIsDownWhenAllItsPortsAreClosed) {
  Start("vvvvvs", 3);
  status_.members.pop_back();
  status_.controllers.pop_back();
  EXPECT_FALSE(Assess().degraded);
  for (const char* address : {"host6:7400", "host6:7401", "host6:7402"}) {
    status_.members[0].status->mutable_node_storage()->add_unreachable(address);
  }
  EXPECT_THAT(Assess().warnings, ElementsAre(StartsWith("machine n6 does not respond;")));
  EXPECT_THAT(Assess().text, Not(HasSubstr("port")));
}

TEST_F(MachinesStatusTest, AThirdMachineThatDoesNotVoteIsDegradedAndItsClosedPortIsNamed) {
  Start("vls", 2);
  EXPECT_TRUE(Assess().degraded);
  EXPECT_THAT(Assess().text,
              HasSubstr("machine n3 does not vote yet, so the cluster has 1 of 3 voters"));
  status_.members[0].status->mutable_node_storage()->add_unreachable("host3:7401");
  const v1::Finding finding = Assess().findings.front();
  EXPECT_EQ(finding.code(), v1::Finding::CODE_PORT_UNREACHABLE);
  EXPECT_EQ(finding.subject().name(), "n3");
  EXPECT_EQ(finding.text(), "port 7401 of machine n3 (host3:7401) cannot be reached from n1");
}

TEST_F(MachinesStatusTest, ThePortOfAFailedDiskIsNotBlamedOnAFirewall) {
  Start("vvv", 3);
  const v1::RegisteredServer& server = *status_.registry.servers().rbegin();
  status_.members[0].status->mutable_node_storage()->add_unreachable(server.address());
  EXPECT_THAT(Assess().text, HasSubstr("cannot be reached"));
  v1::NodeStorageStatus& node = *status_.members[2].status->mutable_node_storage();
  node.clear_disks();
  node.add_disks()->set_server_id(server.server_id());
  node.mutable_disks(0)->set_problem("it is not mounted");
  EXPECT_THAT(Assess().text, Not(HasSubstr("cannot be reached")));
}

TEST_F(MachinesStatusTest, AMachineThatARestoreLockedOutIsToldToJoinAgain) {
  Start("vls", 2);
  status_.nodes[2].set_node_id(3);
  status_.locked_out_nodes = {3};
  EXPECT_THAT(Assess().warnings, Contains(ContainsRegex("n2 does not vote.*that is normal")));
  EXPECT_THAT(Assess().warnings, Contains(ContainsRegex("n3 does not vote.*it has to join again")));
}

TEST_F(MachinesStatusTest, ThePortsOfARemovedMachineAreNoFinding) {
  Start("vvv", 3);
  v1::Node& removed = status_.nodes.emplace_back();
  removed.set_address("host4:7400");
  removed.set_state(v1::NODE_STATE_REMOVED);
  status_.members[0].status->mutable_node_storage()->add_unreachable("host4:7402");
  EXPECT_THAT(Assess().warnings, IsEmpty());
}

TEST_F(MachinesStatusTest, AVoterInTroubleIsDegradedAndOneFinding) {
  Start("vvv", 3);
  status_.members[1].status->set_trouble("master 2: disk full");
  status_.controllers[1].status->set_trouble("shardctl 2: disk full");
  EXPECT_TRUE(Assess().degraded);
  EXPECT_THAT(Assess().warnings,
              ElementsAre(StartsWith("machine n2 reports: master 2: disk full")));
}

TEST_F(MachinesStatusTest, AWrongClockAndAFailedBackupAreWarnings) {
  Start("vvv", 3);
  status_.members[0].status->set_unix_ms(1'600'000);
  status_.members[1].status->set_unix_ms(1'000'000);
  status_.members[2].status->set_unix_ms(1'002'000);
  status_.members[2].status->mutable_node_storage()->set_backup_problem("no space");
  EXPECT_FALSE(Assess().degraded);
  EXPECT_THAT(Assess().warnings,
              ElementsAre(StartsWith("the clock of machine n1 is 10 minutes ahead"),
                          HasSubstr("failed on machine n3 (no space)")));
}

TEST_F(MachinesStatusTest, UsableSpaceKeepsCopiesOnDifferentMachines) {
  Start("vvl", 2);
  status_.registry.mutable_servers(1)->set_zone("n1");
  EXPECT_EQ(Assess().capacity.usable_bytes(), 1000u) << "not half of 3000";
}

TEST_F(MachinesStatusTest, UsableSpaceIsThatOfCopiesWhileAStripeCannotBeSpread) {
  Start("vvvl", 2);
  status_.registry.mutable_servers(1)->set_zone("n1");
  std::vector<MaintenanceClient::OfGroup> groups(1);
  v1::ProtectionState::Profile& rule = *groups[0].maintenance.mutable_protection()->add_profiles();
  rule.set_data_fragments(2);
  rule.set_parity_fragments(1);
  const auto data_fragments = [&] {
    return AssessRedundancy(status_, {{1, counts_}}, groups).capacity.data_fragments();
  };
  EXPECT_EQ(data_fragments(), 2u);
  (*status_.servers)[3].set_liveness(v1::LIVENESS_DEAD);
  EXPECT_EQ(data_fragments(), 1u) << "three disks work, but on two machines";
}

TEST_F(MachinesStatusTest, ObjectsOnOneMachineNameALostDiskAsTheObstacle) {
  Start("vvvl", 3);
  SetObjects(3, 1);
  const auto lines = [this] {
    std::string text;
    for (const v1::Finding& finding : Assess().findings) text += FindingLine(finding) + "\n";
    return text;
  };
  EXPECT_THAT(lines(), HasSubstr("7 objects depend on one machine\n"));
  (*status_.servers)[3].set_liveness(v1::LIVENESS_DEAD);
  EXPECT_THAT(lines(), HasSubstr("7 objects depend on one machine; if this lasts, replace"));
}

TEST_F(MachinesStatusTest, AnOpenClusterIsNotDegraded) {
  Start("vvv", 3);
  EXPECT_EQ(Assess().security_warning, "");
  status_.accepts_anyone = true;
  EXPECT_THAT(Assess().security_warning, HasSubstr("not secured"));
  status_.security_mode = v1::SECURITY_MODE_ENCRYPTING;
  EXPECT_THAT(Assess().security_warning, HasSubstr("unfinished"));
  EXPECT_FALSE(Assess().degraded);
  EXPECT_THAT(Assess().warnings, IsEmpty());
}

TEST_F(MachinesStatusTest, AnOpenClusterFailsTheCheckOnceAllMembersAreUpgraded) {
  Start("vvv", 3);
  status_.accepts_anyone = true;
  for (ControllerStatus& controller : status_.controllers) controller.status->set_feature_level(14);
  for (MemberStatus& member : status_.members) member.status->set_feature_level(13);
  EXPECT_EQ(Assess().findings.front().severity(), v1::Finding::SEVERITY_WARNING);
  for (MemberStatus& member : status_.members) member.status->set_feature_level(14);
  EXPECT_EQ(Assess().findings.front().severity(), v1::Finding::SEVERITY_CRITICAL);
  EXPECT_FALSE(Assess().degraded);
}

TEST_F(MachinesStatusTest, APathOnSeveralMachinesNeedsItsMachine) {
  Start("vvv", 3);
  const auto choose = [&](const std::string& what) {
    return ChooseServers(status_.registry, {}, what);
  };
  EXPECT_THAT(std::string(choose("/d").status().message()), HasSubstr("n1:/d, n2:/d, n3:/d"));
  EXPECT_EQ(choose("n2:/d").value().current.server_id(), "id2");
  EXPECT_EQ(choose("host3:/d").value().current.server_id(), "id3");
  status_.registry.mutable_servers(2)->set_zone("n2");
  EXPECT_FALSE(choose("n2:/d").ok());
  EXPECT_EQ(QualifiedName(status_.registry, status_.registry.servers(2)), "host3:/d");
}

}  // namespace
}  // namespace ballast::client
