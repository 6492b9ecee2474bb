// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <string>
#include <vector>

#include "client/admin/member_status.h"
#include "client/master/metadata_client.h"
#include "protos/membership_service.pb.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/client/fake_cluster.h"

namespace ballast::client {
namespace {

// Masters m1:1 to m3:1, of which the first leads. Each takes its delay, in simulated time.
class SlowMasters final : public MasterApi {
 public:
  absl::Status Run(const std::string& address, const CallContext& context,
                   const MethodCall& call) override {
    pacer.Wait(std::min(delays.at(address), context.timeout), nullptr);
    if (delays.at(address) > context.timeout) return absl::DeadlineExceededError("timeout");
    const bool leads = address == "m1:1";
    if (auto* const status = dynamic_cast<v1::GetGroupStatusResponse*>(call.response)) {
      status->set_node_id(address[1] - '0');
      status->set_is_leader(leads);
    } else if (auto* const listed = dynamic_cast<v1::GetMembersResponse*>(call.response)) {
      listed->set_leader_address("m1:1");
      for (const auto& [other, delay] : delays) {
        v1::GroupMember& member = *listed->add_members();
        member.set_node_id(other[1] - '0');
        member.set_address(other);
        member.set_responds(leads && delay < absl::InfiniteDuration());
      }
    } else if (!leads) {
      return NotLeaderError("m1:1");
    }
    return absl::OkStatus();
  }

  FakePacer pacer;
  std::map<std::string, absl::Duration> delays = {{"m1:1", {}}, {"m2:1", {}}, {"m3:1", {}}};
};

class SlowServersTest : public ::testing::Test {
 protected:
  absl::Status StatTaking(absl::Duration delay) {
    masters_.delays["m1:1"] = delay;
    return metadata_.Stat("key", {}).status();
  }

  SlowMasters masters_;
  FakeCluster cluster_{{"m1:1", "m2:1", "m3:1"}};
  RoutingCache routing_{cluster_};
  RetryEnvironment environment_{masters_.pacer, nullptr, {1}};
  MetadataClient metadata_{masters_,
                           routing_,
                           environment_,
                           {.total = absl::Seconds(10), .total_if_slow = absl::Minutes(2)},
                           absl::Seconds(5)};
};

TEST_F(SlowServersTest, CallsToALeaderThatGetsEverSlowerSucceed) {
  for (const int seconds : {2, 2, 6, 6, 15, 15}) EXPECT_OK(StatTaking(absl::Seconds(seconds)));
}

TEST_F(SlowServersTest, ALeaderThatHangsIsGivenUpInTheUsualTimeAndNamed) {
  for (int call = 1; call <= 3; ++call) {
    EXPECT_THAT(std::string(StatTaking(absl::InfiniteDuration()).message()),
                ::testing::HasSubstr("the leader of group 1 is slow or unreachable"));
    EXPECT_LE(masters_.pacer.waited(), call * absl::Seconds(10));
  }
}

TEST_F(SlowServersTest, ProgressRestartsTheTotalTime) {
  RetryLoop loop(environment_, {.total = absl::Seconds(10)}, nullptr);
  masters_.pacer.Wait(absl::Minutes(1), nullptr);
  loop.OnProgress();
  EXPECT_TRUE(loop.Again(absl::UnavailableError("reset")));
}

TEST_F(SlowServersTest, StatusWaitsForMembersThatTheirGroupHears) {
  masters_.delays["m1:1"] = masters_.delays["m2:1"] = absl::Seconds(4);
  auto members = AskMasters(masters_, *cluster_.CurrentConfiguration(), nullptr);
  AskRoles(masters_, members, nullptr);
  ASSERT_EQ(members.size(), 3u);
  for (const MemberStatus& member : members) EXPECT_OK(member.status.status());
}

TEST_F(SlowServersTest, StatusDoesNotWaitAgainForAMemberThatNobodyHears) {
  masters_.delays["m2:1"] = absl::InfiniteDuration();
  auto members = AskMasters(masters_, *cluster_.CurrentConfiguration(), nullptr);
  AskRoles(masters_, members, nullptr);
  EXPECT_EQ(masters_.pacer.waited(), absl::Seconds(2));
}

}  // namespace
}  // namespace ballast::client
