// SPDX-License-Identifier: Apache-2.0
// Membership changes of real servers: addresses, the published list of masters, and the directory.
#include <map>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "common/raft/log/member_log.h"
#include "common/raft/stored_members.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/controller_route.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/status_bridge.h"
#include "gtest/gtest.h"
#include "protos/membership_service.grpc.pb.h"
#include "services/master/group_publisher.h"
#include "services/shardctl/server.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"

namespace ballast {
namespace {

using Request = v1::ChangeMembersRequest;

class MembershipServerTest : public ::testing::Test {
 protected:
  static shardctl::Options OptionsOf(uint32_t node) {
    shardctl::Options options;
    options.folder = absl::StrCat("/", node);
    options.node_id = node;
    options.shards = 4;
    options.listen = "127.0.0.1:0";
    return options;
  }

  testing::MemFileSystem& DiskOf(uint32_t node) { return node <= 2 ? fs_ : own_disks_[node]; }

  // The formatted address is never the real one, so the membership has to supply that.
  void Format(uint32_t node) {
    shardctl::Options options = OptionsOf(node);
    options.voters = {absl::StrCat(node, "=127.0.0.1:", node)};
    options.cluster_id = cluster_id_;
    options.join = node > 1;
    ASSERT_OK_AND_ASSIGN(cluster_id_, shardctl::Format(DiskOf(node), options));
  }

  void Start(uint32_t node) {
    ASSERT_OK_AND_ASSIGN(servers_[node], shardctl::Server::Start(DiskOf(node), OptionsOf(node),
                                                                 [](const absl::Status&) {}));
  }

  // Its log gets a reserve, but not the margin that growth needs beside it.
  void StartOnFullDisk(uint32_t node) {
    testing::MemFileSystem& fs = DiskOf(node);
    fs.SetSpace(MiB(16));
    Format(node);
    const uint64_t filler_bytes = fs.Space("/")->free_bytes - KiB(384);
    ASSERT_OK(WriteFileAtomically(fs, "/filler", std::string(filler_bytes, 'f')));
    Start(node);
    for (const absl::Time end = absl::Now() + absl::Minutes(1); absl::Now() < end;) {
      if (!HasRoomAt(servers_[node]->address())) return;
    }
    FAIL() << "node " << node << " does not report its full disk";
  }

  // Tries all servers until one gives a definite response.
  absl::Status Change(Request::Change change, uint32_t node, const std::string& address = "") {
    Request request;
    request.set_change(change);
    request.set_node_id(node);
    request.set_address(address);
    absl::Status status;
    for (const absl::Time end = absl::Now() + absl::Minutes(1); absl::Now() < end;) {
      for (const auto& [id, server] : servers_) {
        grpc::ClientContext context;
        PrepareContext(context, cluster_id_, absl::Seconds(30));
        v1::ChangeMembersResponse response;
        status = FromGrpc(v1::Membership::NewStub(channels_.Get(server->address()))
                              ->ChangeMembers(&context, request, &response));
        if (!absl::IsUnavailable(status)) return status;
      }
    }
    return status;
  }

