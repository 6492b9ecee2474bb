// SPDX-License-Identifier: Apache-2.0
#include "client/health/redundancy_rules.h"

#include "absl/strings/str_cat.h"
#include "client/admin/disk_states.h"
#include "client/health/findings.h"
#include "common/types/chunks/stripe.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "gmock/gmock.h"

namespace ballast::client {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using Disk = v1::NodeStorageStatus::Disk;
using Numbers = std::vector<uint64_t>;

class RedundancyRulesTest : public ::testing::Test {
 protected:
  RedundancyRulesTest() { status_.servers = std::vector<v1::ServerStatus>(); }

  // Chunk servers /d1, /d2, ... on these devices.
  void AddServers(const Numbers& devices, uint32_t replicas) {
    status_.registry.mutable_settings()->set_default_replicas(replicas);
    status_.registry.mutable_settings()->set_min_replicas(1);
    for (const uint64_t device : devices) {
      v1::RegisteredServer& entry = *status_.registry.add_servers();
      entry.set_name(absl::StrCat("/d", status_.registry.servers_size()));
      entry.set_server_id("id" + entry.name());
      entry.set_address("host:1");
      v1::ServerStatus& server = status_.servers->emplace_back();
      server.set_server_id(entry.server_id());
      server.set_liveness(v1::LIVENESS_ALIVE);
      server.set_device_id(device);
      server.set_capacity_bytes(1000);
      server.set_available_bytes(500);
    }
  }
  template <typename Response>
  static Response Voter(uint64_t device, bool leads) {
    Response response;
    response.set_is_leader(leads);
    response.set_leader_address("host:2");
    response.set_device_id(device);
    response.set_process_id(device);
    return response;
  }
  void AddGroup(const Numbers& devices) {
    const uint32_t group = ++status_.shard_count;
    for (size_t i = 0; i < devices.size(); ++i) {
      status_.members.push_back({group, absl::StrCat("host:", group, i),
                                 Voter<v1::GetGroupStatusResponse>(devices[i], i == 0)});
    }
    SetObjects({}, {}, 0, group);
  }
  void AddControllers(const Numbers& devices) {
    for (size_t i = 0; i < devices.size(); ++i) {
      status_.controllers.push_back(
          {absl::StrCat("host:", i), Voter<v1::GetControllerStatusResponse>(devices[i], i == 0)});
    }
  }
  // The first voter is a ballastd with metadata on its first `replicas` disks.
  void Standalone(const Numbers& devices, uint32_t replicas, const Numbers& voters = {99}) {
    AddServers(devices, replicas);
    AddGroup(voters);
    AddControllers(voters);
    node().set_metadata_copies_wanted(replicas);
    for (size_t i = 0; i < devices.size(); ++i) {
      Disk& disk = *node().add_disks();
      disk.set_path(absl::StrCat("/d", i + 1));
      disk.set_server_id("id" + disk.path());
      disk.set_device_id(devices[i]);
      disk.set_metadata(i < replicas ? Disk::METADATA_CURRENT : Disk::METADATA_NONE);
    }
  }
  void Cluster(const Numbers& masters) {
    AddServers({1, 2, 3, 4}, 3);
    AddControllers({11, 12, 13, 14, 15});
    AddGroup(masters);
  }
  void SetObjects(const Numbers& by_copies, const Numbers& by_devices, uint64_t below,
                  uint32_t group = 1) {
    v1::CountCopiesResponse counts;
    counts.mutable_objects_by_copies()->Add(by_copies.begin(), by_copies.end());
    counts.mutable_objects_by_devices()->Add(by_devices.begin(), by_devices.end());
    counts.set_objects_below_wanted(below);
    counts.set_shards_counted(1);
    copies_[group] = counts;
  }
  v1::NodeStorageStatus& node() { return *status_.members[0].status->mutable_node_storage(); }
  Redundancy Assess() const {
    Redundancy redundancy = AssessRedundancy(status_, copies_);
    for (const v1::Finding& finding : redundancy.findings) {
      EXPECT_THAT(kAssessedCodes, ::testing::Contains(finding.code()));
    }
    return redundancy;
  }

