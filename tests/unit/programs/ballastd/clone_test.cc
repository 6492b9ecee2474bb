// SPDX-License-Identifier: Apache-2.0
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "programs/ballastd/membership/cloned_files.h"
#include "tests/support/mem_file_system.h"

namespace ballast::standalone {
namespace {

using CloneKind = CloneVerdict::Kind;

// Node 3 restarts at its address, and the leader has not heard from it for a second.
class ClonePlanTest : public ::testing::Test {
 protected:
  ClonePlanTest() {
    evidence_.node_id = 3;
    evidence_.address = "c:7400";
    evidence_.election_timeout = absl::Milliseconds(300);
    peer_.set_node_id(1);
    peer_.set_is_leader(true);
    member_.set_node_id(3);
    member_.set_address("c:7400");
    member_.set_responds(true);
    member_.set_silent_ms(1000);
  }
  CloneKind Judge() const { return JudgeClone(evidence_).kind; }

  CloneEvidence evidence_;
  v1::GetMembersResponse& peer_ = evidence_.controllers["a:7400"];
  v1::GroupMember& member_ = *peer_.add_members();
};

TEST_F(ClonePlanTest, OnlyAControllerWithTheSameIdIsADuplicate) {
  evidence_.controllers["old:7400"].set_node_id(2);
  EXPECT_EQ(Judge(), CloneKind::kUnique);
  evidence_.controllers["old:7400"].set_node_id(3);
  EXPECT_EQ(Judge(), CloneKind::kDuplicate);
  EXPECT_EQ(JudgeClone(evidence_).address, "old:7400");
}

TEST_F(ClonePlanTest, MessagesThatKeepArrivingProveADuplicate) {
  member_.set_silent_ms(10);
  EXPECT_EQ(Judge(), CloneKind::kHeard);
  evidence_.heard_for = absl::Seconds(7);
  EXPECT_EQ(Judge(), CloneKind::kDuplicate);
  member_.set_responds(false);  // a new leader counts the silence from its election
  EXPECT_EQ(Judge(), CloneKind::kUnique);
}

TEST_F(ClonePlanTest, AFollowerCountsOnlyIfItReportsTheSilence) {
  peer_.set_is_leader(false);
  member_.set_silent_ms(0);
  EXPECT_EQ(Judge(), CloneKind::kUnique);
  member_.set_silent_ms(1);
  EXPECT_EQ(Judge(), CloneKind::kHeard);
}

TEST_F(ClonePlanTest, AMoveWaitsForALongerSilenceAndForAPausedProcess) {
  evidence_.moves = true;
  EXPECT_EQ(Judge(), CloneKind::kHeard);
  member_.set_silent_ms(2000);
  EXPECT_EQ(Judge(), CloneKind::kUnique);
  evidence_.stalled = "old:7400";
  EXPECT_EQ(Judge(), CloneKind::kStalled);
}

TEST_F(ClonePlanTest, AnUnprovedAddressStopsAllButANodeThatServesAlone) {
  evidence_.reachable = false;
  EXPECT_EQ(Judge(), CloneKind::kUnreachable);
  evidence_.controllers.clear();
  EXPECT_EQ(Judge(), CloneKind::kUnique);
  evidence_.needs_peers = true;
  EXPECT_EQ(Judge(), CloneKind::kUnreachable);
}

TEST_F(ClonePlanTest, AChunkServerIsLookedForOnlyAtItsOwnPortOfAnotherActiveNode) {
  v1::ListNodesResponse cluster;
  v1::Node& node = *cluster.add_nodes();
  node.set_node_id(3);
  node.set_state(v1::NODE_STATE_LEAVING);
  node.add_server_ids("disk");
  v1::Registry registry;
  registry.add_servers()->set_server_id("disk");
  registry.mutable_servers(0)->set_address("c:7402");
  EXPECT_EQ(AddressOnOtherNode(cluster, registry, 4, "disk"), std::nullopt);
  node.set_state(v1::NODE_STATE_ACTIVE);
  EXPECT_EQ(AddressOnOtherNode(cluster, registry, 4, "disk"), "c:7402");
  EXPECT_EQ(AddressOnOtherNode(cluster, registry, 3, "disk"), std::nullopt);
  registry.add_servers()->set_address("c:7402");
  EXPECT_EQ(AddressOnOtherNode(cluster, registry, 4, "disk"), std::nullopt);
}

TEST_F(ClonePlanTest, OnlyAFormerNodeInGoodStandingKeepsItsChunkServers) {
  v1::ListNodesResponse cluster;
  v1::Node& node = *cluster.add_nodes();
  node.set_node_id(3);
  node.set_state(v1::NODE_STATE_ACTIVE);
  node.set_principal_id("key");
  node.add_server_ids("disk");
  cluster.add_principals()->set_id("key");
  EXPECT_TRUE(IsKeptByOriginal(cluster, {3}, "disk"));
  EXPECT_FALSE(IsKeptByOriginal(cluster, {3}, "other disk"));
  EXPECT_FALSE(IsKeptByOriginal(cluster, {1}, "disk"));
  cluster.mutable_principals(0)->set_revoked(true);
  EXPECT_FALSE(IsKeptByOriginal(cluster, {3}, "disk"));
}

TEST_F(ClonePlanTest, OnlyANewerGroupWithAnUnknownAddressShowsASuccessor) {
  member_.set_voter(true);
  v1::GroupMember& other = *peer_.add_members();
  other.set_node_id(1);
  other.set_address("a:7400");
  v1::GetMembersResponse own = peer_;
  own.set_node_id(3);
  member_.set_address("clone:7400");
  EXPECT_EQ(FindSuccessor(own, peer_, {}), "");
  peer_.set_version(1);
  EXPECT_EQ(FindSuccessor(own, peer_, {}), "clone:7400");
  EXPECT_EQ(FindSuccessor(own, peer_, {"clone:7400"}), "") << "its own move was interrupted";
  member_.set_address("a:7400");
  other.set_address("c:7400");
  EXPECT_EQ(FindSuccessor(own, peer_, {}), "") << "another node has taken its address";
}

void WriteClonedDisks(FileSystem& fs) {
  for (const char* path : {"/a", "/b"}) ASSERT_TRUE(fs.CreateDir(path).ok());
  ASSERT_TRUE(fs.SyncDir("/").ok());
  for (const char* path : {"/a/mirror", "/a/master.key", "/a/security", "/b/chunkserver"}) {
    ASSERT_TRUE(WriteFileAtomically(fs, path, "x").ok());
  }
}

TEST(ClonedFilesTest, APowerLossAtAnyStepMovesEverythingOrNothing) {
  const std::vector<std::string> disks = {"/a", "/b"};
  const std::vector<std::string> moved = {"/a/clone.before-join-1/mirror",
                                          "/a/clone.before-join-1/security", "/a/master.key",
                                          "/b/clone.before-join-1/chunkserver"};
  bool finished = false;
  for (uint64_t step = 1; !finished; ++step) {
    SCOPED_TRACE(step);
    ballast::testing::MemFileSystem fs;
    WriteClonedDisks(fs);
    const std::vector<std::string> before = fs.Files();
    fs.FailAfter(step);
    finished = SetCloneAside(fs, disks).ok();
    ASSERT_NE(finished, fs.failed());
    fs.Crash(nullptr);
    ASSERT_TRUE(ResumeCloneAside(fs, disks).ok());
    EXPECT_FALSE(IsClonePending(fs, disks));
    EXPECT_THAT(fs.Files(), ::testing::AnyOf(moved, finished ? moved : before));
  }
}

TEST(ClonedFilesTest, ADirectoryOfTheRunningOriginalIsLeftAlone) {
  ballast::testing::MemFileSystem fs;
  WriteClonedDisks(fs);
  ASSERT_TRUE(fs.CreateDir("/b/master").ok());
  ASSERT_TRUE(WriteFileAtomically(fs, "/b/master/lock", "").ok());
  const auto lock = fs.Lock("/b/master/lock");
  const std::vector<std::string> before = fs.Files();
  EXPECT_TRUE(absl::IsFailedPrecondition(SetCloneAside(fs, {"/a", "/b"})));
  EXPECT_EQ(fs.Files(), before);
}

}  // namespace
}  // namespace ballast::standalone