  testing::MemFileSystem fs_;  // of the nodes 1 and 2
  std::map<uint32_t, testing::MemFileSystem> own_disks_;
  std::string cluster_id_;
  ChannelPool channels_;
  std::map<uint32_t, std::unique_ptr<shardctl::Server>> servers_;
};

TEST_F(MembershipServerTest, ALoneMemberMovesOnlineAndOffline) {
  Format(1);
  Start(1);
  EXPECT_EQ(ReadMemberIdentity(fs_, "/1")->format, kMemberFormatCurrent);
  ASSERT_OK(Change(Request::CHANGE_SET_ADDRESS, 1, "127.0.0.1:2"));
  EXPECT_EQ(servers_[1]->members().members(0).address(), "127.0.0.1:2");
  EXPECT_THAT(KnownControllers(cluster_id_), ::testing::ElementsAre("127.0.0.1:2"));
  servers_.clear();
  ASSERT_OK_AND_ASSIGN(const MemberIdentity identity, ReadMemberIdentity(fs_, "/1"));
  EXPECT_EQ(identity.format, kMemberFormatMembership);
  EXPECT_EQ(ReadStoredMembers(fs_, "/1")->members(0).address(), "127.0.0.1:2");

  ASSERT_OK(ChangeVoters(fs_, "/1", identity, {{NodeId(1), "127.0.0.1:3"}}));
  EXPECT_EQ(ReadStoredMembers(fs_, "/1")->members(0).address(), "127.0.0.1:3");
  Start(1);
  EXPECT_EQ(servers_[1]->members().members(0).address(), "127.0.0.1:3");
  shardctl::Options grow = OptionsOf(1);
  grow.voters = {"1=h:1", "2=h:2", "3=h:3"};
  servers_.clear();
  EXPECT_THAT(shardctl::Grow(fs_, grow), testing::StatusIs(absl::StatusCode::kFailedPrecondition));
}

TEST_F(MembershipServerTest, ASpareTakesOverTheGroupAndTheFormerLeaderIsRecovered) {
  for (const uint32_t node : {1, 2}) Format(node);
  EXPECT_THAT(shardctl::Recover(fs_, OptionsOf(2)),
              testing::StatusIs(absl::StatusCode::kFailedPrecondition));
  for (const uint32_t node : {1, 2}) Start(node);
  EXPECT_EQ(servers_[2]->members().version(), 0u);
  ASSERT_OK(Change(Request::CHANGE_SET_ADDRESS, 1, servers_[1]->address()));
  ASSERT_OK(Change(Request::CHANGE_ADD_LEARNER, 2, servers_[2]->address()));
  ASSERT_OK(Change(Request::CHANGE_PROMOTE, 2));
  ASSERT_OK(Change(Request::CHANGE_DEMOTE, 1));
  EXPECT_TRUE(servers_[2]->members().is_leader());
  servers_.clear();

  ASSERT_OK(shardctl::Recover(fs_, OptionsOf(1)));
  Start(1);
  ASSERT_OK(Change(Request::CHANGE_PROMOTE, 1));
  EXPECT_EQ(servers_[1]->members().members_size(), 1);
}

TEST_F(MembershipServerTest, AControllerWithAFullDiskHandsOverToAVoterWithSpace) {
  ASSERT_NO_FATAL_FAILURE(StartOnFullDisk(1));
  v1::JoinRequest join;
  join.mutable_group()->set_group_id(1);
  join.mutable_group()->add_masters()->set_node_id(1);
  join.mutable_group()->mutable_masters(0)->set_address("127.0.0.1:4");
  ASSERT_OK(Change(Request::CHANGE_SET_ADDRESS, 1, servers_[1]->address()));
  ShardctlClient client({.addresses = {servers_[1]->address()},
                         .cluster_id = cluster_id_,
                         .total_timeout = absl::Minutes(1)});
  EXPECT_THAT(client.Join(join), testing::HasReason(v1::REASON_METADATA_FULL));

  ASSERT_NO_FATAL_FAILURE(StartOnFullDisk(3));
  Format(4);
  Start(4);
  for (const uint32_t node : {3, 4}) {
    ASSERT_OK(Change(Request::CHANGE_ADD_LEARNER, node, servers_[node]->address()));
    ASSERT_OK(Change(Request::CHANGE_PROMOTE, node));
  }
  absl::Status joined;
  for (const absl::Time end = absl::Now() + absl::Minutes(1); absl::Now() < end;) {
    joined = client.Join(join).status();  // refused until the leader has looked at the new voter
    if (ReasonOf(joined) != v1::REASON_METADATA_FULL) break;
  }
  ASSERT_OK(joined);
  EXPECT_TRUE(servers_[4]->members().is_leader());
}

// `roles`: one letter for each node from 1, 'v' for a voter and 'l' for a learner. Node 1 leads.
std::string Published(const std::string& roles, const std::string& listed, bool leaving = false) {
  v1::GetMembersResponse members;
  members.set_group_id(1);
  members.set_node_id(1);
  for (size_t i = 0; i < roles.size(); ++i) {
    v1::GroupMember& member = *members.add_members();
    member.set_node_id(i + 1);
    member.set_address(absl::StrCat("h:", i + 1));
    member.set_voter(roles[i] == 'v');
  }
  v1::QueryResponse cluster;
  v1::GroupInfo& group = *cluster.mutable_configuration()->add_groups();
  group.set_group_id(listed.empty() ? 2 : 1);
  for (const char digit : listed) {
    v1::MasterAddress& master = *group.add_masters();
    master.set_node_id(digit - '0');
    master.set_address(std::string("h:") + digit);
  }
  if (leaving) cluster.add_leaving_groups(1);
  const auto join = master::PlanPublication(members, cluster);
  std::string nodes;
  if (!join.has_value()) return "unchanged";
  for (const auto& master : join->group().masters()) absl::StrAppend(&nodes, master.node_id());
  return nodes;
}

TEST(PublishedMastersTest, ListsOneThreeOrFiveMastersWithTheLeader) {
  EXPECT_EQ(Published("vl", "1"), "unchanged");
  EXPECT_EQ(Published("vv", "1"), "unchanged");
  EXPECT_EQ(Published("vv", "2"), "1");
  EXPECT_EQ(Published("vvl", "1"), "123");
  EXPECT_EQ(Published("vv", "127"), "unchanged");
  EXPECT_EQ(Published("vvvv", "123"), "unchanged");
  EXPECT_EQ(Published("vvvv", "234"), "134");
  EXPECT_EQ(Published("vvvvvvl", "12345"), "unchanged");
  EXPECT_EQ(Published("vvv", "12345"), "123");
}

TEST(PublishedMastersTest, NeverJoinsAGroupThatIsAbsentOrLeaving) {
  EXPECT_EQ(Published("vvv", ""), "unchanged");
  EXPECT_EQ(Published("vvv", "1", /*leaving=*/true), "unchanged");
}

}  // namespace
}  // namespace ballast