  ClusterStatus status_;
  GroupCopies copies_;
};

TEST_F(RedundancyRulesTest, TheSeparateProgramsGetANewDiskFromAChunkServer) {
  Cluster({21, 22, 23});
  const auto advises_a_server = AllOf(Contains(HasSubstr("chunkserver format")),
                                      Not(Contains(HasSubstr("ballast disk add"))));
  status_.registry.mutable_settings()->set_default_replicas(5);
  EXPECT_THAT(Assess().warnings, advises_a_server);
  status_.registry.mutable_settings()->set_default_replicas(3);
  (*status_.servers)[0].set_liveness(v1::LIVENESS_DEAD);
  (*status_.servers)[0].set_health("read-only");
  EXPECT_THAT(Assess().warnings, advises_a_server);
}

TEST_F(RedundancyRulesTest, AStoreWithoutDisksClaimsToSurviveNothing) {
  AddServers({}, 3);
  AddControllers({11, 12, 13});
  AddGroup({21, 22, 23});
  EXPECT_EQ(Assess().text, "DEGRADED: the store has no disk; too few disks can take new objects");
}

TEST_F(RedundancyRulesTest, TheSpaceOfDeletedObjectsOfAllGroupsIsAvailable) {
  Standalone({1, 2}, 2);
  v1::ListServersResponse other_group;
  for (v1::ServerStatus& server : *status_.servers) {
    server.set_used_bytes(990);
    server.set_utilization_pct(99);
    server.set_available_bytes(10);
    server.set_deleted_bytes(80);
    *other_group.add_servers() = server;
  }
  EXPECT_TRUE(Assess().degraded);
  AddDeletedBytes(other_group, *status_.servers);
  const Redundancy redundancy = Assess();
  EXPECT_FALSE(redundancy.degraded);
  for (const v1::Finding& finding : redundancy.findings)
    EXPECT_THAT(finding.text(), Not(HasSubstr("full")));
  EXPECT_EQ(redundancy.capacity.usable_bytes(), 170u);
  EXPECT_EQ(redundancy.capacity.reclaimable_bytes(), 320u);
}

TEST_F(RedundancyRulesTest, AFailingJobIsReportedUnlessAnOutageExplainsIt) {
  Standalone({1, 2}, 2);
  v1::NodeStorageStatus::Report& report = *node().add_reports();
  report.set_code(v1::Finding::CODE_JOB_FAILING);
  report.set_severity(v1::Finding::SEVERITY_WARNING);
  report.set_text("it fails");
  report.set_remedy("fix it");
  const auto reported = ::testing::Contains("it fails; fix it");
  EXPECT_THAT(Assess().warnings, reported);
  EXPECT_THAT(AssessRedundancy(status_, {}).warnings, Not(reported));
}

TEST_F(RedundancyRulesTest, ThreeCopiesOfEverythingSurviveTwoLosses) {
  Standalone({1, 2, 3, 4}, 3);
  EXPECT_EQ(Assess().text, "survives the loss of any 2 disks");
  EXPECT_THAT(Assess().metadata_disks, ElementsAre("/d1", "/d2", "/d3"));
  node().mutable_disks(2)->set_metadata(Disk::METADATA_SYNCING);
  EXPECT_EQ(Assess().text,
            "DEGRADED: survives the loss of any 1 disk; the metadata has 2 of 3 copies");
}

TEST_F(RedundancyRulesTest, ANodeThatFollowsAnOlderSettingIsNotHealthyYet) {
  Standalone({1, 2, 3, 4}, 3);
  node().set_metadata_copies_wanted(2);
  EXPECT_TRUE(Assess().degraded);
  EXPECT_THAT(Assess().text, HasSubstr("the metadata has 2 of 3 copies"));
}

TEST_F(RedundancyRulesTest, ADiskThatLacksAKeyDoesNotCount) {
  Standalone({1, 2, 3}, 2);
  node().mutable_disks(2)->add_lacks("the sealing keys");
  EXPECT_EQ(Assess().text, "survives the loss of any 1 disk") << "it has no metadata";
  EXPECT_THAT(Assess().warnings, ElementsAre(HasSubstr("/d3 lacks the sealing keys")));
  node().mutable_disks(2)->clear_lacks();
  for (const int disk : {1, 0}) {
    node().mutable_disks(disk)->add_lacks("the sealing keys");
    EXPECT_EQ(Assess().headline, "does not survive the loss of a disk");
    EXPECT_TRUE(Assess().degraded);
    v1::GetMaintenanceResponse state;
    state.add_drains()->set_server_id(node().disks(2).server_id());
    state.mutable_drains(0)->set_done(true);
    HoldDrainsForMetadata(node(), state);
    EXPECT_EQ(state.drains(0).done(), disk == 1) << "the last disk with the keys stays";
  }
}

TEST_F(RedundancyRulesTest, MetadataDirectoriesCountInWhatTheStoreSurvives) {
  Standalone({1, 2, 3}, 3);
  const auto add_directory = [&](uint32_t count) -> Disk& {
    Disk& directory = *node().add_disks();
    directory.set_path(absl::StrCat("/s", count));
    directory.set_device_id(10 + count);
    directory.set_metadata(Disk::METADATA_CURRENT);
    node().set_metadata_copies_wanted(count);
    return directory;
  };
  add_directory(1).set_metadata(Disk::METADATA_NONE);
  EXPECT_EQ(Assess().findings.at(0).text(), "/s1 has no copy of the metadata yet");
  for (Disk& disk : *node().mutable_disks()) {
    disk.set_metadata(disk.server_id().empty() ? Disk::METADATA_CURRENT : Disk::METADATA_NONE);
  }
  EXPECT_EQ(Assess().text, "does not survive the loss of a disk; the metadata has one copy");
  add_directory(2);
  EXPECT_EQ(Assess().text, "survives the loss of any 1 disk");
  EXPECT_EQ(Assess().findings.at(0).code(), v1::Finding::CODE_FEW_METADATA_DIRECTORIES);
  EXPECT_THAT(Assess().warnings, ElementsAre(HasSubstr("the metadata is only on /s1, /s2")));
  SetObjects({0, 0, 7}, {0, 0, 7}, 0);
  EXPECT_TRUE(Assess().warnings.empty());
  SetObjects({}, {}, 0);
  Disk& third = add_directory(3);
  EXPECT_EQ(Assess().text, "survives the loss of any 2 disks");
  EXPECT_TRUE(Assess().warnings.empty());
  third.set_problem("read-only");
  EXPECT_EQ(Assess().text,
            "DEGRADED: survives the loss of any 1 disk; the metadata has 2 of 3 copies; /s3 has "
            "failed");
}

TEST_F(RedundancyRulesTest, OneCopyIsDegradedOnlyIfMoreAreWanted) {
  Standalone({1, 2}, 2);
  SetObjects({0, 412, 5}, {0, 412, 5}, 0);
  EXPECT_EQ(Assess().text, "does not survive the loss of a disk; 412 objects have one copy");
  SetObjects({0, 412, 5}, {0, 412, 5}, 412);
  EXPECT_TRUE(Assess().degraded);
  SetObjects({1}, {1}, 1);
  EXPECT_EQ(Assess().text, "DEGRADED: data is unavailable; 1 object has no readable copy");
}

TEST_F(RedundancyRulesTest, ASharedDeviceIsStatedButNotDegraded) {
  Standalone({1, 2, 2}, 2);
  EXPECT_EQ(Assess().text,
            "does not survive the loss of a disk, because copies share a device (any 1 directory "
            "may fail); /d2 and /d3 are on one device");
  SetObjects({0, 0, 7}, {0, 0, 7}, 0);
  EXPECT_EQ(Assess().disk_losses, 0u) << "the next object may be on /d2 and /d3";
  EXPECT_FALSE(Assess().degraded);
}

TEST_F(RedundancyRulesTest, ADiskWithAProblemIsLostWhileItsServerStillLives) {
  Standalone({1, 2, 3, 4}, 3);
  node().mutable_disks(0)->set_problem("read-only");
  for (const char* id : {"id/d1", ""}) {
    node().mutable_disks(0)->set_server_id(id);
    EXPECT_TRUE(DiskStates(status_)[0].lost());
    EXPECT_EQ(Assess().text,
              "DEGRADED: survives the loss of any 1 disk; the metadata has 2 of 3 copies; /d1 has "
              "failed");
    EXPECT_THAT(Assess().warnings, ElementsAre(HasSubstr("/d1 has failed (read-only)")));
  }
}

TEST_F(RedundancyRulesTest, AFailedDiskThatNeverRegisteredIsNamedOnOneLine) {
  Standalone({1, 2}, 2);
  node().add_disks()->set_path("/new\ndisk");
  node().mutable_disks(2)->set_problem("read-only");
  EXPECT_EQ(Assess().text, "DEGRADED: survives the loss of any 1 disk; /new\\ndisk has failed");
}

TEST_F(RedundancyRulesTest, AReplacedDiskIsOnlyAWarningUnlessItIsAnotherHosts) {
  Standalone({1, 2}, 2);
  AddServers({0}, 2);
  status_.registry.mutable_servers(2)->set_name("/d1");
  status_.servers->back().set_liveness(v1::LIVENESS_DEAD);
  EXPECT_EQ(Assess().text, "survives the loss of any 1 disk");
  EXPECT_THAT(Assess().warnings, ElementsAre(HasSubstr("ballast disk remove /d1")));
  status_.registry.mutable_servers(2)->set_address("other:1");
  EXPECT_TRUE(Assess().degraded);
  status_.registry.mutable_servers(2)->set_state(v1::SERVER_STATE_REMOVED);
  EXPECT_FALSE(Assess().degraded);
}

TEST_F(RedundancyRulesTest, AFullDiskIsDegradedWhenNewObjectsLoseACopy) {
  Standalone({1, 2, 3}, 2);
  SetObjects({0, 0, 7}, {0, 0, 7}, 0);
  status_.servers->at(2).set_available_bytes(0);
  EXPECT_EQ(Assess().text, "survives the loss of any 1 disk; /d3 is full");
  status_.servers->at(1).set_available_bytes(0);
  EXPECT_EQ(Assess().text,
            "DEGRADED: does not survive the loss of a disk; new objects get 1 of 2 copies; /d2 "
            "and /d3 are full");
}

// Disks regain space one at a time, and writes continue as soon as min_replicas of them have.
TEST_F(RedundancyRulesTest, WithAllDisksFullTheClaimCoversTheFirstObjectsThatFitAgain) {
  Standalone({1, 2, 3}, 3);
  SetObjects({0, 0, 0, 7}, {0, 0, 0, 7}, 0);
  for (v1::ServerStatus& server : *status_.servers) server.set_available_bytes(0);
  EXPECT_EQ(Assess().text,
            "DEGRADED: does not survive the loss of a disk; too few disks can take new objects; "
            "the next ones may get one copy; /d1, /d2 and /d3 are full");
  status_.registry.mutable_settings()->set_min_replicas(2);
  EXPECT_EQ(Assess().text,
            "DEGRADED: survives the loss of any 1 disk; too few disks can take new objects; /d1, "
            "/d2 and /d3 are full");
}

TEST(IsDiskFullTest, ADiskIsFullBelowOneChunkOrAShareOfItsCapacity) {
  constexpr uint64_t kMiB = 1 << 20;
  v1::ServerStatus server;
  server.set_capacity_bytes(400 * kMiB);
  server.set_used_bytes(360 * kMiB);
  EXPECT_FALSE(IsDiskFull(server));
  server.set_used_bytes(361 * kMiB);
  EXPECT_TRUE(IsDiskFull(server)) << "without available_bytes";
  server.set_available_bytes(8 * kMiB);
  EXPECT_FALSE(IsDiskFull(server));
  server.set_available_bytes(7 * kMiB);
  EXPECT_TRUE(IsDiskFull(server));
  server.set_capacity_bytes(5000 * kMiB);
  server.set_available_bytes(64 * kMiB);
  EXPECT_FALSE(IsDiskFull(server));
  server.set_available_bytes(63 * kMiB);
  EXPECT_TRUE(IsDiskFull(server));
}

TEST_F(RedundancyRulesTest, TheWeakestGroupDecides) {
  Cluster({21, 22, 23, 24, 25});
  EXPECT_EQ(Assess().disk_losses, 2u);
  AddGroup({31, 32, 33});
  EXPECT_EQ(Assess().disk_losses, 1u);
  AddGroup({41});
  EXPECT_EQ(Assess().text, "does not survive the loss of a disk; the metadata has one copy");
  SetObjects({0, 2}, {0, 2}, 0, 1);
  SetObjects({0, 3}, {0, 3}, 0, 3);
  EXPECT_EQ(Assess().objects_with_one_copy, 5u);
}

TEST_F(RedundancyRulesTest, VotersThatAreDownOrNewDoNotCount) {
  Cluster({21, 22, 23, 24, 25});
  status_.controllers[1].status = absl::UnavailableError("");
  EXPECT_EQ(Assess().text,
            "DEGRADED: survives the loss of any 1 disk; 1 of 5 shard controllers is unavailable");
  status_.members[1].status->set_catching_up(true);
  status_.members[2].status->clear_leader_address();
  EXPECT_EQ(Assess().disk_losses, 0u);
}

TEST_F(RedundancyRulesTest, TwoOfThreeVotersOnOneDeviceFailTogether) {
  Cluster({21, 22, 21});
  EXPECT_THAT(Assess().text, HasSubstr("master host:10 and master host:12 are on one device"));
  EXPECT_EQ(Assess().disk_losses, 0u);
  EXPECT_EQ(Assess().directory_losses, 1u);
}

TEST_F(RedundancyRulesTest, OtherVotersCountAsMetadataCopiesOfAGrownStore) {
  Standalone({1}, 3, {99, 21, 22});
  AddServers({2, 3}, 3);
  EXPECT_EQ(Assess().text, "survives the loss of any 1 disk");
}

TEST_F(RedundancyRulesTest, WhatIsNotReportedIsNotGuessed) {
  Cluster({21, 22, 23});
  status_.servers->at(0).clear_device_id();
  EXPECT_THAT(Assess().text, HasSubstr("unknown: /d1 does not report its device"));
  copies_[1]->set_shards_counted(0);
  EXPECT_THAT(Assess().text, HasSubstr("unknown: waiting for disks to report"));
  copies_.clear();
  EXPECT_EQ(Assess().text, "redundancy unknown: group 1 has no leader");
  EXPECT_FALSE(Assess().known);
  EXPECT_EQ(Assess().disk_losses, std::nullopt);
  EXPECT_FALSE(AssessRedundancy({}, {}).known);
}

TEST_F(RedundancyRulesTest, NothingDestructiveIsOfferedUnlessEveryObjectIsKnownToBeReadable) {
  Standalone({1, 2, 3}, 2);
  node().mutable_disks(2)->set_problem("gone");
  std::vector<MaintenanceClient::OfGroup> groups(1);
  groups[0].maintenance.mutable_repair()->set_quarantined("'--purge all' deletes them");
  const auto offered = [&] {
    std::vector<std::string> commands;
    for (const v1::Finding& finding : AssessRedundancy(status_, copies_, groups).findings) {
      if (finding.remedy().destructive()) commands.push_back(finding.remedy().command());
    }
    return commands;
  };
  EXPECT_THAT(offered(), ElementsAre("ballast disk remove /d3", "ballast fsck --purge all"));
  SetObjects({1}, {1}, 1);
  EXPECT_THAT(offered(), ElementsAre());
  EXPECT_THAT(AssessRedundancy(status_, copies_, groups).warnings,
              ::testing::Each(Not(HasSubstr("purge"))));
  SetObjects({}, {}, 0);
  copies_[1]->set_shards_counted(0);
  EXPECT_THAT(offered(), ElementsAre());
}

TEST_F(RedundancyRulesTest, TheAdviceDuringASearchForParityIsToWait) {
  ASSERT_EQ(kSearchingForParity, "the store is still searching for parity");
  Standalone({1, 2, 3}, 2);
  SetObjects({1}, {1}, 1);
  for (const bool searching : {false, true}) {
    const std::string text = absl::StrCat("kept; ", searching ? kSearchingForParity : "");
    std::vector<MaintenanceClient::OfGroup> groups(1);
    groups[0].maintenance.mutable_repair()->set_quarantined(text);
    bool waits = false;
    for (const v1::Finding& finding : AssessRedundancy(status_, copies_, groups).findings) {
      waits |= absl::StartsWith(finding.remedy().text(), "wait, and delete nothing");
    }
    EXPECT_EQ(waits, searching);
    const absl::Status refusal = ExplainRefusedPurge(MakeError(v1::REASON_UNSAFE_CHANGE, text));
    EXPECT_NE(absl::StrContains(refusal.message(), "delete them first"), searching);
  }
}

TEST_F(RedundancyRulesTest, RecoveryOnFullDisksAsksForSpaceAndNoDeletion) {
  Standalone({1, 2, 3}, 2);
  SetObjects({1}, {1}, 1);
  status_.servers->at(2).set_available_bytes(0);
  std::vector<MaintenanceClient::OfGroup> groups(1);
  groups[0].maintenance.mutable_repair()->set_quarantined(std::string(kSearchingForParity));
  const auto warnings = AssessRedundancy(status_, copies_, groups).warnings;
  EXPECT_THAT(warnings, ::testing::Contains(HasSubstr("needs free space")));
  EXPECT_THAT(warnings, ::testing::Each(Not(HasSubstr("delete objects"))));
}

TEST_F(RedundancyRulesTest, UsableSpaceIsLimitedByTheSmallestDisksThatAChunkNeeds) {
  Standalone({1, 2, 3}, 2);
  status_.servers->at(0).set_available_bytes(330);
  status_.servers->at(1).set_available_bytes(450);
  status_.servers->at(2).set_available_bytes(1600);
  EXPECT_EQ(Assess().capacity.usable_bytes(), 780u);
  status_.registry.mutable_settings()->add_protections();
  EXPECT_FALSE(Assess().capacity.has_usable_bytes()) << "the profile is not known";
  std::vector<MaintenanceClient::OfGroup> groups(1);
  auto& profile = *groups[0].maintenance.mutable_protection()->add_profiles();
  profile.set_data_fragments(2);
  profile.set_parity_fragments(1);
  EXPECT_EQ(AssessRedundancy(status_, copies_, groups).capacity.usable_bytes(), 660u);
}

TEST_F(RedundancyRulesTest, AFileSystemCountsOnceAlsoWhileOneOfItsDirectoriesHasFailed) {
  Standalone({1, 1, 1}, 2);
  EXPECT_EQ(Assess().capacity.total_bytes(), 1000u);
  node().mutable_disks(0)->set_problem("gone");
  EXPECT_EQ(Assess().capacity.total_bytes(), 1000u);
  EXPECT_EQ(Assess().capacity.usable_bytes(), 250u);
}

TEST_F(RedundancyRulesTest, ADrainIsNotDoneWhileTheDiskHoldsMetadata) {
  Standalone({1, 2, 3}, 1);
  node().mutable_disks(1)->set_metadata(Disk::METADATA_SYNCING);
  v1::GetMaintenanceResponse state;
  for (const Disk& disk : node().disks()) {
    v1::DrainState& drain = *state.add_drains();
    drain.set_server_id(disk.server_id());
    drain.set_done(true);
  }
  HoldDrainsForMetadata(node(), state);
  EXPECT_THAT(state.drains(0).blocked(), HasSubstr("the only copy of the metadata"));
  EXPECT_FALSE(state.drains(0).done());
  EXPECT_FALSE(state.drains(1).done());
  EXPECT_TRUE(state.drains(2).done());
}

}  // namespace
}  // namespace ballast::client
