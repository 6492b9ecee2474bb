// SPDX-License-Identifier: Apache-2.0
#include "client/admin/member_status.h"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::client {
namespace {

using ::testing::ElementsAre;

// Servers by address; others are silent. Nobody is answered before `together` calls have come.
class FakeServers final : public MasterApi {
 public:
  using Answer = std::function<void(google::protobuf::Message*)>;
  explicit FakeServers(size_t together = 1) : together_(together) {}

  void Add(const std::string& address, Answer answer) { answers_[address] = std::move(answer); }

  absl::Status Run(const std::string& address, const CallContext&,
                   const MethodCall& call) override {
    absl::MutexLock lock(&mu_);
    asked_.insert(address);
    const auto all = [this]()
                         ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return asked_.size() >= together_; };
    mu_.Await(absl::Condition(&all));
    const auto answer = answers_.find(address);
    if (answer == answers_.end()) {
      return absl::UnavailableError("silent");
    }
    answer->second(call.response);
    return absl::OkStatus();
  }

  std::multiset<std::string> asked() {
    absl::MutexLock lock(&mu_);
    return asked_;
  }

 private:
  const size_t together_;
  std::map<std::string, Answer> answers_;
  absl::Mutex mu_;
  std::multiset<std::string> asked_ ABSL_GUARDED_BY(mu_);
};

// Of three controllers c1:1, c2:1, c3:1, the last leads.
FakeServers::Answer Controller(uint32_t node) {
  return [node](google::protobuf::Message* response) {
    auto& status = static_cast<v1::GetControllerStatusResponse&>(*response);
    status.set_node_id(node);
    status.set_is_leader(node == 3);
    for (uint32_t i = 1; i <= 3; ++i) {
      v1::ControllerAddress* const member = status.add_members();
      member->set_node_id(i);
      member->set_address("c" + std::to_string(i) + ":1");
    }
  };
}

std::vector<std::string> Addresses(const std::vector<ControllerStatus>& controllers) {
  std::vector<std::string> addresses;
  for (const ControllerStatus& controller : controllers) {
    addresses.push_back(controller.address + (controller.status.ok() ? "" : " silent"));
  }
  return addresses;
}

TEST(MemberStatusTest, AllMastersAreAskedAtTheSameTime) {
  v1::Configuration configuration;
  for (uint32_t group = 1; group <= 2; ++group) {
    v1::GroupInfo* const info = configuration.add_groups();
    info->set_group_id(group);
    for (uint32_t node = 1; node <= 3; ++node) {
      info->add_masters()->set_address(std::to_string(group) + ":" + std::to_string(node));
    }
  }
  FakeServers servers(6);  // with fewer calls at once this would never end
  servers.Add("2:3", [](google::protobuf::Message* response) {
    static_cast<v1::GetGroupStatusResponse&>(*response).set_is_leader(true);
  });
  const std::vector<MemberStatus> members = AskMasters(servers, configuration, nullptr);
  ASSERT_EQ(members.size(), 6u);
  const auto groups = ByGroup(members);
  ASSERT_EQ(groups.size(), 2u);
  EXPECT_EQ(LeaderOf(groups[0]), nullptr);
  EXPECT_EQ(LeaderOf(groups[1]), &members[5]);
}

TEST(MemberStatusTest, OneControllerIsEnoughToFindTheOthers) {
  FakeServers servers;
  servers.Add("c1:1", Controller(1));
  servers.Add("c3:1", Controller(3));
  EXPECT_THAT(Addresses(AskControllers(servers, {"c1:1"}, nullptr)),
              ElementsAre("c1:1", "c2:1 silent", "c3:1"));
  EXPECT_THAT(servers.asked(), ElementsAre("c1:1", "c2:1", "c3:1")) << "each once";
}

TEST(MemberStatusTest, AControllerIsOneUnderWhateverNameItIsReached) {
  FakeServers servers;
  servers.Add("localhost:1", Controller(1));
  servers.Add("c2:1", Controller(2));
  EXPECT_THAT(Addresses(AskControllers(servers, {"localhost:1", "c2:1", "localhost:3"}, nullptr)),
              ElementsAre("c1:1", "c2:1", "c3:1 silent"));
}

TEST(MemberStatusTest, ControllersThatAreAllSilentAreThoseAsked) {
  FakeServers servers(2);
  EXPECT_THAT(Addresses(AskControllers(servers, {"a:1", "b:1"}, nullptr)),
              ElementsAre("a:1 silent", "b:1 silent"));
}

TEST(MemberStatusTest, OfTwoWhoSayThatTheyLeadTheLaterTermCounts) {
  v1::GetGroupStatusResponse leader;
  leader.set_is_leader(true);
  leader.set_committed_index(10);
  leader.set_term(3);
  v1::GetGroupStatusResponse deposed = leader;
  deposed.set_term(2);
  deposed.set_durable_index(4);
  const std::vector<MemberStatus> members = {{1, "m1:1", deposed}, {1, "m2:1", leader}};
  ASSERT_EQ(LeaderOf(ByGroup(members)[0]), &members[1]);
  EXPECT_EQ(EntriesBehind(members[1], members[0]), 6u);
}

}  // namespace
}  // namespace ballast::client
